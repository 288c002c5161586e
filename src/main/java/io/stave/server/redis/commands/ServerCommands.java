package io.stave.server.redis.commands;

import io.stave.server.redis.Client;
import io.stave.server.redis.Verb;
import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.Verb.Keys;
import io.stave.server.redis.Verbs;
import io.stave.server.redis.channels.Channels;
import io.stave.server.redis.channels.KeyEvents;
import io.stave.server.redis.resp.Glob;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Parser;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.util.Grant.Right;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Commands about the server: what clients and tools ask to find out what they speak to. */
final class ServerCommands {

    /**
     * Settings of Redis that tools look at, as far as they say something true of this server; the one about lists, of
     * which there are none, is looked at by Redis's own tests.
     */
    private static final Map<String, String> SETTINGS = Map.of(
            "appendonly", "yes",
            "cluster-enabled", "no",
            "databases", "16",
            "list-max-listpack-size", "-1",
            "maxmemory", "0",
            "maxmemory-policy", "noeviction",
            "proto-max-bulk-len", Integer.toString(Parser.MAX_LENGTH),
            "save", "");

    /**
     * Settings about how Redis holds a hash in memory, with what it has by default. Any change is fine, and of no
     * effect.
     */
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

    /** There are no functions, and slow requests are in the log: that is easily told, and cleared. */
    private static final Map<String, Reply<@Nullable Void>> NOTHING = Map.of(
            "FUNCTION FLUSH", OK,
            "FUNCTION LIST", EMPTY,
            "LATENCY LATEST", EMPTY,
            "LATENCY HISTORY", EMPTY,
            "LATENCY RESET", ZERO,
            "SLOWLOG GET", EMPTY,
            "SLOWLOG LEN", ZERO,
            "SLOWLOG RESET", OK);

    private ServerCommands() {}

    static void addTo(Verbs verbs, Channels channels) {
        verbs.add("INFO", -1, Group.SERVER, Keys.NONE, (client, words) -> Info.run(client, words, channels));
        verbs.add(
                "CONFIG",
                -2,
                Group.CONNECTION,
                Keys.NONE,
                Help.beside("CONFIG", (client, words) -> config(client, words, channels.events())));
        verbs.add("COMMAND", -1, Group.SERVER, Keys.NONE, Help.beside("COMMAND", ServerCommands::command));
        verbs.add(
                "ROLE",
                1,
                Group.CONNECTION,
                Keys.NONE,
                (client, words) -> client.reply((nothing, out) -> {
                    out.array(3);
                    out.bulk(ConnectionCommands.ROLE);
                    out.number(0);
                    out.array(0);
                }));
        verbs.add("DEBUG", -2, Group.SERVER, Keys.NONE, (client, words) -> {
            throw new ReplyException("ERR DEBUG command not allowed.");
        });
        for (String name : new String[] {"FUNCTION", "LATENCY", "SLOWLOG"}) {
            verbs.add(name, -2, Group.SERVER, Keys.NONE, Help.beside(name, ServerCommands::tellNothing));
        }
    }

    private static void tellNothing(Client client, Words words) {
        Reply<@Nullable Void> answer = NOTHING.get((words.text(0) + " " + words.text(1)).toUpperCase(Locale.ROOT));
        if (answer == null) {
            throw Verbs.unknownSubcommand(words);
        }
        client.reply(answer);
    }

