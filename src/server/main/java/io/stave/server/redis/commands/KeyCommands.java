package io.stave.server.redis.commands;

import io.stave.server.access.Grant.Right;
import io.stave.server.redis.KeyVersions;
import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.Command;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Command.SetExpiry.When;
import io.stave.server.service.Hash;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.NumericValues;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongBiFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Generic key commands: existence, deletion, renaming, copying and expiry. */
final class KeyCommands {

    /** The type names that TYPE can return for existing keys. */
    static final Set<String> TYPES =
            Arrays.stream(Value.Type.values()).map(KeyCommands::name).collect(Collectors.toUnmodifiableSet());

    private static final int MAX_EMBSTR_LENGTH = 44;
    private static final int MAX_LISTPACK_ENTRIES = 512;
    private static final int MAX_LISTPACK_VALUE = 64;

    private static final Reply<Outcome> COUNT_DONE = (outcome, out) ->
            out.number(outcome.results().stream().filter(Result::done).count());

    private KeyCommands() {}

    static void addTo(RedisCommandTable verbs) {
        verbs.add("DEL", -2, Group.WRITE, KeySpec.ALL, KeyCommands::delete);
        verbs.add("UNLINK", -2, Group.WRITE, KeySpec.ALL, KeyCommands::delete);
        verbs.add("EXISTS", -2, Group.READ, KeySpec.ALL, KeyCommands::count);
        verbs.add("TOUCH", -2, Group.READ, KeySpec.ALL, KeyCommands::count);
        verbs.add(
                "TYPE",
                2,
                Group.READ,
                KeySpec.ONE,
                (client, words) -> client.read(client.key(words, 1), (value, out) -> out.simple(type(value))));
        verbs.add("RENAME", 3, Group.WRITE, KeySpec.TWO, (client, words) -> rename(client, words, true));
        verbs.add("RENAMENX", 3, Group.WRITE, KeySpec.TWO, (client, words) -> rename(client, words, false));
        verbs.add("MOVE", 3, Group.WRITE, KeySpec.ONE, KeyCommands::move);
        verbs.add("COPY", -3, Group.WRITE, KeySpec.TWO, KeyCommands::copy);
        expire(verbs, "EXPIRE", TimeUnit.SECONDS, true);
        expire(verbs, "PEXPIRE", TimeUnit.MILLISECONDS, true);
        expire(verbs, "EXPIREAT", TimeUnit.SECONDS, false);
        expire(verbs, "PEXPIREAT", TimeUnit.MILLISECONDS, false);
        verbs.add(
                "PERSIST",
                2,
                Group.WRITE,
                KeySpec.ONE,
                (client, words) ->
                        client.execute(new SetExpiry(client.key(words, 1), Value.NEVER, When.ALWAYS), COUNT_DONE));
        time(verbs, "TTL", (value, now) -> Math.max(0, value.expiry() - now + 500) / 1_000);
        time(verbs, "PTTL", (value, now) -> Math.max(0, value.expiry() - now));
        time(verbs, "EXPIRETIME", (value, now) -> (value.expiry() + 500) / 1_000);
        time(verbs, "PEXPIRETIME", (value, now) -> value.expiry());
        verbs.add(
                "OBJECT", -2, Group.READ, new KeySpec(2, 2, 1), SubcommandHelp.withHelp("OBJECT", KeyCommands::object));
        verbs.add(
                "MEMORY", -2, Group.READ, new KeySpec(2, 2, 1), SubcommandHelp.withHelp("MEMORY", KeyCommands::memory));
    }

    /** {@return the TYPE reply for a value} */
    static String type(@Nullable Value value) {
        return value == null ? "none" : name(value.type());
    }

    private static String name(Value.Type type) {
        return type.name().toLowerCase(Locale.ROOT);
    }

    private static void delete(RedisSession client, CommandArgs words) {
        if (words.count() == 2) {
            client.execute(new Command.Delete(client.key(words, 1)), COUNT_DONE);
            return;
        }
        client.executeEach(
                words,
                (all, namespace) -> {
                    List<Command> deletes = new ArrayList<>(all.count() - 1);
                    for (int i = 1; i < all.count(); i++) {
                        deletes.add(new Command.Delete(all.key(i, namespace)));
                    }
                    return deletes;
                },
                COUNT_DONE);
    }

    private static void count(RedisSession client, CommandArgs words) {
        if (words.count() == 2) {
            client.read(client.key(words, 1), (value, out) -> out.number(value == null ? 0 : 1));
        } else if (client.queue() != null) {
            client.execute(words, KeyVersions::reads, COUNT_DONE);
        } else if (!client.deferUntilIdle()) {
            client.await(
                    client.versions(words, client.consistency()),
                    (versions, out) -> out.number(versions.stream()
                            .filter(version -> version.number() > 0)
                            .count()));
        }
    }

    private static void rename(RedisSession client, CommandArgs words, boolean replace) {
        client.execute(new Command.Copy(client.key(words, 1), client.key(words, 2), replace, true), (outcome, out) -> {
            StringCommands.check(outcome.result());
            if (outcome.result().status() == Status.ABSENT) {
                throw new ReplyException("ERR no such key");
            }
            if (replace) {
                out.ok();
            } else {
                out.number(outcome.result().done() ? 1 : 0);
            }
        });
    }

