package io.stave.server.redis.scripts;

import io.stave.server.access.AccessException;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.frontend.ServerContext;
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
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The session in which a script's commands run. It allows the same commands as a transaction, except scripts and
 * subscriptions. Each executes immediately against the script's view of the data. Not thread-safe.
 */
final class ScriptSession extends RedisSession {

    private static final Outcome NOTHING = new Outcome(true, -1, List.of());
    private static final byte[] OOM = "-OOM ".getBytes(StandardCharsets.US_ASCII);

    private final Grant grant;
    private final Procedure.Data data;
    private final IncomingValue incoming;

    /** The latest rejection by a quota, if any. */
    private @Nullable ServiceException overQuota;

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

    /**
     * Executes a command and writes its reply.
     *
     * @throws ServiceException if the failure is transient. The script cannot catch it, so that nothing is written when
     *     the client is told to retry
     */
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
            if (e instanceof ServiceException rejected) {
                if (rejected.invitesRetry()) {
                    throw rejected;
                }
                overQuota = rejected.reason() == Reason.QUOTA_EXCEEDED ? rejected : overQuota;
            }
            out.truncate(place);
            out.error(RedisErrors.line(e));
        } finally {
            leaveTransaction(false);
        }
    }

    /**
     * Returns the script's reply, unless that passes on a quota's rejection. Clients take {@code -OOM} to mean that
     * nothing was written.
     *
     * @throws ServiceException to discard the script's writes in that case
     */
    byte[] checked(byte[] reply) {
        if (overQuota != null && Arrays.equals(reply, 0, Math.min(reply.length, OOM.length), OOM, 0, OOM.length)) {
            throw overQuota;
        }
        return reply;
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
