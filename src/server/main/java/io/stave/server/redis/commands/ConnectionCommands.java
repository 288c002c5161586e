package io.stave.server.redis.commands;

import io.stave.server.access.Grant.Right;
import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NumericValues;
import java.util.stream.Collectors;

/** Connection commands: authentication, protocol negotiation and client settings. */
final class ConnectionCommands {

    /** The Redis version whose commands are implemented. */
    static final String VERSION = "7.2.4";

    /** The role that clients treat as writable. */
    static final String ROLE = "master";

    private static final long MAX_WAIT_MILLIS = 60_000;

    /** Bounded because names are kept for the life of the connection. */
    private static final int MAX_NAME_LENGTH = 256;

    private static final String DEFAULT_USER = "default";

    private ConnectionCommands() {}

    static void addTo(RedisCommandTable verbs) {
        verbs.add("PING", -1, Group.CONNECTION, KeySpec.NONE, ConnectionCommands::ping);
        verbs.add("ECHO", 2, Group.CONNECTION, KeySpec.NONE, (client, words) -> {
            byte[] text = words.bytes(1);
            client.reply((nothing, out) -> out.bulk(text));
        });
        verbs.add(
                "TIME",
                1,
                Group.CONNECTION,
                KeySpec.NONE,
                (client, words) -> client.reply((nothing, out) -> {
                    long millis = client.now();
                    out.array(2);
                    out.bulk(Long.toString(millis / 1_000));
                    out.bulk(Long.toString(millis % 1_000 * 1_000));
                }));
        verbs.add("SELECT", 2, Group.CONNECTION, KeySpec.NONE, (client, words) -> {
            client.namespace(namespace(words, 1));
            client.reply((nothing, out) -> out.ok());
        });
        verbs.add(
                "ASKING",
                1,
                Group.CONNECTION,
                KeySpec.NONE,
                (client, words) -> client.reply((nothing, out) -> out.ok()));
        readAt(verbs, "READONLY", Consistency.ONE);
        readAt(verbs, "READWRITE", Consistency.QUORUM);
        verbs.add("WAIT", 3, Group.CONNECTION, KeySpec.NONE, ConnectionCommands::await);
        verbs.add(
                "CLIENT",
                -2,
                Group.SERVER,
                KeySpec.NONE,
                SubcommandHelp.withHelp("CLIENT", ConnectionCommands::client));
        verbs.add("AUTH", -2, Group.NO_AUTH, KeySpec.NONE, ConnectionCommands::login);
        verbs.add("HELLO", -1, Group.NO_AUTH, KeySpec.NONE, ConnectionCommands::hello);
        verbs.add("QUIT", -1, Group.NO_AUTH, KeySpec.NONE, (client, words) -> {
            client.connection().replies().reply((nothing, out) -> out.ok());
            client.connection().end();
        });
        verbs.add("RESET", 1, Group.NO_AUTH, KeySpec.NONE, (client, words) -> {
            if (!client.deferUntilIdle()) {
                client.reset();
                client.reply((nothing, out) -> out.simple("RESET"));
            }
        });
    }

    /**
     * {@code WAIT}: replies with the number of replicas that have this connection's writes, not counting the primary
     * copy.
     */
    private static void await(RedisSession client, CommandArgs words) {
        long wanted = words.number(1);
        long millis = words.number(2, "ERR timeout is not an integer or out of range");
        if (millis < 0) {
            throw new ReplyException("ERR timeout is negative");
        }
        KeyValueService service = client.service();
        if (client.queue() != null) {
            client.reply((nothing, out) -> out.number(service.replicas(Consistency.QUORUM) - 1));
        } else if (!client.deferUntilIdle()) {
            client.await(
                    service.replicas(
                            (int) Math.min(wanted, Integer.MAX_VALUE - 1) + 1,
                            millis == 0 ? MAX_WAIT_MILLIS : Math.min(millis, MAX_WAIT_MILLIS)),
                    (count, out) -> out.number(count - 1));
        }
    }

    private static void readAt(RedisCommandTable verbs, String name, Consistency consistency) {
        verbs.add(name, 1, Group.CONNECTION, KeySpec.NONE, (client, words) -> {
            // The new level must not apply to earlier reads.
            if (!client.deferUntilIdle()) {
                client.consistency(consistency);
                client.reply((nothing, out) -> out.ok());
            }
        });
    }

    private static void ping(RedisSession client, CommandArgs words) {
        if (client.isSubscribed() && !client.isResp3() && words.count() <= 2) {
            // A subscribed RESP2 client expects the reply in the shape of a message.
            byte[] text = words.count() == 1 ? new byte[0] : words.bytes(1);
            client.reply((nothing, out) -> {
                out.array(2);
                out.bulk("pong");
                out.bulk(text);
            });
        } else if (words.count() == 1) {
            client.reply((nothing, out) -> out.simple("PONG"));
        } else if (words.count() == 2) {
            byte[] text = words.bytes(1);
            client.reply((nothing, out) -> out.bulk(text));
        } else {
            throw RedisSession.wrongArity("ping");
        }
    }

    /** Parses a namespace name or a Redis database number. */
    static Namespace namespace(CommandArgs words, int index) {
        Long number = NumericValues.parseLong(words.bytes(index));
        if (number != null && number < 0) {
            throw new ReplyException("ERR DB index is out of range");
        }
        return Namespace.of(words.text(index));
    }

