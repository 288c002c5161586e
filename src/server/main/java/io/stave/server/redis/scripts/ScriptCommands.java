package io.stave.server.redis.scripts;

import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.TransactionQueue;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.RedisErrors;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.ServiceException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** {@code EVAL}, {@code EVALSHA}, their read-only variants, and {@code SCRIPT}. */
public final class ScriptCommands {

    private static final String NO_SCRIPT = "NOSCRIPT No matching script. Please use EVAL.";

    /** Keys follow the command name, the script and the key count. */
    private static final int FIRST_KEY_INDEX = 3;

    private ScriptCommands() {}

    /** Registers the commands, which share the node's scripts. */
    public static void addTo(RedisCommandTable verbs, ScriptEngine scripts) {
        add(verbs, scripts, "EVAL", false, false);
        add(verbs, scripts, "EVAL_RO", false, true);
        add(verbs, scripts, "EVALSHA", true, false);
        add(verbs, scripts, "EVALSHA_RO", true, true);
        verbs.add("SCRIPT", -2, Group.SERVER, KeySpec.NONE, (client, words) -> script(client, words, scripts));
    }

    private static void add(
            RedisCommandTable verbs, ScriptEngine scripts, String name, boolean byDigest, boolean onlyReads) {
        verbs.add(name, -FIRST_KEY_INDEX, Group.SCRIPT, KeySpec.NONE, (client, words) -> {
            CompiledScript known = byDigest
                    ? scripts.cache().find(words.text(1))
                    : scripts.cache().find(LuaString.of(words.bytes(1)));
            int count = keyCount(words);
            if (known != null) {
                submit(client, call(client, words, count, onlyReads).apply(known.body()));
            } else if (!client.deferUntilIdle()) {
                Function<LuaString, Call> call = call(client, words, count, onlyReads);
                CompletableFuture<LuaString> body =
                        byDigest ? find(client, scripts, words.text(1)) : read(client, scripts, words.bytes(1));
                submitLater(client, body.thenApply(call));
            }
        });
    }

    /** Runs a script, or queues it if a transaction is open. */
    private static void submit(RedisSession client, Call call) {
        TransactionQueue queue = client.queue();
        if (queue == null) {
            client.connection().replies().call(call, (reply, out) -> out.reply(reply));
        } else {
            queue.add(call);
            client.connection().replies().reply((nothing, out) -> out.queued());
        }
    }

    /** Like {@link #submit}, for a script that first has to be loaded or compiled. */
    private static void submitLater(RedisSession client, CompletableFuture<Call> loading) {
        TransactionQueue queue = client.queue();
        if (queue == null) {
            client.await(
                    loading.thenCompose(call -> client.service().call(List.of(call))),
                    (replies, out) -> out.reply(replies.get(0)));
        } else {
            client.await(loading.handle(Loaded::new), (loaded, out) -> {
                loaded.addTo(queue);
                out.queued();
            });
        }
    }

    /** A script for a transaction, or the reason why it is not available. */
    private record Loaded(@Nullable Call call, @Nullable Throwable failure) {

        /** As in Redis, an unknown or invalid script fails at EXEC. Any other failure aborts the transaction. */
        void addTo(TransactionQueue queue) {
            if (failure == null) {
                queue.add(Objects.requireNonNull(call));
            } else if (ServiceException.cause(failure) instanceof ReplyException) {
                queue.addError(RedisErrors.line(failure));
            } else {
                queue.abort();
                throw new ReplyException(RedisErrors.line(failure));
            }
        }
    }

