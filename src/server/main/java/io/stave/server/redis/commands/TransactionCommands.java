package io.stave.server.redis.commands;

import io.stave.server.access.Grant.Right;
import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.TransactionQueue;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.scripts.ScriptTransaction;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** {@code MULTI}, {@code EXEC}, {@code DISCARD}, {@code WATCH} and {@code UNWATCH}. */
final class TransactionCommands {

    private static final Outcome EMPTY_OUTCOME = new Outcome(true, -1, List.of());

    private TransactionCommands() {}

    static void addTo(RedisCommandTable verbs) {
        verbs.add("MULTI", 1, Group.TRANSACTION, KeySpec.NONE, (client, words) -> {
            if (client.queue() != null) {
                throw new ReplyException("ERR MULTI calls can not be nested");
            }
            client.begin();
            client.connection().replies().reply((nothing, out) -> out.ok());
        });
        verbs.add("EXEC", 1, Group.TRANSACTION, KeySpec.NONE, (client, words) -> execute(client));
        verbs.add("DISCARD", 1, Group.TRANSACTION, KeySpec.NONE, (client, words) -> {
            if (client.queue() == null) {
                throw new ReplyException("ERR DISCARD without MULTI");
            }
            client.leaveTransaction(true);
            client.watched().clear();
            client.reply((nothing, out) -> out.ok());
        });
        verbs.add("WATCH", -2, Group.TRANSACTION, KeySpec.ALL, TransactionCommands::watch);
        verbs.add("UNWATCH", 1, Group.CONNECTION, KeySpec.NONE, (client, words) -> {
            // Inside a transaction it has no effect, because it would run after the watched keys are checked.
            if (client.queue() == null) {
                client.watched().clear();
            }
            client.reply((nothing, out) -> out.ok());
        });
    }

    private static void watch(RedisSession client, CommandArgs words) {
        if (client.queue() != null) {
            throw new ReplyException("ERR WATCH inside MULTI is not allowed");
        }
        client.check(Right.READ, client.namespace());
        if (!client.deferUntilIdle()) {
            client.await(client.versions(words, Consistency.QUORUM), (versions, out) -> {
                versions.forEach(client.watched()::add);
                out.ok();
            });
        }
    }

    private static void execute(RedisSession client) {
        TransactionQueue queue = client.queue();
        if (queue == null) {
            throw new ReplyException("ERR EXEC without MULTI");
        }
        List<Requirement> watched = client.watched().requirements();
        if (queue.isAborted()) {
            client.watched().clear();
            client.leaveTransaction(true);
            throw new ReplyException("EXECABORT Transaction discarded because of previous errors.");
        }
        if (!watched.isEmpty()
                || !queue.afterCommit().isEmpty()
                || !queue.scripts().isEmpty()) {
            executeAlone(client, queue, watched);
            return;
        }
        if (queue.commands().isEmpty()) {
            client.leaveTransaction(false);
            client.reply((nothing, out) -> queue.write(EMPTY_OUTCOME, out));
        } else {
            client.leaveTransaction(false);
            client.connection().replies().execute(queue.commands(), queue.bytes(), queue::write);
        }
    }

    private static void executeAlone(RedisSession client, TransactionQueue queue, List<Requirement> watched) {
        if (client.deferUntilIdle()) {
            return;
        }
        client.watched().clear();
        client.leaveTransaction(false);
        CompletableFuture<Outcome> done = submit(client, queue, watched).thenApply(outcome -> {
            if (outcome.applied()) {
                queue.afterCommit().forEach(Runnable::run);
            }
            return outcome;
        });
        client.connection().replies().await(done, queue.bytes(), (outcome, out) -> {
            if (outcome.applied()) {
                queue.write(outcome, out);
            } else {
                client.namespace(queue.initialNamespace());
                out.nilArray();
            }
        });
    }

    private static CompletableFuture<Outcome> submit(
            RedisSession client, TransactionQueue queue, List<Requirement> watched) {
        KeyValueService service = client.service();
        if (!queue.scripts().isEmpty()) {
            // Encoding a large queue takes too long for the event loop.
            return client.offload(() -> ScriptTransaction.encode(queue, watched))
                    .thenCompose(call -> ScriptTransaction.submit(service, call));
        }
        return queue.commands().isEmpty() && watched.isEmpty()
                ? CompletableFuture.completedFuture(EMPTY_OUTCOME)
                : service.execute(new ServiceTransaction(queue.commands(), watched, false, null), Consistency.QUORUM);
    }
}
