package io.stave.server.redis.scripts;

import io.stave.server.redis.Client;
import io.stave.server.redis.IncomingValue;
import io.stave.server.redis.TransactionQueue;
import io.stave.server.redis.Verb;
import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.Verbs;
import io.stave.server.redis.resp.ErrorLines;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.Namespace;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.util.AccessException;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import io.stave.server.util.Shared;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A script in place of a client. It may use the commands that a transaction may have, except scripts and subscriptions;
 * each is executed at once, on the data that the script sees. For one thread.
 */
final class ScriptClient extends Client {

    private static final Outcome NOTHING = new Outcome(true, -1, List.of());

    private final Grant grant;
    private final Procedure.Data data;
    private final IncomingValue incoming;

    /**
     * Creates it.
     *
     * @param grant what whoever runs the script may do
     * @param chosen the namespace of its keys
     */
    ScriptClient(Shared shared, Verbs verbs, Grant grant, Namespace chosen, Procedure.Data data) {
        super(shared, verbs);
        this.grant = grant;
        this.data = data;
        this.incoming = new IncomingValue(this, shared.memory().share(), () -> {});
        namespace(chosen);
    }

    /** Carries out a command, and writes its reply. */
    void run(Words words, boolean onlyReads, Output out) {
        Verb verb = verbs().find(words, 0);
        String refusal = refusal(verb, words, onlyReads);
        if (refusal != null) {
            out.error(refusal);
            return;
        }
        int place = out.length();
        begin();
        TransactionQueue queue = Objects.requireNonNull(queue());
        try {
            if (verb.isAboutKeys()) {
                check(verb.right(), namespace());
            }
            verb.handler.run(this, words);
            queue.writeOne(queue.commands().isEmpty() ? NOTHING : data.execute(queue.commands()), out);
            queue.afterwards().forEach(action -> data.afterwards(words.cost(), action));
        } catch (ReplyException | ServiceException | AccessException e) {
            out.cut(place);
            out.error(ErrorLines.line(e));
        } finally {
            leaveTransaction(false);
        }
    }

    private @Nullable String refusal(Verb verb, Words words, boolean onlyReads) {
        if (verb == verbs().unknown()) {
            return "ERR Unknown Redis command called from script";
        }
        if (verb.arity < 0 ? words.count() < -verb.arity : words.count() != verb.arity) {
            return "ERR Wrong number of args calling Redis command from script";
        }
        if (!verb.mayBeQueued() || verb.group == Group.SUBSCRIBE || verb.group == Group.SCRIPT) {
            return "ERR This Redis command is not allowed from script";
        }
        return onlyReads && verb.right() != Right.READ
                ? "ERR Write commands are not allowed from read-only scripts."
                : null;
    }

    /** Whether it may use a command, by its name; null if there is none. */
    @Nullable
    Boolean may(Words words) {
        Verb verb = verbs().find(words, 0);
        if (verb == verbs().unknown()) {
            return null;
        }
        try {
            check(verb.right(), namespace());
            return true;
        } catch (AccessException e) {
            return false;
        }
    }

    @Override
    public void check(Right right, @Nullable Namespace about) {
        grant.check(right, about);
    }

    @Override
    protected Grant grant() {
        return grant;
    }

    /** How much memory it takes what the script has read and written. */
    long bytesHeld() {
        return data.bytesHeld();
    }

    @Override
    public long now() {
        return data.timeOfDay();
    }

    @Override
    public boolean waits() {
        return false;
    }

    @Override
    public IncomingValue incoming() {
        return incoming;
    }
}
