package io.stave.server.redis.commands;

import io.stave.server.redis.Client;
import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.Verb.Keys;
import io.stave.server.redis.Verbs;
import io.stave.server.redis.Versions;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.Command;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Command.SetExpiry.When;
import io.stave.server.service.Hash;
import io.stave.server.service.Key;
import io.stave.server.service.Namespace;
import io.stave.server.service.Numbers;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import io.stave.server.util.Grant.Right;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongBiFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Commands about keys as such: whether they exist, what they are called and when they expire. */
final class KeyCommands {

    /** What TYPE says of values. */
    static final Set<String> TYPES =
            Arrays.stream(Value.Type.values()).map(KeyCommands::name).collect(Collectors.toUnmodifiableSet());

    private static final int MOST_EMBEDDED = 44;
    private static final int MOST_FIELDS_IN_LIST = 512;
    private static final int LONGEST_IN_LIST = 64;

    private static final Reply<Outcome> COUNT_DONE = (outcome, out) ->
            out.number(outcome.results().stream().filter(Result::done).count());

    private KeyCommands() {}

    static void addTo(Verbs verbs) {
        verbs.add("DEL", -2, Group.WRITE, Keys.ALL, KeyCommands::delete);
        verbs.add("UNLINK", -2, Group.WRITE, Keys.ALL, KeyCommands::delete);
        verbs.add("EXISTS", -2, Group.READ, Keys.ALL, KeyCommands::count);
        verbs.add("TOUCH", -2, Group.READ, Keys.ALL, KeyCommands::count);
        verbs.add(
                "TYPE",
                2,
                Group.READ,
                Keys.ONE,
                (client, words) -> client.read(client.key(words, 1), (value, out) -> out.simple(type(value))));
        verbs.add("RENAME", 3, Group.WRITE, Keys.TWO, (client, words) -> rename(client, words, true));
        verbs.add("RENAMENX", 3, Group.WRITE, Keys.TWO, (client, words) -> rename(client, words, false));
        verbs.add("MOVE", 3, Group.WRITE, Keys.ONE, KeyCommands::move);
        verbs.add("COPY", -3, Group.WRITE, Keys.TWO, KeyCommands::copy);
        expire(verbs, "EXPIRE", TimeUnit.SECONDS, true);
        expire(verbs, "PEXPIRE", TimeUnit.MILLISECONDS, true);
        expire(verbs, "EXPIREAT", TimeUnit.SECONDS, false);
        expire(verbs, "PEXPIREAT", TimeUnit.MILLISECONDS, false);
        verbs.add(
                "PERSIST",
                2,
                Group.WRITE,
                Keys.ONE,
                (client, words) ->
                        client.change(new SetExpiry(client.key(words, 1), Value.NEVER, When.ALWAYS), COUNT_DONE));
        time(verbs, "TTL", (value, now) -> Math.max(0, value.expiry() - now + 500) / 1_000);
        time(verbs, "PTTL", (value, now) -> Math.max(0, value.expiry() - now));
        time(verbs, "EXPIRETIME", (value, now) -> (value.expiry() + 500) / 1_000);
        time(verbs, "PEXPIRETIME", (value, now) -> value.expiry());
        verbs.add("OBJECT", -2, Group.READ, new Keys(2, 2, 1), Help.beside("OBJECT", KeyCommands::object));
        verbs.add("MEMORY", -2, Group.READ, new Keys(2, 2, 1), Help.beside("MEMORY", KeyCommands::memory));
    }

    /** {@return what TYPE says of a value} */
    static String type(@Nullable Value value) {
        return value == null ? "none" : name(value.type());
    }

    private static String name(Value.Type type) {
        return type.name().toLowerCase(Locale.ROOT);
    }

