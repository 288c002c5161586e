package io.stave.server.redis.scripts;

import io.stave.server.redis.Client;
import io.stave.server.redis.TransactionQueue;
import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.Verb.Keys;
import io.stave.server.redis.Verbs;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.resp.ErrorLines;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.Key;
import io.stave.server.service.Namespace;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.ServiceException;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Commands that run scripts, and that make them known. */
public final class ScriptCommands {

    private static final String MISSING = "NOSCRIPT No matching script. Please use EVAL.";

    /** What stands before the keys. */
    private static final int OPTIONS = 3;

    private ScriptCommands() {}

    /** Adds them; they share the scripts of the node. */
    public static void addTo(Verbs verbs, Scripts scripts) {
        add(verbs, scripts, "EVAL", false, false);
        add(verbs, scripts, "EVAL_RO", false, true);
        add(verbs, scripts, "EVALSHA", true, false);
        add(verbs, scripts, "EVALSHA_RO", true, true);
        verbs.add("SCRIPT", -2, Group.SERVER, Keys.NONE, (client, words) -> script(client, words, scripts));
    }

    private static void add(Verbs verbs, Scripts scripts, String name, boolean byDigest, boolean onlyReads) {
        verbs.add(name, -OPTIONS, Group.SCRIPT, Keys.NONE, (client, words) -> {
            CompiledScript known = byDigest
                    ? scripts.cache().find(words.text(1))
                    : scripts.cache().find(LuaString.of(words.bytes(1)));
            int count = keyCount(words);
            if (known != null) {
                submit(client, call(client, words, count, onlyReads).apply(known.body()));
            } else if (!client.waits()) {
                Function<LuaString, Call> call = call(client, words, count, onlyReads);
                CompletableFuture<LuaString> body =
                        byDigest ? find(client, scripts, words.text(1)) : read(client, scripts, words.bytes(1));
                submitLater(client, body.thenApply(call));
            }
        });
    }

    /** Runs a script, or queues it if a transaction is open. */
    private static void submit(Client client, Call call) {
        TransactionQueue queue = client.queue();
        if (queue == null) {
            client.connection().replies().call(call, (reply, out) -> out.reply(reply));
        } else {
            queue.add(call);
            client.connection().replies().reply((nothing, out) -> out.queued());
        }
    }

    /** Like {@link #submit}, for a script that first has to be loaded or compiled. */
    private static void submitLater(Client client, CompletableFuture<Call> loading) {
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
                queue.addError(ErrorLines.line(failure));
            } else {
                queue.abort();
                throw new ReplyException(ErrorLines.line(failure));
            }
        }
    }

    /** What is to be run, but for the text of the script. */
    private static Function<LuaString, Call> call(Client client, Words words, int count, boolean onlyReads) {
        List<Key> keys = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            keys.add(client.key(words, OPTIONS + i));
        }
        List<byte[]> names = words(words, OPTIONS, OPTIONS + count);
        List<byte[]> arguments = words(words, OPTIONS + count, words.count());
        boolean isResp3 = client.isResp3();
        Grant grant = client.login().grant();
        Namespace namespace = client.namespace();
        return body -> {
            ScriptRequest request =
                    new ScriptRequest(body.bytes(), onlyReads, isResp3, grant, namespace, names, arguments);
            return new Call(keys, request.encode(), onlyReads);
        };
    }

    private static int keyCount(Words words) {
        long count = words.number(2);
        if (count > words.count() - OPTIONS) {
            throw new ReplyException("ERR Number of keys can't be greater than number of args");
        }
        if (count < 0) {
            throw new ReplyException("ERR Number of keys can't be negative");
        }
        return (int) count;
    }

    private static List<byte[]> words(Words words, int from, int to) {
        List<byte[]> found = new ArrayList<>(to - from);
        for (int i = from; i < to; i++) {
            found.add(words.bytes(i));
        }
        return found;
    }

    /** Completes with the text of a script, once it is known to be one. */
    private static CompletableFuture<LuaString> read(Client client, Scripts scripts, byte[] text) {
        return client.work(() -> scripts.cache().get(LuaString.of(text)).body());
    }

    private static CompletableFuture<LuaString> find(Client client, Scripts scripts, String digest) {
        return StoredScripts.find(client.service(), digest).thenCompose(text -> {
            if (text == null) {
                throw new ReplyException(MISSING);
            }
            return read(client, scripts, text.bytes());
        });
    }

    private static void script(Client client, Words words, Scripts scripts) {
        if (words.is(1, "LOAD") && words.count() == 3) {
            client.check(Right.WRITE, client.namespace());
            if (!client.waits()) {
                LuaString text = LuaString.of(words.bytes(2));
                client.await(
                        client.work(() -> scripts.cache().get(text))
                                .thenCompose(script -> StoredScripts.add(client.service(), text.bytes())
                                        .thenApply(done -> script.digest())),
                        (digest, out) -> out.bulk(digest));
            }
        } else if (words.is(1, "EXISTS") && words.count() > 2) {
            if (!client.waits()) {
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
            if (!client.waits()) {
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
            throw Verbs.unknownSubcommand(words);
        }
    }

    private static CompletableFuture<Boolean> exists(Client client, Scripts scripts, String digest) {
        return scripts.cache().find(digest) != null
                ? CompletableFuture.completedFuture(true)
                : StoredScripts.find(client.service(), digest).thenApply(text -> text != null);
    }

    private static boolean isFlush(Words words) {
        if (words.count() == 3 && !words.is(2, "SYNC") && !words.is(2, "ASYNC")) {
            throw new ReplyException("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        }
        return words.count() < 4;
    }
}
