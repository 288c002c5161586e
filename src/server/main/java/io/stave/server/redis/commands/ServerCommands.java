package io.stave.server.redis.commands;

import io.stave.server.access.Grant.Right;
import io.stave.server.redis.RedisCommand;
import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.channels.KeyspaceNotifier;
import io.stave.server.redis.channels.PubSubBroker;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.Glob;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.redis.resp.RespParser;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Server introspection commands, which clients and tools use to discover its capabilities. */
final class ServerCommands {

    /**
     * Redis settings that tools query, with values that describe this server. Lists are not supported, but Redis's own
     * test suite reads the list setting.
     */
    private static final Map<String, String> SETTINGS = Map.of(
            "appendonly", "yes",
            "cluster-enabled", "no",
            "databases", "16",
            "list-max-listpack-size", "-1",
            "maxmemory", "0",
            "maxmemory-policy", "noeviction",
            "proto-max-bulk-len", Integer.toString(RespParser.MAX_LENGTH),
            "save", "");

    /** Redis's hash encoding settings, with their defaults. Changes are accepted and ignored. */
    private static final Map<String, String> HASH_SETTINGS = Map.of(
            "hash-max-listpack-entries", "512",
            "hash-max-listpack-value", "64",
            "hash-max-ziplist-entries", "512",
            "hash-max-ziplist-value", "64");

    /** The only setting that clients can change. */
    private static final String KEY_EVENTS = "notify-keyspace-events";

    private static final Reply<@Nullable Void> OK = (nothing, out) -> out.ok();
    private static final Reply<@Nullable Void> ZERO = (nothing, out) -> out.number(0);
    private static final Reply<@Nullable Void> EMPTY = (nothing, out) -> out.array(0);

    /** Fixed replies: functions are not supported, and slow requests go to the server log. */
    private static final Map<String, Reply<@Nullable Void>> STUB_REPLIES = Map.of(
            "FUNCTION FLUSH", OK,
            "FUNCTION LIST", EMPTY,
            "LATENCY LATEST", EMPTY,
            "LATENCY HISTORY", EMPTY,
            "LATENCY RESET", ZERO,
            "SLOWLOG GET", EMPTY,
            "SLOWLOG LEN", ZERO,
            "SLOWLOG RESET", OK);

    private ServerCommands() {}

    static void addTo(RedisCommandTable verbs, PubSubBroker channels) {
        verbs.add("INFO", -1, Group.SERVER, KeySpec.NONE, (client, words) -> RedisInfo.run(client, words, channels));
        verbs.add(
                "CONFIG",
                -2,
                Group.CONNECTION,
                KeySpec.NONE,
                SubcommandHelp.withHelp("CONFIG", (client, words) -> config(client, words, channels.events())));
        verbs.add(
                "COMMAND", -1, Group.SERVER, KeySpec.NONE, SubcommandHelp.withHelp("COMMAND", ServerCommands::command));
        verbs.add(
                "ROLE",
                1,
                Group.CONNECTION,
                KeySpec.NONE,
                (client, words) -> client.reply((nothing, out) -> {
                    out.array(3);
                    out.bulk(ConnectionCommands.ROLE);
                    out.number(0);
                    out.array(0);
                }));
        verbs.add("DEBUG", -2, Group.SERVER, KeySpec.NONE, (client, words) -> {
            throw new ReplyException("ERR DEBUG command not allowed.");
        });
        for (String name : new String[] {"FUNCTION", "LATENCY", "SLOWLOG"}) {
            verbs.add(
                    name, -2, Group.SERVER, KeySpec.NONE, SubcommandHelp.withHelp(name, ServerCommands::replyWithStub));
        }
    }

    private static void replyWithStub(RedisSession client, CommandArgs words) {
        Reply<@Nullable Void> replyWriter =
                STUB_REPLIES.get((words.text(0) + " " + words.text(1)).toUpperCase(Locale.ROOT));
        if (replyWriter == null) {
            throw RedisCommandTable.unknownSubcommand(words);
        }
        client.reply(replyWriter);
    }

    private static void config(RedisSession client, CommandArgs words, KeyspaceNotifier events) {
        int count = words.count();
        if (words.is(1, "GET") && count > 2) {
            List<Glob> patterns = new ArrayList<>();
            for (int i = 2; i < count; i++) {
                patterns.add(new Glob(words.text(i).toLowerCase(Locale.ROOT).getBytes(StandardCharsets.UTF_8)));
            }
            Map<String, String> found = new TreeMap<>(SETTINGS);
            found.putAll(HASH_SETTINGS);
            found.put(KEY_EVENTS, events.setting());
            boolean unused = found.keySet()
                    .removeIf(name -> patterns.stream()
                            .noneMatch(pattern -> pattern.matches(name.getBytes(StandardCharsets.UTF_8))));
            client.reply((nothing, out) -> {
                out.map(found.size());
                found.forEach((name, value) -> {
                    out.bulk(name);
                    out.bulk(value);
                });
            });
        } else if (words.is(1, "SET") && count > 3 && count % 2 == 0) {
            client.check(Right.ADMIN, null);
            set(client, words, events);
        } else if (words.is(1, "RESETSTAT") && count == 2) {
            client.reply((nothing, out) -> out.ok());
        } else {
            throw RedisCommandTable.unknownSubcommand(words);
        }
    }