    private static void delete(Client client, Words words) {
        if (words.count() == 2) {
            client.change(new Command.Delete(client.key(words, 1)), COUNT_DONE);
            return;
        }
        client.changeEach(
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

    private static void count(Client client, Words words) {
        if (words.count() == 2) {
            client.read(client.key(words, 1), (value, out) -> out.number(value == null ? 0 : 1));
        } else if (client.queue() != null) {
            client.change(words, Versions::reads, COUNT_DONE);
        } else if (!client.waits()) {
            client.await(
                    client.versions(words, client.consistency()),
                    (versions, out) -> out.number(versions.stream()
                            .filter(version -> version.number() > 0)
                            .count()));
        }
    }

    private static void rename(Client client, Words words, boolean replace) {
        client.change(new Command.Copy(client.key(words, 1), client.key(words, 2), replace, true), (outcome, out) -> {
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

    private static void copy(Client client, Words words) {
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

    private static void move(Client client, Words words) {
        Namespace into = ConnectionCommands.namespace(words, 2);
        copy(client, client.key(words, 1), words.key(1, into), into, false, true);
    }

    private static void copy(Client client, Key from, Key to, Namespace into, boolean replace, boolean move) {
        client.check(Right.WRITE, into);
        if (from.equals(to)) {
            throw new ReplyException("ERR source and destination objects are the same");
        }
        client.change(new Command.Copy(from, to, replace, move), (outcome, out) -> {
            StringCommands.check(outcome.result());
            out.number(outcome.result().done() ? 1 : 0);
        });
    }

    private static void expire(Verbs verbs, String name, TimeUnit unit, boolean isFromNow) {
        String command = name.toLowerCase(Locale.ROOT);
        verbs.add(name, -3, Group.WRITE, Keys.ONE, (client, words) -> {
            When when = when(words);
            long expiry = Expiry.of(client, words, 2, unit, isFromNow, command);
            client.change(new SetExpiry(client.key(words, 1), expiry, when), COUNT_DONE);
        });
    }

    private static When when(Words words) {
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

    private static void time(Verbs verbs, String name, ToLongBiFunction<Value, Long> time) {
        verbs.add(
                name,
                2,
                Group.READ,
                Keys.ONE,
                (client, words) -> client.read(
                        client.key(words, 1),
                        (value, out) -> out.number(
                                value == null
                                        ? -2
                                        : value.expiry() == Value.NEVER ? -1 : time.applyAsLong(value, client.now()))));
    }

    private static void object(Client client, Words words) {
        if (words.count() != 3) {
            throw Verbs.unknownSubcommand(words);
        }
        Reply<Value> answer;
        if (words.is(1, "ENCODING")) {
            answer = (value, out) -> out.bulk(encoding(value));
        } else if (words.is(1, "REFCOUNT")) {
            answer = (value, out) -> out.number(1);
        } else if (words.is(1, "IDLETIME")) {
            answer = (value, out) -> out.number(Math.max(0, client.now() - value.written()) / 1_000);
        } else if (words.is(1, "FREQ")) {
            throw new ReplyException("ERR An LFU maxmemory policy is not selected, access frequency not tracked. "
                    + "Please note that when switching between policies at runtime LRU and LFU data will take some "
                    + "time to adjust.");
        } else {
            throw Verbs.unknownSubcommand(words);
        }
        readIfPresent(client, client.key(words, 2), answer);
    }

    /** What Redis would say, which some programs look at to guess how much memory a value takes. */
    private static String encoding(Value value) {
        if (value.type() == Value.Type.HASH) {
            int count = 0;
            int longest = 0;
            for (Hash.Cursor fields = Hash.of(value).fields(); fields.next(); count++) {
                longest = Math.max(longest, Math.max(fields.nameLength(), fields.valueLength()));
            }
            return count <= MOST_FIELDS_IN_LIST && longest <= LONGEST_IN_LIST ? "listpack" : "hashtable";
        }
        if (!value.isLong() && Numbers.parseLong(value.bytes()) != null) {
            return "int";
        }
        return value.length() <= MOST_EMBEDDED ? "embstr" : "raw";
    }

    private static void memory(Client client, Words words) {
        if (!words.is(1, "USAGE") || words.count() < 3) {
            throw Verbs.unknownSubcommand(words);
        }
        int keyLength = words.length(2);
        readIfPresent(client, client.key(words, 2), (value, out) -> out.number(keyLength + value.length()));
    }

    private static void readIfPresent(Client client, Key key, Reply<Value> answer) {
        client.read(key, (@Nullable Value value, Output out) -> {
            if (value == null) {
                out.nothing();
            } else {
                answer.write(value, out);
            }
        });
    }
}
