package io.stave.server.redis.commands;

import io.stave.server.redis.Client;
import io.stave.server.redis.TransactionQueue;
import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.Verb.Keys;
import io.stave.server.redis.Verbs;
import io.stave.server.redis.channels.Census;
import io.stave.server.redis.channels.Channels;
import io.stave.server.redis.channels.Kind;
import io.stave.server.redis.channels.Subscriber;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Parser;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.Message;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Commands that send messages, and that have a client hear them. */
final class ChannelCommands {

    private static final byte[] NOTHING = {};
    private static final byte[] EVERYTHING = {'*'};

    /** As long as keys may be: each name is compared with all patterns. */
    private static final int LONGEST_NAME = 65_000;

    private static final int LONGEST_PATTERN = 1 << 10;

    private ChannelCommands() {}

    static void addTo(Verbs verbs, Channels channels) {
        for (Kind kind : Kind.values()) {
            Keys keys = kind == Kind.SHARD ? Keys.ALL : Keys.NONE;
            verbs.add(
                    kind.subscribe.toUpperCase(Locale.ROOT),
                    -2,
                    Group.SUBSCRIBE,
                    keys,
                    (client, words) -> subscribe(client, words, kind, channels));
            verbs.add(
                    kind.unsubscribe.toUpperCase(Locale.ROOT),
                    -1,
                    Group.SUBSCRIBE,
                    keys,
                    (client, words) -> unsubscribe(client, words, kind));
        }
        verbs.add("PUBLISH", 3, Group.PUBLISH, Keys.NONE, (client, words) -> publish(client, words, false, channels));
        verbs.add("SPUBLISH", 3, Group.PUBLISH, Keys.ONE, (client, words) -> publish(client, words, true, channels));
        verbs.add(
                "PUBSUB",
                -2,
                Group.SERVER,
                Keys.NONE,
                Help.beside("PUBSUB", (client, words) -> describe(client, words, channels)));
    }

    private static byte[] name(Words words, int index, int longest) {
        if (words.length(index) > longest) {
            throw new ReplyException(
                    "ERR the name of a channel has at most " + LONGEST_NAME + " bytes, a pattern " + LONGEST_PATTERN);
        }
        return words.bytes(index);
    }

    private static List<byte[]> names(Words words, int from, int longest) {
        List<byte[]> names = new ArrayList<>();
        for (int i = from; i < words.count(); i++) {
            names.add(name(words, i, longest));
        }
        return names;
    }

    private static void subscribe(Client client, Words words, Kind kind, Channels channels) {
        List<byte[]> names = names(words, 1, kind == Kind.PATTERN ? LONGEST_PATTERN : LONGEST_NAME);
        change(client, (nothing, out) -> {
            Subscriber subscriber = client.connection().replies().subscriber();
            if (!subscriber.hasSpace(kind, names)) {
                out.error(Parser.NO_MEMORY);
                return;
            }
            for (byte[] name : names) {
                subscriber.subscribe(channels, kind, name);
                confirm(kind.subscribe, name, subscriber.count(kind), out);
            }
        });
    }

    private static void unsubscribe(Client client, Words words, Kind kind) {
        List<byte[]> named = names(words, 1, LONGEST_NAME);
        change(client, (nothing, out) -> {
            Subscriber subscriber = client.connection().replies().subscriber();
            List<byte[]> names = named.isEmpty() ? subscriber.names(kind) : named;
            for (byte[] name : names) {
                subscriber.unsubscribe(kind, name);
                confirm(kind.unsubscribe, name, subscriber.count(kind), out);
            }
            if (names.isEmpty()) {
                confirm(kind.unsubscribe, null, subscriber.count(kind), out);
            }
        });
    }

    /** Changes to what he listens when all that he has sent before is answered; else what comes next is not refused. */
    private static void change(Client client, Reply<@Nullable Void> change) {
        if (client.queue() == null) {
            if (client.waits()) {
                return;
            }
            client.connection().replies().silence(false); // a message is no reply
        }
        client.reply(change);
    }

    private static void confirm(String what, byte @Nullable [] name, int count, Output out) {
        out.push(3);
        out.bulk(what);
        if (name == null) {
            out.nothing();
        } else {
            out.bulk(name);
        }
        out.number(count);
    }

    /** Sends a message when all that the client has written before has taken effect. */
    private static void publish(Client client, Words words, boolean sharded, Channels channels) {
        Message message = client.message(sharded, name(words, 1, LONGEST_NAME), words.bytes(2));
        TransactionQueue queue = client.queue();
        if (queue != null) {
            client.reply((nothing, out) -> out.number(channels.count(message)));
            queue.afterwards(() -> channels.publish(message));
        } else if (!client.waits()) {
            int count = channels.publish(message);
            client.reply((nothing, out) -> out.number(count));
        }
    }

    /** PUBSUB: reports the subscribers on all nodes that would receive this client's messages. */
    @SuppressWarnings("ByteBufferBackingArray") // Names wrap whole arrays.
    private static void describe(Client client, Words words, Channels channels) {
        boolean sharded = words.is(1, "SHARDCHANNELS") || words.is(1, "SHARDNUMSUB");
        Kind kind = sharded ? Kind.SHARD : Kind.CHANNEL;
        Message scope = client.message(sharded, NOTHING, NOTHING);
        Census census;
        Reply<Map<ByteBuffer, Integer>> reply;
        if ((words.is(1, "CHANNELS") || words.is(1, "SHARDCHANNELS")) && words.count() <= 3) {
            census = new Census(
                    kind, scope, words.count() == 2 ? EVERYTHING : name(words, 2, LONGEST_PATTERN), List.of());
            reply = (counts, out) -> {
                out.array(counts.size());
                counts.keySet().forEach(name -> out.bulk(name.array()));
            };
        } else if (words.is(1, "NUMSUB") || words.is(1, "SHARDNUMSUB")) {
            List<byte[]> names = names(words, 2, LONGEST_NAME);
            census = new Census(kind, scope, null, names);
            reply = (counts, out) -> {
                out.array(2L * names.size());
                for (byte[] name : names) {
                    out.bulk(name);
                    out.number(counts.getOrDefault(ByteBuffer.wrap(name), 0));
                }
            };
        } else if (words.is(1, "NUMPAT") && words.count() == 2) {
            census = new Census(Kind.PATTERN, scope, EVERYTHING, List.of());
            reply = (counts, out) -> out.number(counts.size());
        } else {
            throw Verbs.unknownSubcommand(words);
        }
        if (!client.waits()) {
            client.await(channels.count(census), reply);
        }
    }
}
