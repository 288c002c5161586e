package io.stave.server.redis.scripts;

import io.stave.server.redis.IncomingValue;
import io.stave.server.redis.RedisCommand;
import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.TransactionQueue;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.RedisErrors;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.Namespace;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.util.AccessException;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import io.stave.server.util.ServerContext;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The session in which a script's commands run. It allows the same commands as a transaction, except scripts and
 * subscriptions. Each executes immediately against the script's view of the data. Not thread-safe.
 */
final class ScriptSession extends RedisSession {

    private static final Outcome NOTHING = new Outcome(true, -1, List.of());

    private final Grant grant;
    private final Procedure.Data data;
    private final IncomingValue incoming;

    /**
     * Creates the session.
     *
     * @param grant the permissions of the client that runs the script
     * @param chosen the namespace of its keys
     */
    ScriptSession(ServerContext shared, RedisCommandTable verbs, Grant grant, Namespace chosen, Procedure.Data data) {
        super(shared, verbs);
        this.grant = grant;
        this.data = data;
        this.incoming = new IncomingValue(this, shared.memory().share(), () -> {});
        namespace(chosen);
    }

    /** Executes a command and writes its reply. */
    void run(CommandArgs words, boolean onlyReads, RespOutput out) {
        RedisCommand definition = verbs().find(words, 0);
        String refusal = rejection(definition, words, onlyReads);
        if (refusal != null) {
            out.error(refusal);
            return;
        }
        int place = out.length();
        begin();
        TransactionQueue queue = Objects.requireNonNull(queue());
        try {
            if (definition.accessesNamespace()) {
                check(definition.right(), namespace());
            }
            definition.handler.run(this, words);
            queue.writeOne(queue.commands().isEmpty() ? NOTHING : data.execute(queue.commands()), out);
            queue.afterCommit().forEach(action -> data.afterwards(words.cost(), action));
        } catch (ReplyException | ServiceException | AccessException e) {
            out.truncate(place);
            out.error(RedisErrors.line(e));
        } finally {
            leaveTransaction(false);
        }
    }

    private @Nullable String rejection(RedisCommand definition, CommandArgs words, boolean onlyReads) {
        if (definition == verbs().unknown()) {
            return "ERR Unknown Redis command called from script";
        }
        if (definition.arity < 0 ? words.count() < -definition.arity : words.count() != definition.arity) {
            return "ERR Wrong number of args calling Redis command from script";
        }
        if (!definition.mayBeQueued() || definition.group == Group.SUBSCRIBE || definition.group == Group.SCRIPT) {
            return "ERR This Redis command is not allowed from script";
        }
        return onlyReads && definition.right() != Right.READ
                ? "ERR Write commands are not allowed from read-only scripts."
                : null;
    }

    /** Returns whether the named command is permitted, or null if it does not exist. */
    @Nullable
    Boolean isPermitted(CommandArgs words) {
        RedisCommand definition = verbs().find(words, 0);
        if (definition == verbs().unknown()) {
            return null;
        }
        try {
            check(definition.right(), namespace());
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

    /** Returns the memory held by the script's reads and writes. */
    long bytesHeld() {
        return data.bytesHeld();
    }

    @Override
    public long now() {
        return data.timeOfDay();
    }

    @Override
    public boolean deferUntilIdle() {
        return false;
    }

    @Override
    public IncomingValue incoming() {
        return incoming;
    }
}
