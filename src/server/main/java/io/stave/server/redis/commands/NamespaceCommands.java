package io.stave.server.redis.commands;

import io.stave.server.access.Grant.Right;
import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.ResultSizes;
import io.stave.server.redis.SessionRegistry;
import io.stave.server.redis.SessionRegistry.ScanPosition;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.Glob;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.redis.resp.RespParser;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.PartialWrites;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Commands that operate on a whole namespace. They can be slow, and the client's next command waits for them. */
final class NamespaceCommands {

    private static final byte[] MATCH_ALL = {'*'};
    private static final int DEFAULT_COUNT = 10;
    private static final int PAGE_SIZE = 1_000;

    /** The most keys that one SCAN call examines, whatever COUNT says. */
    private static final int MAX_SCAN_COUNT = 10_000;

    /** The size limit of a KEYS reply. */
    private static final long MAX_KEYS_REPLY_BYTES = HeapBudget.KEYS_REPLY.bytes();

    private static final int OVERHEAD = 32;

    private NamespaceCommands() {}

    static void addTo(RedisCommandTable verbs) {
        verbs.add("KEYS", 2, Group.READ_ALL, KeySpec.NONE, NamespaceCommands::keys);
        verbs.add("SCAN", -2, Group.READ_ALL, KeySpec.NONE, NamespaceCommands::scan);
        verbs.add("RANDOMKEY", 1, Group.READ_ALL, KeySpec.NONE, NamespaceCommands::random);
        verbs.add("DBSIZE", 1, Group.READ_ALL, KeySpec.NONE, (client, words) -> {
            if (!client.deferUntilIdle()) {
                client.await(
                        client.service().count(client.namespace(), client.consistency()),
                        (count, out) -> out.number(count));
            }
        });
        verbs.add("FLUSHDB", -1, Group.WRITE_ALL, KeySpec.NONE, (client, words) -> {
            checkFlush(words);
            if (!client.deferUntilIdle()) {
                client.await(client.service().clear(client.namespace()), (wrote, out) -> out.ok());
            }
        });
        verbs.add("FLUSHALL", -1, Group.SERVER, KeySpec.NONE, (client, words) -> {
            checkFlush(words);
            client.check(Right.ADMIN, null);
            if (!client.deferUntilIdle()) {
                KeyValueService service = client.service();
                client.await(
                        service.namespaces().thenCompose(all -> clear(service, all.iterator())),
                        (nothing, out) -> out.ok());
            }
        });
    }

    private static void checkFlush(CommandArgs words) {
        if (words.count() > 2 || (words.count() == 2 && !words.is(1, "SYNC") && !words.is(1, "ASYNC"))) {
            throw new ReplyException(ReplyException.SYNTAX);
        }
    }

    private static CompletableFuture<@Nullable Void> clear(KeyValueService service, Iterator<Namespace> namespaces) {
        if (!namespaces.hasNext()) {
            return CompletableFuture.completedFuture(null);
        }
        return service.clear(namespaces.next())
                .thenCompose(wrote -> clear(service, namespaces)
                        .exceptionallyCompose(failure ->
                                CompletableFuture.failedFuture(wrote ? PartialWrites.afterWrites(failure) : failure)));
    }

    private static CompletableFuture<Page> list(
            RedisSession client, Namespace namespace, byte[] prefix, byte @Nullable [] after, int limit) {
        return client.service().list(namespace, prefix, after, limit, false, client.consistency());
    }

    private static void keys(RedisSession client, CommandArgs words) {
        byte[] pattern = Glob.check(words.bytes(1));
        if (client.deferUntilIdle()) {
            return;
        }
        MatchedKeys found = new MatchedKeys(client.connection().share());
        client.await(collect(client, client.namespace(), pattern, null, found), (keys, out) -> {
            out.array(keys.size());
            keys.forEach(out::bulk);
        });
    }

    /** Accumulates matching keys, charging them to the connection's memory share. */
    private static final class MatchedKeys {
        private final Share share;
        private final List<byte[]> keys = new ArrayList<>();
        private long bytes;

        MatchedKeys(Share share) {
            this.share = share;
        }

        void add(Page page, byte[] match) {
            Glob pattern = new Glob(match);
            long before = bytes;
            for (Item item : page.items()) {
                if (pattern.matches(item.key())) {
                    keys.add(item.key());
                    bytes += item.key().length + OVERHEAD;
                }
            }
            if (bytes > MAX_KEYS_REPLY_BYTES || !share.tryReserve(bytes - before)) {
                share.release(before);
                throw new ReplyException("ERR too many keys for one reply; use SCAN");
            }
        }

        List<byte[]> all() {
            share.release(bytes); // the reply reserves it again
            return keys;
        }
    }

