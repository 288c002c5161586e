package io.stave.server.redis.commands;

import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.Glob;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.Hash;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.HashCommand;
import io.stave.server.service.HashCommand.AddDecimalToField;
import io.stave.server.service.HashCommand.AddToField;
import io.stave.server.service.HashCommand.DeleteFields;
import io.stave.server.service.HashCommand.SetFields;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.NumericValues;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** The hash commands. Reads fetch the whole hash and extract the requested fields. */
final class HashCommands {

    /** The limit for HRANDFIELD with a negative count, which allows repeats. */
    private static final long MAX_RANDOM_FIELDS = 1 << 20;

    /** Limit in bytes. Kept small because fields are matched on the event loop. */
    private static final int MAX_PATTERN_LENGTH = 1 << 10;

    private static final Reply<Outcome> NUMBER = (outcome, out) -> {
        check(outcome.result());
        out.number(outcome.result().number());
    };

    private HashCommands() {}

    static void addTo(RedisCommandTable verbs) {
        verbs.add("HSET", -4, Group.WRITE, KeySpec.ONE, (client, words) -> set(client, words, "hset", NUMBER));
        verbs.add(
                "HMSET",
                -4,
                Group.WRITE,
                KeySpec.ONE,
                (client, words) -> set(client, words, "hmset", (outcome, out) -> {
                    check(outcome.result());
                    out.ok();
                }));
        verbs.add("HSETNX", 4, Group.WRITE, KeySpec.ONE, (client, words) -> {
            Field field = new Field(words.bytes(2), words.bytes(3));
            client.execute(new SetFields(client.key(words, 1), true, List.of(field)), NUMBER);
        });
        verbs.add(
                "HDEL",
                -3,
                Group.WRITE,
                KeySpec.ONE,
                (client, words) -> change(client, words, (all, key) -> new DeleteFields(key, names(all)), NUMBER));
        verbs.add("HINCRBY", 4, Group.WRITE, KeySpec.ONE, (client, words) -> {
            long by = words.number(3);
            client.execute(new AddToField(client.key(words, 1), words.bytes(2), by), NUMBER);
        });
        verbs.add("HINCRBYFLOAT", 4, Group.WRITE, KeySpec.ONE, HashCommands::addDecimal);
        verbs.add("HGET", 3, Group.READ, KeySpec.ONE, (client, words) -> {
            byte[] name = words.bytes(2);
            lookUp(client, words, (hash, out) -> write(hash.get(name), out));
        });
        verbs.add("HMGET", -3, Group.READ, KeySpec.ONE, (client, words) -> {
            List<byte[]> names = names(words);
            lookUp(client, words, (hash, out) -> {
                out.array(names.size());
                names.forEach(name -> write(hash.get(name), out));
            });
        });
        verbs.add("HSTRLEN", 3, Group.READ, KeySpec.ONE, (client, words) -> {
            byte[] name = words.bytes(2);
            lookUp(client, words, (hash, out) -> {
                byte[] value = hash.get(name);
                out.number(value == null ? 0 : value.length);
            });
        });
        verbs.add("HEXISTS", 3, Group.READ, KeySpec.ONE, (client, words) -> {
            byte[] name = words.bytes(2);
            lookUp(client, words, (hash, out) -> out.number(hash.get(name) == null ? 0 : 1));
        });
        verbs.add(
                "HLEN",
                2,
                Group.READ,
                KeySpec.ONE,
                (client, words) -> lookUp(client, words, (hash, out) -> out.number(hash.size())));
        verbs.add(
                "HGETALL",
                2,
                Group.READ,
                KeySpec.ONE,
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
                KeySpec.ONE,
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
                KeySpec.ONE,
                (client, words) -> read(client, words, (hash, out) -> {
                    out.array(hash.size());
                    for (Hash.Cursor fields = hash.fields(); fields.next(); ) {
                        out.bulk(fields.value());
                    }
                }));
        verbs.add("HRANDFIELD", -2, Group.READ, KeySpec.ONE, HashCommands::pick);
        verbs.add("HSCAN", -3, Group.READ, KeySpec.ONE, HashCommands::scan);
    }

    private static @Nullable Value checkType(@Nullable Value value) {
        if (value != null && value.type() != Value.Type.HASH) {
            throw new ReplyException(ReplyException.WRONG_TYPE);
        }
        return value;
    }

    private static void read(RedisSession client, CommandArgs words, Reply<Hash> reply) {
        client.read(client.key(words, 1), (value, out) -> reply.write(Hash.of(checkType(value)), out));
    }

