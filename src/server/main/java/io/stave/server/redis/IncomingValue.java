package io.stave.server.redis;

import io.stave.server.access.AccessException;
import io.stave.server.access.Grant.Right;
import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.RespParser;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction.Outcome;
import org.jspecify.annotations.Nullable;

/**
 * Handles a Redis argument that is too large to buffer. If it is the value of a {@code SET}-like command, it is
 * streamed to the key-value service as it arrives. Any other such argument is discarded, and the command reports the
 * error when it executes.
 */
public final class IncomingValue implements RespParser.LargeArgumentSink {

    private final RedisSession client;
    private final Share share;
    private final Runnable resume;
    private @Nullable ChunkedWrite current;

    /** Why the value was rejected; null if it was accepted or the command takes no chunked value. */
    private @Nullable RuntimeException rejection;

    /**
     * Creates the receiver.
     *
     * @param goOn called on any thread when more data can be accepted
     */
    public IncomingValue(RedisSession client, Share share, Runnable goOn) {
        this.client = client;
        this.share = share;
        this.resume = goOn;
    }

    @Override
    public void begin(CommandArgs before, int length) {
        discard();
        if (before.count() != valueIndex(before) || client.queue() != null) {
            return;
        }
        try {
            client.check(Right.WRITE, client.namespace());
            NamespacedKey key = before.key(1, client.namespace());
            current = ChunkedWrite.begin(client.service().upload(key, client.consistency()), length, share, resume);
            rejection = current == null ? new ReplyException(RespParser.NO_MEMORY) : null;
        } catch (AccessException | ServiceException e) {
            rejection = e;
        }
    }

    /** Returns the index of the argument that may be a chunked value, or 0 if there is none. */
    private static int valueIndex(CommandArgs words) {
        if (words.is(0, "SET") || words.is(0, "SETNX")) {
            return 2;
        }
        return words.is(0, "SETEX") || words.is(0, "PSETEX") ? 3 : 0;
    }

    @Override
    public int take(byte[] from, int at, int length) {
        return current == null ? length : current.take(from, at, length);
    }

    /** Returns whether input must pause. */
    boolean isBusy() {
        return current != null && current.isBusy();
    }

    /** Aborts an upload that no command has committed. */
    void discard() {
        rejection = null;
        if (current != null) {
            current.close();
            current = null;
        }
    }

    /** Executes a {@link Put} of the key in argument 1, with the value at {@code index}, which may be chunked. */
    public void put(CommandArgs words, int index, long expiry, Condition condition, Reply<Outcome> reply) {
        if (words.length(index) <= CommandArgs.MAX_BUFFERED_LENGTH) {
            NamespacedKey key = client.key(words, 1);
            client.execute(new Put(key, words.bytes(index), null, expiry, condition, false), reply);
        } else if (client.queue() != null) {
            client.reject("ERR values in a transaction are limited to " + CommandArgs.MAX_BUFFERED_LENGTH + " bytes");
        } else if (!client.deferUntilIdle()) {
            NamespacedKey unused = client.key(words, 1);
            ChunkedWrite write = current;
            if (write == null) {
                throw rejection != null ? rejection : CommandArgs.tooLong();
            }
            current = null;
            client.await(write.commit(expiry, condition).whenComplete((outcome, failure) -> write.close()), reply);
        }
    }
}