    /** Captures the arguments, and returns a function that builds the call once the script's source is known. */
    private static Function<LuaString, Call> call(
            RedisSession client, CommandArgs words, int count, boolean onlyReads) {
        List<NamespacedKey> keys = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            keys.add(client.key(words, FIRST_KEY_INDEX + i));
        }
        List<byte[]> names = words(words, FIRST_KEY_INDEX, FIRST_KEY_INDEX + count);
        List<byte[]> arguments = words(words, FIRST_KEY_INDEX + count, words.count());
        boolean isResp3 = client.isResp3();
        Grant grant = client.login().grant();
        Namespace namespace = client.namespace();
        return body -> {
            ScriptRequest request =
                    new ScriptRequest(body.bytes(), onlyReads, isResp3, grant, namespace, names, arguments);
            return new Call(keys, request.encode(), onlyReads);
        };
    }

    private static int keyCount(CommandArgs words) {
        long count = words.number(2);
        if (count > words.count() - FIRST_KEY_INDEX) {
            throw new ReplyException("ERR Number of keys can't be greater than number of args");
        }
        if (count < 0) {
            throw new ReplyException("ERR Number of keys can't be negative");
        }
        return (int) count;
    }

    private static List<byte[]> words(CommandArgs words, int from, int to) {
        List<byte[]> found = new ArrayList<>(to - from);
        for (int i = from; i < to; i++) {
            found.add(words.bytes(i));
        }
        return found;
    }

    /** Compiles a script on a worker thread, and completes with its source if it is valid. */
    private static CompletableFuture<LuaString> read(RedisSession client, ScriptEngine scripts, byte[] text) {
        return client.offload(() -> scripts.cache().get(LuaString.of(text)).body());
    }

    private static CompletableFuture<LuaString> find(RedisSession client, ScriptEngine scripts, String digest) {
        return StoredScripts.find(client.service(), digest).thenCompose(text -> {
            if (text == null) {
                throw new ReplyException(NO_SCRIPT);
            }
            return read(client, scripts, text.bytes());
        });
    }

    private static void script(RedisSession client, CommandArgs words, ScriptEngine scripts) {
        if (words.is(1, "LOAD") && words.count() == 3) {
            client.check(Right.WRITE, client.namespace());
            if (!client.deferUntilIdle()) {
                LuaString text = LuaString.of(words.bytes(2));
                client.await(
                        client.offload(() -> scripts.cache().get(text))
                                .thenCompose(script -> StoredScripts.add(client.service(), text.bytes())
                                        .thenApply(done -> script.digest())),
                        (digest, out) -> out.bulk(digest));
            }
        } else if (words.is(1, "EXISTS") && words.count() > 2) {
            if (!client.deferUntilIdle()) {
                List<CompletableFuture<Boolean>> known = new ArrayList<>();
                for (int i = 2; i < words.count(); i++) {
                    known.add(exists(client, scripts, words.text(i)));
                }
                client.await(CompletableFuture.allOf(known.toArray(CompletableFuture<?>[]::new)), (done, out) -> {
                    out.array(known.size());
                    known.forEach(one -> out.number(one.join() ? 1 : 0));
                });
            }
        } else if (words.is(1, "FLUSH") && isFlush(words)) {
            client.check(Right.ADMIN, null);
            if (!client.deferUntilIdle()) {
                scripts.cache().clear();
                client.await(StoredScripts.clear(client.service()), (done, out) -> out.ok());
            }
        } else if (words.is(1, "KILL") && words.count() == 2) {
            client.check(Right.WRITE, client.namespace());
            if (!scripts.kill(client.namespace())) {
                throw new ReplyException("NOTBUSY No scripts in execution right now.");
            }
            client.reply((nothing, out) -> out.ok());
        } else {
            throw RedisCommandTable.unknownSubcommand(words);
        }
    }

    private static CompletableFuture<Boolean> exists(RedisSession client, ScriptEngine scripts, String digest) {
        return scripts.cache().find(digest) != null
                ? CompletableFuture.completedFuture(true)
                : StoredScripts.find(client.service(), digest).thenApply(text -> text != null);
    }

    private static boolean isFlush(CommandArgs words) {
        if (words.count() == 3 && !words.is(2, "SYNC") && !words.is(2, "ASYNC")) {
            throw new ReplyException("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        }
        return words.count() < 4;
    }
}
