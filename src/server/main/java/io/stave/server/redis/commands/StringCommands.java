package io.stave.server.redis.commands;

import io.stave.server.redis.KeyVersions;
import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.NumericValues;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The string commands. */
final class StringCommands {

    private static final Reply<@Nullable Value> VALUE = (value, out) -> out.value(string(value));
    private static final Reply<Outcome> FIRST_VALUE =
            (outcome, out) -> out.value(string(outcome.result().value()));
    private static final Reply<Outcome> OK = (outcome, out) -> out.ok();
    private static final Reply<Outcome> OK_IF_DONE = (outcome, out) -> {
        if (outcome.result().done()) {
            out.ok();
        } else {
            out.nil();
        }
    };
    private static final Reply<Outcome> ONE_IF_DONE =
            (outcome, out) -> out.number(outcome.result().done() ? 1 : 0);
    private static final Reply<Outcome> NUMBER = (outcome, out) -> {
        check(outcome.result());
        out.number(outcome.result().number());
    };

    private StringCommands() {}

    static void addTo(RedisCommandTable verbs) {
        verbs.add("GET", 2, Group.READ, KeySpec.ONE, (client, words) -> client.read(client.key(words, 1), VALUE));
        verbs.add("SET", -3, Group.WRITE, KeySpec.ONE, StringCommands::set);
        verbs.add(
                "SETNX",
                3,
                Group.WRITE,
                KeySpec.ONE,
                (client, words) -> client.incoming().put(words, 2, Value.NEVER, Condition.ABSENT, ONE_IF_DONE));
        verbs.add(
                "SETEX",
                4,
                Group.WRITE,
                KeySpec.ONE,
                (client, words) -> setExpiring(client, words, TimeUnit.SECONDS, "setex"));
        verbs.add(
                "PSETEX",
                4,
                Group.WRITE,
                KeySpec.ONE,
                (client, words) -> setExpiring(client, words, TimeUnit.MILLISECONDS, "psetex"));
        verbs.add("GETSET", 3, Group.WRITE, KeySpec.ONE, (client, words) -> {
            NamespacedKey key = client.key(words, 1);
            Put put = new Put(key, words.bytes(2), null, Value.NEVER, Condition.STRING_OR_ABSENT, false);
            client.executeAtomically(List.of(new Command.Get(key), put), FIRST_VALUE);
        });
        verbs.add("GETDEL", 2, Group.WRITE, KeySpec.ONE, (client, words) -> {
            NamespacedKey key = client.key(words, 1);
            Command.Delete delete = new Command.Delete(key, Condition.STRING, false);
            client.executeAtomically(List.of(new Command.Get(key), delete), FIRST_VALUE);
        });
        verbs.add("GETEX", -2, Group.WRITE, KeySpec.ONE, StringCommands::getAndExpire);
        verbs.add("MGET", -2, Group.READ, KeySpec.ALL, StringCommands::getMany);
        verbs.add(
                "MSET",
                -3,
                Group.WRITE,
                KeySpec.PAIRS,
                (client, words) -> client.execute(
                        checkPairs(words, "mset"), (all, namespace) -> List.copyOf(pairs(all, namespace)), OK));
        verbs.add(
                "MSETNX",
                -3,
                Group.WRITE,
                KeySpec.PAIRS,
                (client, words) -> client.execute(
                        checkPairs(words, "msetnx"),
                        (all, namespace) -> List.of(new Command.PutNew(pairs(all, namespace))),
                        ONE_IF_DONE));
        verbs.add("GETRANGE", 4, Group.READ, KeySpec.ONE, StringCommands::getRange);
        verbs.add("SUBSTR", 4, Group.READ, KeySpec.ONE, StringCommands::getRange);
        verbs.add("SETRANGE", 4, Group.WRITE, KeySpec.ONE, StringCommands::setRange);
        verbs.add(
                "APPEND",
                3,
                Group.WRITE,
                KeySpec.ONE,
                (client, words) -> client.execute(new Command.Append(client.key(words, 1), words.bytes(2)), NUMBER));
        verbs.add(
                "STRLEN",
                2,
                Group.READ,
                KeySpec.ONE,
                (client, words) -> client.read(client.key(words, 1), (value, out) -> out.number(length(value))));
        verbs.add("INCR", 2, Group.WRITE, KeySpec.ONE, (client, words) -> add(client, words, 1));
        verbs.add("DECR", 2, Group.WRITE, KeySpec.ONE, (client, words) -> add(client, words, -1));
        verbs.add("INCRBY", 3, Group.WRITE, KeySpec.ONE, (client, words) -> add(client, words, words.number(2)));
        verbs.add("DECRBY", 3, Group.WRITE, KeySpec.ONE, (client, words) -> {
            long by = words.number(2);
            if (by == Long.MIN_VALUE) {
                throw new ReplyException("ERR decrement would overflow");
            }
            add(client, words, -by);
        });
        verbs.add("INCRBYFLOAT", 3, Group.WRITE, KeySpec.ONE, StringCommands::addDecimal);
    }

    /** {@return the value, after checking that it is a string or absent} */
    private static @Nullable Value string(@Nullable Value value) {
        if (isOther(value)) {
            throw new ReplyException(ReplyException.WRONG_TYPE);
        }
        return value;
    }

    private static boolean isOther(@Nullable Value value) {
        return value != null && value.type() != Value.Type.STRING;
    }

    private static long length(@Nullable Value value) {
        Value string = string(value);
        return string == null ? 0 : string.length();
    }

