package io.stave.server.redis.commands;

import io.stave.server.redis.Client;
import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.Verb.Keys;
import io.stave.server.redis.Verbs;
import io.stave.server.redis.resp.Glob;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.Hash;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.HashCommand;
import io.stave.server.service.HashCommand.AddDecimalToField;
import io.stave.server.service.HashCommand.AddToField;
import io.stave.server.service.HashCommand.DeleteFields;
import io.stave.server.service.HashCommand.SetFields;
import io.stave.server.service.Key;
import io.stave.server.service.Numbers;
import io.stave.server.service.Result;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** Commands about the fields of a hash. A read gets the whole hash, and takes what it wants. */
final class HashCommands {

    /** So many fields HRANDFIELD picks at a time, if they may come more than once. */
    private static final long MOST_PICKED = 1 << 20;

    /** The longest pattern for fields, in bytes: the event loop compares all of them with it. */
    private static final int LONGEST_PATTERN = 1 << 10;

    private static final Reply<Outcome> NUMBER = (outcome, out) -> {
        check(outcome.result());
        out.number(outcome.result().number());
    };

    private HashCommands() {}

    static void addTo(Verbs verbs) {
        verbs.add("HSET", -4, Group.WRITE, Keys.ONE, (client, words) -> set(client, words, "hset", NUMBER));
        verbs.add(
                "HMSET",
                -4,
                Group.WRITE,
                Keys.ONE,
                (client, words) -> set(client, words, "hmset", (outcome, out) -> {
                    check(outcome.result());
                    out.ok();
                }));
        verbs.add("HSETNX", 4, Group.WRITE, Keys.ONE, (client, words) -> {
            Field field = new Field(words.bytes(2), words.bytes(3));
            client.change(new SetFields(client.key(words, 1), true, List.of(field)), NUMBER);
        });
        verbs.add(
                "HDEL",
                -3,
                Group.WRITE,
                Keys.ONE,
                (client, words) -> change(client, words, (all, key) -> new DeleteFields(key, names(all)), NUMBER));
        verbs.add("HINCRBY", 4, Group.WRITE, Keys.ONE, (client, words) -> {
            long by = words.number(3);
            client.change(new AddToField(client.key(words, 1), words.bytes(2), by), NUMBER);
        });
        verbs.add("HINCRBYFLOAT", 4, Group.WRITE, Keys.ONE, HashCommands::addDecimal);
        verbs.add("HGET", 3, Group.READ, Keys.ONE, (client, words) -> {
            byte[] name = words.bytes(2);
            lookUp(client, words, (hash, out) -> write(hash.get(name), out));
        });
        verbs.add("HMGET", -3, Group.READ, Keys.ONE, (client, words) -> {
            List<byte[]> names = names(words);
            lookUp(client, words, (hash, out) -> {
                out.array(names.size());
                names.forEach(name -> write(hash.get(name), out));
            });
        });
        verbs.add("HSTRLEN", 3, Group.READ, Keys.ONE, (client, words) -> {
            byte[] name = words.bytes(2);
            lookUp(client, words, (hash, out) -> {
                byte[] value = hash.get(name);
                out.number(value == null ? 0 : value.length);
            });
        });
        verbs.add("HEXISTS", 3, Group.READ, Keys.ONE, (client, words) -> {
            byte[] name = words.bytes(2);
            lookUp(client, words, (hash, out) -> out.number(hash.get(name) == null ? 0 : 1));
        });
        verbs.add(
                "HLEN",
                2,
                Group.READ,
                Keys.ONE,
                (client, words) -> lookUp(client, words, (hash, out) -> out.number(hash.size())));
        verbs.add(
                "HGETALL",
                2,
                Group.READ,
                Keys.ONE,
                (client, words) -> read(client, words, (hash, out) -> {
                    out.map(hash.size());
                    for (Hash.Cursor fields = hash.fields(); fields.next(); ) {
                        out.bulk(fields.name());
                        out.bulk(fields.value());
                    }
                }));
        verbs.add(
                "HKEYS",
                2,
                Group.READ,
                Keys.ONE,
                (client, words) -> read(client, words, (hash, out) -> {
                    out.array(hash.size());
                    for (Hash.Cursor fields = hash.fields(); fields.next(); ) {
                        out.bulk(fields.name());
                    }
                }));
        verbs.add(
                "HVALS",
                2,
                Group.READ,
                Keys.ONE,
                (client, words) -> read(client, words, (hash, out) -> {
                    out.array(hash.size());
                    for (Hash.Cursor fields = hash.fields(); fields.next(); ) {
                        out.bulk(fields.value());
                    }
                }));
        verbs.add("HRANDFIELD", -2, Group.READ, Keys.ONE, HashCommands::pick);
        verbs.add("HSCAN", -3, Group.READ, Keys.ONE, HashCommands::scan);
    }

    private static @Nullable Value checkType(@Nullable Value value) {
        if (value != null && value.type() != Value.Type.HASH) {
            throw new ReplyException(ReplyException.WRONG_TYPE);
        }
        return value;
    }

    private static void read(Client client, Words words, Reply<Hash> answer) {
        client.read(client.key(words, 1), (value, out) -> answer.write(Hash.of(checkType(value)), out));
    }

    /** Reads single fields, which is cheap even between the updates of a script. */
    private static void lookUp(Client client, Words words, Reply<Hash.Lookup> answer) {
        client.read(client.key(words, 1), (value, out) -> answer.write(Hash.lookup(checkType(value)), out));
    }

    private static void write(byte @Nullable [] value, Output out) {
        if (value == null) {
            out.nothing();
        } else {
            out.bulk(value);
        }
    }