    private static void set(RedisSession client, CommandArgs words, KeyspaceNotifier events) {
        String wanted = null;
        for (int i = 2; i < words.count(); i += 2) {
            String name = words.text(i).toLowerCase(Locale.ROOT);
            if (name.equals(KEY_EVENTS)) {
                wanted = words.text(i + 1);
            } else if (!HASH_SETTINGS.containsKey(name)) {
                String value = SETTINGS.get(name);
                if (value == null) {
                    throw new ReplyException(
                            "ERR Unknown option or number of arguments for CONFIG SET - '" + words.text(i) + "'");
                }
                if (!value.equalsIgnoreCase(words.text(i + 1))) {
                    throw new ReplyException("ERR CONFIG SET failed (possibly related to argument '" + words.text(i)
                            + "') - can't set immutable config");
                }
            }
        }
        // Outside a transaction, store the value even if it is unchanged: the previous attempt may have failed.
        if (wanted == null || (client.queue() != null && wanted.equals(events.setting()))) {
            client.reply((nothing, out) -> out.ok());
        } else if (client.queue() != null) {
            throw new ReplyException("ERR " + KEY_EVENTS + " cannot be changed in a transaction or script");
        } else if (!client.deferUntilIdle()) {
            client.await(events.change(wanted), (done, out) -> out.ok());
        }
    }

    private static void command(RedisSession client, CommandArgs words) {
        List<RedisCommand> all = client.verbs().all();
        if (words.count() == 1 || words.is(1, "INFO")) {
            List<@Nullable RedisCommand> named = named(client, words);
            client.reply((nothing, out) -> {
                out.array(named.size());
                named.forEach(definition -> describe(definition, out));
            });
        } else if (words.is(1, "DOCS")) {
            List<@Nullable RedisCommand> named = named(client, words);
            client.reply((nothing, out) -> document(named, out));
        } else if (words.is(1, "COUNT") && words.count() == 2) {
            client.reply((nothing, out) -> out.number(all.size()));
        } else if (words.is(1, "LIST") && words.count() == 2) {
            client.reply((nothing, out) -> {
                out.array(all.size());
                all.forEach(definition -> out.bulk(definition.lowerCase()));
            });
        } else if (words.is(1, "GETKEYS") && words.count() > 2) {
            List<byte[]> keys = keys(client.verbs().find(words, 2), words);
            client.reply((nothing, out) -> {
                out.array(keys.size());
                keys.forEach(out::bulk);
            });
        } else {
            throw RedisCommandTable.unknownSubcommand(words);
        }
    }

    /** Returns the commands named after the subcommand, or all if none is named. Unknown names yield null. */
    private static List<@Nullable RedisCommand> named(RedisSession client, CommandArgs words) {
        if (words.count() <= 2) {
            return new ArrayList<>(client.verbs().all());
        }
        List<@Nullable RedisCommand> named = new ArrayList<>();
        for (int i = 2; i < words.count(); i++) {
            RedisCommand definition = client.verbs().find(words, i);
            named.add(definition == client.verbs().unknown() ? null : definition);
        }
        return named;
    }

    private static void describe(@Nullable RedisCommand definition, RespOutput out) {
        if (definition == null) {
            out.nilArray();
            return;
        }
        out.array(10);
        out.bulk(definition.lowerCase());
        out.number(definition.arity);
        out.set(1);
        out.simple(
                switch (definition.group) {
                    case READ, READ_ALL -> "readonly";
                    case WRITE, WRITE_ALL -> "write";
                    case PUBLISH, SUBSCRIBE -> "pubsub";
                    case NO_AUTH -> "no_auth";
                    case SCRIPT, CONNECTION, SERVER, TRANSACTION -> "noscript";
                });
        out.number(definition.keys.first());
        out.number(definition.keys.last());
        out.number(definition.keys.step());
        // ACL categories, tips, key specifications and subcommands.
        out.set(0);
        out.set(0);
        out.set(0);
        out.array(0);
    }

    private static void document(List<@Nullable RedisCommand> named, RespOutput out) {
        out.map((int) named.stream().filter(Objects::nonNull).count());
        for (RedisCommand definition : named) {
            if (definition != null) {
                out.bulk(definition.lowerCase());
                out.map(2);
                out.bulk("summary");
                out.bulk("As in Redis; see the Stave documentation for differences.");
                out.bulk("group");
                out.bulk(definition.accessesNamespace() ? "generic" : "server");
            }
        }
    }

    private static List<byte[]> keys(RedisCommand definition, CommandArgs words) {
        int count = words.count() - 2;
        if (definition.arity < 0 ? count < -definition.arity : count != definition.arity) {
            throw new ReplyException("ERR Invalid number of arguments specified for command");
        }
        if (definition.keys.first() == 0) {
            throw new ReplyException("ERR The command has no key arguments");
        }
        List<byte[]> keys = new ArrayList<>();
        int last = definition.keys.last() < 0 ? count + definition.keys.last() : definition.keys.last();
        if (last >= count) {
            throw new ReplyException("ERR Invalid arguments specified for command");
        }
        for (int i = definition.keys.first(); i <= last; i += definition.keys.step()) {
            keys.add(words.bytes(i + 2));
        }
        return keys;
    }
}