    private static void copy(RedisSession client, CommandArgs words) {
        Namespace into = client.namespace();
        boolean replace = false;
        for (int i = 3; i < words.count(); i++) {
            if (words.is(i, "REPLACE")) {
                replace = true;
            } else if (words.is(i, "DB") && i + 1 < words.count()) {
                i++;
                into = ConnectionCommands.namespace(words, i);
            } else {
                throw new ReplyException(ReplyException.SYNTAX);
            }
        }
        copy(client, client.key(words, 1), words.key(2, into), into, replace, false);
    }

    private static void move(RedisSession client, CommandArgs words) {
        Namespace into = ConnectionCommands.namespace(words, 2);
        copy(client, client.key(words, 1), words.key(1, into), into, false, true);
    }

    private static void copy(
            RedisSession client, NamespacedKey from, NamespacedKey to, Namespace into, boolean replace, boolean move) {
        client.check(Right.WRITE, into);
        if (from.equals(to)) {
            throw new ReplyException("ERR source and destination objects are the same");
        }
        client.execute(new Command.Copy(from, to, replace, move), (outcome, out) -> {
            StringCommands.check(outcome.result());
            out.number(outcome.result().done() ? 1 : 0);
        });
    }

    private static void expire(RedisCommandTable verbs, String name, TimeUnit unit, boolean isFromNow) {
        String command = name.toLowerCase(Locale.ROOT);
        verbs.add(name, -3, Group.WRITE, KeySpec.ONE, (client, words) -> {
            When when = when(words);
            long expiry = ExpiryArguments.of(client, words, 2, unit, isFromNow, command);
            client.execute(new SetExpiry(client.key(words, 1), expiry, when), COUNT_DONE);
        });
    }

    private static When when(CommandArgs words) {
        boolean none = false;
        boolean one = false;
        boolean later = false;
        boolean earlier = false;
        for (int i = 3; i < words.count(); i++) {
            if (words.is(i, "NX")) {
                none = true;
            } else if (words.is(i, "XX")) {
                one = true;
            } else if (words.is(i, "GT")) {
                later = true;
            } else if (words.is(i, "LT")) {
                earlier = true;
            } else {
                throw new ReplyException("ERR Unsupported option " + words.text(i));
            }
        }
        if (none && (one || later || earlier)) {
            throw new ReplyException("ERR NX and XX, GT or LT options at the same time are not compatible");
        }
        if (later && earlier) {
            throw new ReplyException("ERR GT and LT options at the same time are not compatible");
        }
        if (later) {
            return When.IS_LATER;
        }
        if (earlier) {
            return one ? When.HAS_LATER : When.IS_EARLIER;
        }
        return none ? When.HAS_NONE : one ? When.HAS_ONE : When.ALWAYS;
    }

    private static void time(RedisCommandTable verbs, String name, ToLongBiFunction<Value, Long> time) {
        verbs.add(
                name,
                2,
                Group.READ,
                KeySpec.ONE,
                (client, words) -> client.read(
                        client.key(words, 1),
                        (value, out) -> out.number(
                                value == null
                                        ? -2
                                        : value.expiry() == Value.NEVER ? -1 : time.applyAsLong(value, client.now()))));
    }

    private static void object(RedisSession client, CommandArgs words) {
        if (words.count() != 3) {
            throw RedisCommandTable.unknownSubcommand(words);
        }
        Reply<Value> reply;
        if (words.is(1, "ENCODING")) {
            reply = (value, out) -> out.bulk(encoding(value));
        } else if (words.is(1, "REFCOUNT")) {
            reply = (value, out) -> out.number(1);
        } else if (words.is(1, "IDLETIME")) {
            reply = (value, out) -> out.number(Math.max(0, client.now() - value.written()) / 1_000);
        } else if (words.is(1, "FREQ")) {
            throw new ReplyException("ERR An LFU maxmemory policy is not selected, access frequency not tracked. "
                    + "Please note that when switching between policies at runtime LRU and LFU data will take some "
                    + "time to adjust.");
        } else {
            throw RedisCommandTable.unknownSubcommand(words);
        }
        readIfPresent(client, client.key(words, 2), reply);
    }

    /** Returns the encoding that Redis would report, from which some tools estimate memory use. */
    private static String encoding(Value value) {
        if (value.type() == Value.Type.HASH) {
            int count = 0;
            int longest = 0;
            for (Hash.Cursor fields = Hash.of(value).fields(); fields.next(); count++) {
                longest = Math.max(longest, Math.max(fields.nameLength(), fields.valueLength()));
            }
            return count <= MAX_LISTPACK_ENTRIES && longest <= MAX_LISTPACK_VALUE ? "listpack" : "hashtable";
        }
        if (!value.isChunked() && NumericValues.parseLong(value.bytes()) != null) {
            return "int";
        }
        return value.length() <= MAX_EMBSTR_LENGTH ? "embstr" : "raw";
    }

    private static void memory(RedisSession client, CommandArgs words) {
        if (!words.is(1, "USAGE") || words.count() < 3) {
            throw RedisCommandTable.unknownSubcommand(words);
        }
        int keyLength = words.length(2);
        readIfPresent(client, client.key(words, 2), (value, out) -> out.number(keyLength + value.length()));
    }

    private static void readIfPresent(RedisSession client, NamespacedKey key, Reply<Value> reply) {
        client.read(key, (@Nullable Value value, RespOutput out) -> {
            if (value == null) {
                out.nil();
            } else {
                reply.write(value, out);
            }
        });
    }
}