    private static void config(Client client, Words words, KeyEvents events) {
        int count = words.count();
        if (words.is(1, "GET") && count > 2) {
            List<Glob> patterns = new ArrayList<>();
            for (int i = 2; i < count; i++) {
                patterns.add(new Glob(words.text(i).toLowerCase(Locale.ROOT).getBytes(StandardCharsets.UTF_8)));
            }
            Map<String, String> found = new TreeMap<>(SETTINGS);
            found.putAll(HASH_SETTINGS);
            found.put(KEY_EVENTS, events.setting());
            boolean unused = found.keySet().removeIf(name -> patterns.stream()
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
            throw Verbs.unknownSubcommand(words);
        }
    }

    private static void set(Client client, Words words, KeyEvents events) {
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
        // Otherwise it is written though it is so already: the last try may have failed.
        if (wanted == null || client.queue() != null && wanted.equals(events.setting())) {
            client.reply((nothing, out) -> out.ok());
        } else if (client.queue() != null) {
            throw new ReplyException("ERR " + KEY_EVENTS + " cannot be changed in a transaction or script");
        } else if (!client.waits()) {
            client.await(events.change(wanted), (done, out) -> out.ok());
        }
    }

    private static void command(Client client, Words words) {
        List<Verb> all = client.verbs().all();
        if (words.count() == 1 || words.is(1, "INFO")) {
            List<@Nullable Verb> named = named(client, words);
            client.reply((nothing, out) -> {
                out.array(named.size());
                named.forEach(verb -> describe(verb, out));
            });
        } else if (words.is(1, "DOCS")) {
            List<@Nullable Verb> named = named(client, words);
            client.reply((nothing, out) -> document(named, out));
        } else if (words.is(1, "COUNT") && words.count() == 2) {
            client.reply((nothing, out) -> out.number(all.size()));
        } else if (words.is(1, "LIST") && words.count() == 2) {
            client.reply((nothing, out) -> {
                out.array(all.size());
                all.forEach(verb -> out.bulk(verb.lowerCase()));
            });
        } else if (words.is(1, "GETKEYS") && words.count() > 2) {
            List<byte[]> keys = keys(client.verbs().find(words, 2), words);
            client.reply((nothing, out) -> {
                out.array(keys.size());
                keys.forEach(out::bulk);
            });
        } else {
            throw Verbs.unknownSubcommand(words);
        }
    }

    /** The commands that are named from the third word on; all if there is none. A null is one that there is not. */
    private static List<@Nullable Verb> named(Client client, Words words) {
        if (words.count() <= 2) {
            return new ArrayList<>(client.verbs().all());
        }
        List<@Nullable Verb> named = new ArrayList<>();
        for (int i = 2; i < words.count(); i++) {
            Verb verb = client.verbs().find(words, i);
            named.add(verb == client.verbs().unknown() ? null : verb);
        }
        return named;
    }

    private static void describe(@Nullable Verb verb, Output out) {
        if (verb == null) {
            out.noArray();
            return;
        }
        out.array(10);
        out.bulk(verb.lowerCase());
        out.number(verb.arity);
        out.set(1);
        out.simple(
                switch (verb.group) {
                    case READ, READ_ALL -> "readonly";
                    case WRITE, WRITE_ALL -> "write";
                    case PUBLISH, SUBSCRIBE -> "pubsub";
                    case STRANGERS -> "no_auth";
                    case SCRIPT, CONNECTION, SERVER, TRANSACTION -> "noscript";
                });
        out.number(verb.keys.first());
        out.number(verb.keys.last());
        out.number(verb.keys.step());
        // Categories of rights, hints, other descriptions of the keys, and commands below this one.
        out.set(0);
        out.set(0);
        out.set(0);
        out.array(0);
    }

    private static void document(List<@Nullable Verb> named, Output out) {
        out.map((int) named.stream().filter(Objects::nonNull).count());
        for (Verb verb : named) {
            if (verb != null) {
                out.bulk(verb.lowerCase());
                out.map(2);
                out.bulk("summary");
                out.bulk("As in Redis; the manual tells what differs.");
                out.bulk("group");
                out.bulk(verb.isAboutKeys() ? "generic" : "server");
            }
        }
    }

    private static List<byte[]> keys(Verb verb, Words words) {
        int count = words.count() - 2;
        if (verb.arity < 0 ? count < -verb.arity : count != verb.arity) {
            throw new ReplyException("ERR Invalid number of arguments specified for command");
        }
        if (verb.keys.first() == 0) {
            throw new ReplyException("ERR The command has no key arguments");
        }
        List<byte[]> keys = new ArrayList<>();
        int last = verb.keys.last() < 0 ? count + verb.keys.last() : verb.keys.last();
        if (last >= count) {
            throw new ReplyException("ERR Invalid arguments specified for command");
        }
        for (int i = verb.keys.first(); i <= last; i += verb.keys.step()) {
            keys.add(words.bytes(i + 2));
        }
        return keys;
    }
}