    private static CompletableFuture<List<byte[]>> collect(
            RedisSession client, Namespace namespace, byte[] pattern, byte @Nullable [] after, MatchedKeys found) {
        return filterOnWorker(client, list(client, namespace, Glob.prefix(pattern), after, PAGE_SIZE), page -> {
                    found.add(page, pattern);
                    return page;
                })
                .thenCompose(page -> page.next() == null
                        ? CompletableFuture.completedFuture(found.all())
                        : collect(client, namespace, pattern, page.next(), found));
    }

    /** Filters a page on a worker thread, since matching can be slow. Reserves memory for the page meanwhile. */
    private static CompletableFuture<Page> filterOnWorker(
            RedisSession client, CompletableFuture<Page> list, UnaryOperator<Page> look) {
        Share share = client.connection().share();
        return list.thenCompose(page -> {
            long bytes = ResultSizes.bytes(page);
            if (!share.tryReserve(bytes)) {
                throw new ReplyException(RespParser.NO_MEMORY);
            }
            return client.offload(() -> look.apply(page)).whenComplete((found, failure) -> share.release(bytes));
        });
    }

    private static void scan(RedisSession client, CommandArgs words) {
        long cursor = cursor(words.text(1));
        byte[] match = MATCH_ALL;
        long count = DEFAULT_COUNT;
        String type = null;
        for (int i = 2; i < words.count(); i += 2) {
            if (i + 1 == words.count()) {
                throw new ReplyException(ReplyException.SYNTAX);
            } else if (words.is(i, "MATCH")) {
                match = words.bytes(i + 1);
            } else if (words.is(i, "COUNT")) {
                count = words.number(i + 1);
            } else if (words.is(i, "TYPE")) {
                type = words.text(i + 1).toLowerCase(Locale.ROOT);
            } else {
                throw new ReplyException(ReplyException.SYNTAX);
            }
        }
        if (count < 1) {
            throw new ReplyException(ReplyException.SYNTAX);
        }
        if (client.deferUntilIdle()) {
            return;
        }
        SessionRegistry clients = client.clients();
        Namespace namespace = client.namespace();
        ScanPosition place = cursor == 0 ? null : clients.position(cursor);
        if (cursor != 0 && (place == null || !place.namespace().equals(namespace))) {
            throw new ReplyException("ERR invalid cursor: the scan has finished or expired; restart from 0");
        }
        if (type != null && !KeyCommands.TYPES.contains(type)) {
            client.reply((nothing, out) -> write(0, List.of(), out));
            return;
        }
        byte[] pattern = Glob.check(match);
        byte[] after = place == null ? null : place.after();
        byte[] prefix = Glob.prefix(pattern);
        if (after != null && !startsWith(after, prefix)) {
            // The pattern has changed since the previous call.
            prefix = new byte[0];
        }
        int limit = (int) Math.min(count, MAX_SCAN_COUNT);
        String wanted = type;
        client.await(
                filterOnWorker(
                        client,
                        // Filtering by type requires the values.
                        client.service().list(namespace, prefix, after, limit, wanted != null, client.consistency()),
                        page -> matching(page, new Glob(pattern), wanted)),
                (page, out) -> {
                    byte[] next = page.next();
                    write(
                            next == null ? 0 : clients.cursor(new ScanPosition(namespace, next, cursor)),
                            page.items(),
                            out);
                });
    }

    private static Page matching(Page page, Glob pattern, @Nullable String type) {
        return new Page(
                page.items().stream()
                        .filter(item -> pattern.matches(item.key()))
                        .filter(item -> type == null || type.equals(KeyCommands.type(item.value())))
                        .toList(),
                page.next());
    }

    private static boolean startsWith(byte[] text, byte[] prefix) {
        return text.length >= prefix.length && Arrays.equals(text, 0, prefix.length, prefix, 0, prefix.length);
    }

    private static void write(long cursor, List<Item> keys, RespOutput out) {
        out.array(2);
        out.bulk(Long.toString(cursor));
        out.array(keys.size());
        keys.forEach(item -> out.bulk(item.key()));
    }

    static long cursor(String text) {
        try {
            return Long.parseUnsignedLong(text);
        } catch (NumberFormatException e) {
            throw new ReplyException("ERR invalid cursor");
        }
    }

    /** Picks a random key from the next page, advancing on each call so that every key can be chosen. */
    private static void random(RedisSession client, CommandArgs words) {
        if (client.deferUntilIdle()) {
            return;
        }
        Namespace namespace = client.namespace();
        byte[] after = client.clients().lastRandom(namespace);
        client.await(
                list(client, namespace, new byte[0], after, PAGE_SIZE)
                        .thenCompose(page -> page.items().isEmpty() && after != null
                                ? list(client, namespace, new byte[0], null, PAGE_SIZE)
                                : CompletableFuture.completedFuture(page)),
                (page, out) -> {
                    client.clients().lastRandom(namespace, page.next());
                    List<Item> items = page.items();
                    if (items.isEmpty()) {
                        out.nil();
                    } else {
                        out.bulk(items.get(ThreadLocalRandom.current().nextInt(items.size()))
                                .key());
                    }
                });
    }
}