    /** The error for what a command could not do. */
    private static void check(Result result) {
        switch (result.status()) {
            case NOT_A_NUMBER -> throw new ReplyException("ERR hash value is not an integer");
            case TOO_LONG ->
                throw new ReplyException("ERR the hash would have more than " + Value.CHUNK_LENGTH
                        + " bytes, names and lengths of its fields included; nothing was changed");
            default -> StringCommands.check(result);
        }
    }

    /** Makes a command of words. */
    private interface Maker {
        HashCommand make(Words words, Key key);
    }

    /** Has one carried out that may name very many fields. */
    private static void change(Client client, Words words, Maker maker, Reply<Outcome> answer) {
        client.change(words, (all, namespace) -> List.of(maker.make(all, all.key(1, namespace))), answer);
    }

    private static void set(Client client, Words words, String name, Reply<Outcome> answer) {
        if (words.count() % 2 == 1) {
            throw Client.wrongNumber(name);
        }
        change(
                client,
                words,
                (all, key) -> {
                    List<Field> fields = new ArrayList<>(all.count() / 2 - 1);
                    for (int i = 2; i < all.count(); i += 2) {
                        fields.add(new Field(all.bytes(i), all.bytes(i + 1)));
                    }
                    return new SetFields(key, false, fields);
                },
                answer);
    }

    /** {@return all words behind the key} */
    private static List<byte[]> names(Words words) {
        List<byte[]> names = new ArrayList<>(words.count() - 2);
        for (int i = 2; i < words.count(); i++) {
            names.add(words.bytes(i));
        }
        return names;
    }

    private static void addDecimal(Client client, Words words) {
        if (StringCommands.isInfinite(words, 3)) {
            throw new ReplyException("ERR value is NaN or Infinity");
        }
        BigDecimal by = Numbers.parseDecimal(words.bytes(3));
        if (by == null) {
            throw new ReplyException(ReplyException.NOT_A_FLOAT);
        }
        client.change(new AddDecimalToField(client.key(words, 1), words.bytes(2), by), (outcome, out) -> {
            if (outcome.result().status() == Result.Status.NOT_A_NUMBER) {
                throw new ReplyException("ERR hash value is not a float");
            }
            check(outcome.result());
            out.value(outcome.result().value());
        });
    }

    private static void pick(Client client, Words words) {
        if (words.count() == 2) {
            read(client, words, (hash, out) -> {
                if (hash.isEmpty()) {
                    out.nothing();
                } else {
                    choose(hash, hash.size(), 1, false, out);
                }
            });
            return;
        }
        long count = words.number(2);
        boolean values = words.count() == 4 && words.is(3, "WITHVALUES");
        if (words.count() > 3 && !values) {
            throw new ReplyException(ReplyException.SYNTAX);
        }
        if (count < -MOST_PICKED) {
            throw new ReplyException(
                    "ERR value is out of range: at most " + MOST_PICKED + " fields are picked at a time");
        }
        read(client, words, (hash, out) -> {
            int size = hash.size();
            long picked = size == 0 ? 0 : count < 0 ? -count : Math.min(count, size);
            out.array(values && !out.isResp3() ? 2 * picked : picked);
            if (count < 0) {
                pick(hash, picked, values, out);
            } else {
                choose(hash, size, picked, values, out);
            }
        });
    }

    /** Writes any fields, some of them maybe more than once. */
    private static void pick(Hash hash, long count, boolean values, Output out) {
        List<Field> all = new ArrayList<>();
        for (Hash.Cursor fields = hash.fields(); fields.next(); ) {
            all.add(new Field(fields.name(), fields.value()));
        }
        for (long left = count; left > 0 && !all.isEmpty(); left--) {
            Field field = all.get(ThreadLocalRandom.current().nextInt(all.size()));
            write(field.name(), field.value(), values, out);
        }
    }

    /** Writes so many different fields, each with the same chance, in their order. */
    private static void choose(Hash hash, int size, long count, boolean values, Output out) {
        int left = size;
        long wanted = count;
        for (Hash.Cursor fields = hash.fields(); wanted > 0 && fields.next(); left--) {
            if (ThreadLocalRandom.current().nextInt(left) < wanted) {
                write(fields.name(), fields.value(), values, out);
                wanted--;
            }
        }
    }

    private static void write(byte[] name, byte[] value, boolean withValue, Output out) {
        if (withValue && out.isResp3()) {
            out.array(2);
        }
        out.bulk(name);
        if (withValue) {
            out.bulk(value);
        }
    }

    /** Answers with all fields at once: to read the hash again for each few of them would take longer. */
    private static void scan(Client client, Words words) {
        boolean isOver = NamespaceCommands.cursor(words.text(2)) != 0;
        byte[] match = {'*'};
        for (int i = 3; i < words.count(); i += 2) {
            if (i + 1 == words.count()) {
                throw new ReplyException(ReplyException.SYNTAX);
            } else if (words.is(i, "MATCH")) {
                match = words.bytes(i + 1);
            } else if (!words.is(i, "COUNT") || words.number(i + 1) < 1) {
                throw new ReplyException(ReplyException.SYNTAX);
            }
        }
        if (match.length > LONGEST_PATTERN) {
            throw new ReplyException("ERR a pattern for fields has at most " + LONGEST_PATTERN + " bytes");
        }
        Glob pattern = new Glob(match);
        read(client, words, (hash, out) -> {
            List<byte[]> found = new ArrayList<>();
            for (Hash.Cursor fields = hash.fields(); !isOver && fields.next(); ) {
                byte[] name = fields.name();
                if (pattern.matches(name)) {
                    found.add(name);
                    found.add(fields.value());
                }
            }
            out.array(2);
            out.bulk("0");
            out.array(found.size());
            found.forEach(out::bulk);
        });
    }
}