    /** Reads single fields, which is cheap even between the updates of a script. */
    private static void lookUp(RedisSession client, CommandArgs words, Reply<Hash.Lookup> reply) {
        client.read(client.key(words, 1), (value, out) -> reply.write(Hash.lookup(checkType(value)), out));
    }

    private static void write(byte @Nullable [] value, RespOutput out) {
        if (value == null) {
            out.nil();
        } else {
            out.bulk(value);
        }
    }

    /** Throws the Redis error for a failed result. */
    private static void check(Result result) {
        switch (result.status()) {
            case NOT_A_NUMBER -> throw new ReplyException("ERR hash value is not an integer");
            case TOO_LONG ->
                throw new ReplyException("ERR the hash would exceed " + Value.CHUNK_LENGTH
                        + " bytes, including field names and lengths; nothing was changed");
            default -> StringCommands.check(result);
        }
    }

    /** Builds a service command from the arguments. */
    private interface CommandFactory {
        HashCommand make(CommandArgs words, NamespacedKey key);
    }

    /** Executes a command that may name very many fields. */
    private static void change(RedisSession client, CommandArgs words, CommandFactory maker, Reply<Outcome> reply) {
        client.execute(words, (all, namespace) -> List.of(maker.make(all, all.key(1, namespace))), reply);
    }

    private static void set(RedisSession client, CommandArgs words, String name, Reply<Outcome> reply) {
        if (words.count() % 2 == 1) {
            throw RedisSession.wrongArity(name);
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
                reply);
    }

    /** {@return the arguments after the key} */
    private static List<byte[]> names(CommandArgs words) {
        List<byte[]> names = new ArrayList<>(words.count() - 2);
        for (int i = 2; i < words.count(); i++) {
            names.add(words.bytes(i));
        }
        return names;
    }

    private static void addDecimal(RedisSession client, CommandArgs words) {
        if (StringCommands.isInfinite(words, 3)) {
            throw new ReplyException("ERR value is NaN or Infinity");
        }
        BigDecimal by = NumericValues.parseDecimal(words.bytes(3));
        if (by == null) {
            throw new ReplyException(ReplyException.NOT_A_FLOAT);
        }
        client.execute(new AddDecimalToField(client.key(words, 1), words.bytes(2), by), (outcome, out) -> {
            if (outcome.result().status() == Result.Status.NOT_A_NUMBER) {
                throw new ReplyException("ERR hash value is not a float");
            }
            check(outcome.result());
            out.value(outcome.result().value());
        });
    }

    private static void pick(RedisSession client, CommandArgs words) {
        if (words.count() == 2) {
            read(client, words, (hash, out) -> {
                if (hash.isEmpty()) {
                    out.nil();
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
        if (count < -MAX_RANDOM_FIELDS) {
            throw new ReplyException(
                    "ERR value is out of range: at most " + MAX_RANDOM_FIELDS + " fields can be requested at a time");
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

    /** Writes random fields, possibly with repeats. */
    private static void pick(Hash hash, long count, boolean values, RespOutput out) {
        List<Field> all = new ArrayList<>();
        for (Hash.Cursor fields = hash.fields(); fields.next(); ) {
            all.add(new Field(fields.name(), fields.value()));
        }
        for (long left = count; left > 0 && !all.isEmpty(); left--) {
            Field field = all.get(ThreadLocalRandom.current().nextInt(all.size()));
            write(field.name(), field.value(), values, out);
        }
    }

    /** Writes a uniform sample of distinct fields, in hash order. */
    private static void choose(Hash hash, int size, long count, boolean values, RespOutput out) {
        int left = size;
        long wanted = count;
        for (Hash.Cursor fields = hash.fields(); wanted > 0 && fields.next(); left--) {
            if (ThreadLocalRandom.current().nextInt(left) < wanted) {
                write(fields.name(), fields.value(), values, out);
                wanted--;
            }
        }
    }

    private static void write(byte[] name, byte[] value, boolean withValue, RespOutput out) {
        if (withValue && out.isResp3()) {
            out.array(2);
        }
        out.bulk(name);
        if (withValue) {
            out.bulk(value);
        }
    }

    /** Returns all fields in one reply, since paging would reread the whole hash for each page. */
    private static void scan(RedisSession client, CommandArgs words) {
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
        if (match.length > MAX_PATTERN_LENGTH) {
            throw new ReplyException("ERR field pattern exceeds " + MAX_PATTERN_LENGTH + " bytes");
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
