package io.stave.server.redis.commands;

import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.TransactionQueue;
import io.stave.server.redis.channels.PubSubBroker;
import io.stave.server.redis.channels.Subscriber;
import io.stave.server.redis.channels.SubscriberQuery;
import io.stave.server.redis.channels.SubscriptionKind;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.redis.resp.RespParser;
import io.stave.server.service.PubSubMessage;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The pub/sub commands. */
final class ChannelCommands {

    private static final byte[] EMPTY = {};
    private static final byte[] MATCH_ALL = {'*'};

    /** The same limit as for keys. Every name is matched against all patterns. */
    private static final int MAX_NAME_LENGTH = 65_000;

    private static final int MAX_PATTERN_LENGTH = 1 << 10;

    private ChannelCommands() {}

    static void addTo(RedisCommandTable verbs, PubSubBroker channels) {
        for (SubscriptionKind kind : SubscriptionKind.values()) {
            KeySpec keys = kind == SubscriptionKind.SHARD ? KeySpec.ALL : KeySpec.NONE;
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
        verbs.add(
                "PUBLISH", 3, Group.PUBLISH, KeySpec.NONE, (client, words) -> publish(client, words, false, channels));
        verbs.add("SPUBLISH", 3, Group.PUBLISH, KeySpec.ONE, (client, words) -> publish(client, words, true, channels));
        verbs.add(
                "PUBSUB",
                -2,
                Group.SERVER,
                KeySpec.NONE,
                SubcommandHelp.withHelp("PUBSUB", (client, words) -> describe(client, words, channels)));
    }

    private static byte[] name(CommandArgs words, int index, int longest) {
        if (words.length(index) > longest) {
            throw new ReplyException("ERR channel names are limited to " + MAX_NAME_LENGTH + " bytes, and patterns to "
                    + MAX_PATTERN_LENGTH);
        }
        return words.bytes(index);
    }

    private static List<byte[]> names(CommandArgs words, int from, int longest) {
        List<byte[]> names = new ArrayList<>();
        for (int i = from; i < words.count(); i++) {
            names.add(name(words, i, longest));
        }
        return names;
    }

    private static void subscribe(
            RedisSession client, CommandArgs words, SubscriptionKind kind, PubSubBroker channels) {
        List<byte[]> names = names(words, 1, kind == SubscriptionKind.PATTERN ? MAX_PATTERN_LENGTH : MAX_NAME_LENGTH);
        change(client, (nothing, out) -> {
            Subscriber subscriber = client.connection().replies().subscriber();
            if (!subscriber.hasSpace(kind, names)) {
                out.error(RespParser.NO_MEMORY);
                return;
            }
            for (byte[] name : names) {
                subscriber.subscribe(channels, kind, name);
                confirm(kind.subscribe, name, subscriber.count(kind), out);
            }
        });
    }

    private static void unsubscribe(RedisSession client, CommandArgs words, SubscriptionKind kind) {
        List<byte[]> named = names(words, 1, MAX_NAME_LENGTH);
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

    /**
     * Changes subscriptions once all earlier commands have replied, so that the next command is checked against the new
     * state.
     */
    private static void change(RedisSession client, Reply<@Nullable Void> change) {
        if (client.queue() == null) {
            if (client.deferUntilIdle()) {
                return;
            }
            client.connection()
                    .replies()
                    .silence(false); // confirmations are pushes, which CLIENT REPLY does not suppress
        }
        client.reply(change);
    }

    private static void confirm(String what, byte @Nullable [] name, int count, RespOutput out) {
        out.push(3);
        out.bulk(what);
        if (name == null) {
            out.nil();
        } else {
            out.bulk(name);
        }
        out.number(count);
    }

    /** Publishes a message once the client's earlier writes have taken effect. */
    private static void publish(RedisSession client, CommandArgs words, boolean sharded, PubSubBroker channels) {
        PubSubMessage message = client.message(sharded, name(words, 1, MAX_NAME_LENGTH), words.bytes(2));
        TransactionQueue queue = client.queue();
        if (queue != null) {
            client.reply((nothing, out) -> out.number(channels.count(message)));
            queue.afterCommit(() -> channels.publish(message));
        } else if (!client.deferUntilIdle()) {
            int count = channels.publish(message);
            client.reply((nothing, out) -> out.number(count));
        }
    }

    /** PUBSUB: reports the subscribers on all nodes that would receive this client's messages. */
    @SuppressWarnings("ByteBufferBackingArray") // Names wrap whole arrays.
    private static void describe(RedisSession client, CommandArgs words, PubSubBroker channels) {
        boolean sharded = words.is(1, "SHARDCHANNELS") || words.is(1, "SHARDNUMSUB");
        SubscriptionKind kind = sharded ? SubscriptionKind.SHARD : SubscriptionKind.CHANNEL;
        PubSubMessage scope = client.message(sharded, EMPTY, EMPTY);
        SubscriberQuery census;
        Reply<Map<ByteBuffer, Integer>> reply;
        if ((words.is(1, "CHANNELS") || words.is(1, "SHARDCHANNELS")) && words.count() <= 3) {
            census = new SubscriberQuery(
                    kind, scope, words.count() == 2 ? MATCH_ALL : name(words, 2, MAX_PATTERN_LENGTH), List.of());
            reply = (counts, out) -> {
                out.array(counts.size());
                counts.keySet().forEach(name -> out.bulk(name.array()));
            };
        } else if (words.is(1, "NUMSUB") || words.is(1, "SHARDNUMSUB")) {
            List<byte[]> names = names(words, 2, MAX_NAME_LENGTH);
            census = new SubscriberQuery(kind, scope, null, names);
            reply = (counts, out) -> {
                out.array(2L * names.size());
                for (byte[] name : names) {
                    out.bulk(name);
                    out.number(counts.getOrDefault(ByteBuffer.wrap(name), 0));
                }
            };
        } else if (words.is(1, "NUMPAT") && words.count() == 2) {
            census = new SubscriberQuery(SubscriptionKind.PATTERN, scope, MATCH_ALL, List.of());
            reply = (counts, out) -> out.number(counts.size());
        } else {
            throw RedisCommandTable.unknownSubcommand(words);
        }
        if (!client.deferUntilIdle()) {
            client.await(channels.count(census), reply);
        }
    }
}
