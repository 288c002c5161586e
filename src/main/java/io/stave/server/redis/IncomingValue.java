package io.stave.server.redis;

import io.stave.server.redis.resp.Parser;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.util.AccessException;
import io.stave.server.util.Grant.Right;
import io.stave.server.util.Memory.Share;
import org.jspecify.annotations.Nullable;

/**
 * The long value that a client is sending, if any: it goes to the service while it comes. A word that no command wants
 * is passed over, and the command says what is wrong when its turn comes.
 */
public final class IncomingValue implements Parser.LongWords {

    private final Client client;
    private final Share share;
    private final Runnable goOn;
    private @Nullable LongWrite current;

    /** Why it is not taken; null if it is, or if its command takes no long value. */
    private @Nullable RuntimeException refusal;

    /**
     * Creates it.
     *
     * @param goOn called on any thread when more can be taken than before
     */
    public IncomingValue(Client client, Share share, Runnable goOn) {
        this.client = client;
        this.share = share;
        this.goOn = goOn;
    }

    @Override
    public void begin(Words before, int length) {
        drop();
        if (before.count() != place(before) || client.queue() != null) {
            return;
        }
        try {
            client.check(Right.WRITE, client.namespace());
            Key key = before.key(1, client.namespace());
            current = LongWrite.begin(client.service().upload(key, client.consistency()), length, share, goOn);
            refusal = current == null ? new ReplyException(Parser.NO_MEMORY) : null;
        } catch (AccessException | ServiceException e) {
            refusal = e;
        }
    }

    /** Which word of a command is the value that may be long; 0 if none. */
    private static int place(Words words) {
        if (words.is(0, "SET") || words.is(0, "SETNX")) {
            return 2;
        }
        return words.is(0, "SETEX") || words.is(0, "PSETEX") ? 3 : 0;
    }

    @Override
    public int take(byte[] from, int at, int length) {
        return current == null ? length : current.take(from, at, length);
    }

    /** Whether nothing more is taken for now. */
    boolean isBusy() {
        return current != null && current.isBusy();
    }

    /** Gives up what no command has put. */
    void drop() {
        refusal = null;
        if (current != null) {
            current.close();
            current = null;
        }
    }

    /** Sets the first word after the command's name to another word, of any length, as {@link Put} does. */
    public void put(Words words, int index, long expiry, Condition condition, Reply<Outcome> answer) {
        if (words.length(index) <= Words.LONGEST) {
            Key key = client.key(words, 1);
            client.change(new Put(key, words.bytes(index), null, expiry, condition, false), answer);
        } else if (client.queue() != null) {
            client.refuse("ERR a value in a transaction has at most " + Words.LONGEST + " bytes");
        } else if (!client.waits()) {
            Key unused = client.key(words, 1);
            LongWrite write = current;
            if (write == null) {
                throw refusal != null ? refusal : Words.tooLong();
            }
            current = null;
            client.await(write.commit(expiry, condition).whenComplete((outcome, failure) -> write.close()), answer);
        }
    }
}