    private static void login(RedisSession client, CommandArgs words) {
        if (words.count() > 3) {
            throw new ReplyException(ReplyException.SYNTAX);
        }
        if (words.count() == 2 && !client.login().isRequired()) {
            throw new ReplyException("ERR AUTH <password> called without any password configured for the default "
                    + "user. Are you sure your configuration is correct?");
        }
        if (words.count() == 2) {
            client.login(DEFAULT_USER, words.text(1));
        } else {
            client.login(words.text(1), words.text(2));
        }
        client.connection().replies().reply((nothing, out) -> out.ok());
    }

    private static void hello(RedisSession client, CommandArgs words) {
        if (client.deferUntilIdle()) {
            return;
        }
        boolean resp3 = client.isResp3();
        if (words.count() > 1) {
            long version = words.number(1, "ERR Protocol version is not an integer or out of range");
            if (version != 2 && version != 3) {
                throw new ReplyException("NOPROTO unsupported protocol version");
            }
            resp3 = version == 3;
        }
        String name = null;
        int login = 0;
        for (int i = 2; i < words.count(); i++) {
            if (words.is(i, "AUTH") && i + 2 < words.count()) {
                login = i;
                i += 2;
            } else if (words.is(i, "SETNAME") && i + 1 < words.count()) {
                i++;
                name = clientAttribute(words, i, "Client names");
            } else {
                throw new ReplyException("ERR Syntax error in HELLO option '" + words.text(i) + "'");
            }
        }
        if (login > 0) {
            client.login(words.text(login + 1), words.text(login + 2));
        }
        if (!client.login().isAuthenticated()) {
            throw new ReplyException("NOAUTH HELLO must be called with the client already authenticated, otherwise "
                    + "the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select "
                    + "the RESP protocol version at the same time");
        }
        if (name != null) {
            client.info().name = name;
        }
        client.setResp3(resp3);
        client.connection().replies().reply((nothing, out) -> {
            out.map(7);
            out.bulk("server");
            out.bulk("redis");
            out.bulk("version");
            out.bulk(VERSION);
            out.bulk("proto");
            out.number(client.isResp3() ? 3 : 2);
            out.bulk("id");
            out.number(client.id());
            out.bulk("mode");
            out.bulk(mode(client));
            out.bulk("role");
            out.bulk(ROLE);
            out.bulk("modules");
            out.array(0);
        });
    }

    /** Validates a value for {@code CLIENT LIST}, whose fields are separated by spaces. */
    private static String clientAttribute(CommandArgs words, int index, String what) {
        if (words.length(index) > MAX_NAME_LENGTH) {
            throw new ReplyException("ERR " + what + " cannot be longer than " + MAX_NAME_LENGTH + " characters.");
        }
        String word = words.text(index);
        if (!word.chars().allMatch(character -> character > ' ' && character < 0x7F)) {
            throw new ReplyException("ERR " + what + " cannot contain spaces, newlines or special characters.");
        }
        return word;
    }

    private static void client(RedisSession client, CommandArgs words) {
        Reply<Void> replyWriter = (nothing, out) -> out.ok();
        int count = words.count();
        if (words.is(1, "ID") && count == 2) {
            replyWriter = (nothing, out) -> out.number(client.id());
        } else if (words.is(1, "SETNAME") && count == 3) {
            client.info().name = clientAttribute(words, 2, "Client names");
        } else if (words.is(1, "GETNAME") && count == 2) {
            replyWriter = (nothing, out) -> {
                if (client.info().name.isEmpty()) {
                    out.nil();
                } else {
                    out.bulk(client.info().name);
                }
            };
        } else if (words.is(1, "SETINFO") && count == 4) {
            setInfo(client, words);
        } else if (words.is(1, "INFO") && count == 2) {
            replyWriter = (nothing, out) -> out.text(client.describe() + "\n");
        } else if (words.is(1, "LIST")) {
            client.check(Right.ADMIN, null);
            replyWriter = (nothing, out) -> out.text(client.clients().all().values().stream()
                    .map(other -> other.describe() + "\n")
                    .collect(Collectors.joining()));
        } else if (words.is(1, "REPLY") && count == 3) {
            reply(client, words);
        } else if ((!words.is(1, "NO-EVICT") && !words.is(1, "NO-TOUCH")) || count != 3) {
            throw RedisCommandTable.unknownSubcommand(words);
        }
        client.reply(replyWriter);
    }

    private static void setInfo(RedisSession client, CommandArgs words) {
        if (words.is(2, "LIB-NAME")) {
            client.info().library = clientAttribute(words, 3, "lib-name");
        } else if (words.is(2, "LIB-VER")) {
            client.info().libraryVersion = clientAttribute(words, 3, "lib-ver");
        } else {
            throw new ReplyException("ERR Unrecognized option '" + words.text(2) + "'");
        }
    }

    private static void reply(RedisSession client, CommandArgs words) {
        if (words.is(2, "ON")) {
            client.silence(false);
        } else if (words.is(2, "OFF")) {
            client.silence(true);
        } else if (words.is(2, "SKIP")) {
            client.skipNext();
        } else {
            throw new ReplyException(ReplyException.SYNTAX);
        }
    }

    /** Returns the server mode. In cluster mode, clients query {@code CLUSTER} for the slot map. */
    static String mode(RedisSession client) {
        return client.service().isSharded() ? "cluster" : "standalone";
    }
}