    /** Throws the Redis error for a failed result. */
    static void check(Result result) {
        switch (result.status()) {
            case NOT_A_NUMBER -> throw new ReplyException(ReplyException.NOT_AN_INTEGER);
            case OVERFLOW -> throw new ReplyException("ERR increment or decrement would overflow");
            case TOO_LONG -> throw CommandArgs.tooLong();
            case WRONG_TYPE -> throw new ReplyException(ReplyException.WRONG_TYPE);
            default -> {}
        }
    }

    private static void set(RedisSession client, CommandArgs words) {
        if (words.count() == 3 && words.length(2) <= CommandArgs.MAX_BUFFERED_LENGTH) {
            client.execute(new Put(client.key(words, 1), words.bytes(2)), OK);
            return;
        }
        Condition condition = Condition.NONE;
        boolean get = false;
        boolean timed = false;
        long expiry = Value.NEVER;
        for (int i = 3; i < words.count(); i++) {
            if (words.is(i, "NX") && condition != Condition.PRESENT) {
                condition = Condition.ABSENT;
            } else if (words.is(i, "XX") && condition != Condition.ABSENT) {
                condition = Condition.PRESENT;
            } else if (words.is(i, "GET")) {
                get = true;
            } else if (words.is(i, "KEEPTTL") && !timed) {
                timed = true;
                expiry = Command.KEEP_EXPIRY;
            } else if (ExpiryArguments.isOption(words, i) && !timed && i + 1 < words.count()) {
                timed = true;
                expiry = ExpiryArguments.ofOption(client, words, i, "set");
                i++;
            } else {
                throw new ReplyException(ReplyException.SYNTAX);
            }
        }
        if (get) {
            NamespacedKey key = client.key(words, 1);
            Condition ofString = condition == Condition.NONE
                    ? Condition.STRING_OR_ABSENT
                    : condition == Condition.PRESENT ? Condition.STRING : condition;
            Put put = new Put(key, words.bytes(2), null, expiry, ofString, false);
            client.executeAtomically(List.of(new Command.Get(key), put), FIRST_VALUE);
        } else {
            client.incoming().put(words, 2, expiry, condition, OK_IF_DONE);
        }
    }

    private static void setExpiring(RedisSession client, CommandArgs words, TimeUnit unit, String name) {
        long expiry = ExpiryArguments.positive(client, words, 2, unit, true, name);
        client.incoming().put(words, 3, expiry, Condition.NONE, OK);
    }

    private static void getAndExpire(RedisSession client, CommandArgs words) {
        NamespacedKey key = client.key(words, 1);
        if (words.count() == 2) {
            client.read(key, VALUE);
            return;
        }
        long expiry;
        if (words.count() == 3 && words.is(2, "PERSIST")) {
            expiry = Value.NEVER;
        } else if (words.count() == 4 && ExpiryArguments.isOption(words, 2)) {
            expiry = ExpiryArguments.ofOption(client, words, 2, "getex");
        } else {
            throw new ReplyException(ReplyException.SYNTAX);
        }
        client.executeAtomically(
                List.of(new Command.Get(key), new SetExpiry(key, expiry, SetExpiry.When.IS_STRING)), FIRST_VALUE);
    }

    private static void getMany(RedisSession client, CommandArgs words) {
        client.executeEach(words, KeyVersions::reads, (outcome, out) -> {
            out.array(outcome.results().size());
            for (Result result : outcome.results()) {
                out.value(isOther(result.value()) ? null : result.value());
            }
        });
    }

    private static CommandArgs checkPairs(CommandArgs words, String name) {
        if (words.count() % 2 == 0) {
            throw RedisSession.wrongArity(name);
        }
        return words;
    }

    private static List<Put> pairs(CommandArgs words, Namespace namespace) {
        List<Put> puts = new ArrayList<>(words.count() / 2);
        for (int i = 1; i < words.count(); i += 2) {
            puts.add(new Put(words.key(i, namespace), words.bytes(i + 1)));
        }
        return puts;
    }

    private static void getRange(RedisSession client, CommandArgs words) {
        long first = words.number(2);
        long last = words.number(3);
        client.read(client.key(words, 1), (value, out) -> {
            long length = length(value);
            long from = Math.max(0, first < 0 ? first + length : first);
            long to = Math.min(length - 1, Math.max(0, last < 0 ? last + length : last));
            if (value == null || from > to || (first < 0 && last < 0 && first > last)) {
                out.bulk(new byte[0]);
            } else {
                out.part(value, from, to - from + 1);
            }
        });
    }

    private static void setRange(RedisSession client, CommandArgs words) {
        long offset = words.number(2);
        if (offset < 0) {
            throw new ReplyException("ERR offset is out of range");
        }
        client.execute(new Command.SetRange(client.key(words, 1), offset, words.bytes(3)), NUMBER);
    }

    private static void add(RedisSession client, CommandArgs words, long by) {
        client.execute(new Command.Add(client.key(words, 1), by), NUMBER);
    }

    /** Returns whether an argument is an infinity, which is not a valid increment. */
    static boolean isInfinite(CommandArgs words, int index) {
        return words.text(index).matches("(?i)[+-]?inf(inity)?");
    }

    private static void addDecimal(RedisSession client, CommandArgs words) {
        if (isInfinite(words, 2)) {
            throw new ReplyException("ERR increment would produce NaN or Infinity");
        }
        BigDecimal by = NumericValues.parseDecimal(words.bytes(2));
        if (by == null) {
            throw new ReplyException(ReplyException.NOT_A_FLOAT);
        }
        client.execute(new Command.AddDecimal(client.key(words, 1), by), (outcome, out) -> {
            if (outcome.result().status() == Result.Status.NOT_A_NUMBER) {
                throw new ReplyException(ReplyException.NOT_A_FLOAT);
            }
            check(outcome.result());
            out.value(outcome.result().value());
        });
    }
}
