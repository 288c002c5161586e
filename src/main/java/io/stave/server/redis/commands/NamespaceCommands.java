package io.stave.server.redis.commands;

import io.stave.server.redis.Client;
import io.stave.server.redis.Clients;
import io.stave.server.redis.Clients.Place;
import io.stave.server.redis.Results;
import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.Verb.Keys;
import io.stave.server.redis.Verbs;
import io.stave.server.redis.resp.Glob;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Parser;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.util.Grant.Right;
import io.stave.server.util.Memory.Share;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Commands about all keys of a namespace. They take a while, and the next command of the client waits for them. */
final class NamespaceCommands {

    private static final byte[] EVERYTHING = {'*'};
    private static final int USUAL_COUNT = 10;
    private static final int PAGE = 1_000;

    /** More than that one call of SCAN does not look at, whatever is asked for. */
    private static final int MOST_SCANNED = 10_000;

    /** More than that KEYS does not return. */
    private static final long MOST_KEY_BYTES = HeapBudget.KEYS_REPLY.bytes();

    private static final int OVERHEAD = 32;

    private NamespaceCommands() {}

    static void addTo(Verbs verbs) {
        verbs.add("KEYS", 2, Group.READ_ALL, Keys.NONE, NamespaceCommands::keys);
        verbs.add("SCAN", -2, Group.READ_ALL, Keys.NONE, NamespaceCommands::scan);
        verbs.add("RANDOMKEY", 1, Group.READ_ALL, Keys.NONE, NamespaceCommands::random);
        verbs.add("DBSIZE", 1, Group.READ_ALL, Keys.NONE, (client, words) -> {
            if (!client.waits()) {
                client.await(
                        client.service().count(client.namespace(), client.consistency()),
                        (count, out) -> out.number(count));
            }
        });
        verbs.add("FLUSHDB", -1, Group.WRITE_ALL, Keys.NONE, (client, words) -> {
            checkFlush(words);
            if (!client.waits()) {
                client.await(client.service().clear(client.namespace()), (count, out) -> out.ok());
            }
        });
        verbs.add("FLUSHALL", -1, Group.SERVER, Keys.NONE, (client, words) -> {
            checkFlush(words);
            client.check(Right.ADMIN, null);
            if (!client.waits()) {
                KeyValueService service = client.service();
                client.await(
                        service.namespaces().thenCompose(all -> clear(service, all.iterator())),
                        (nothing, out) -> out.ok());
            }
        });
    }

    private static void checkFlush(Words words) {
        if (words.count() > 2 || words.count() == 2 && !words.is(1, "SYNC") && !words.is(1, "ASYNC")) {
            throw new ReplyException(ReplyException.SYNTAX);
        }
    }

    private static CompletableFuture<@Nullable Void> clear(KeyValueService service, Iterator<Namespace> namespaces) {
        if (!namespaces.hasNext()) {
            return CompletableFuture.completedFuture(null);
        }
        return service.clear(namespaces.next()).thenCompose(count -> clear(service, namespaces));
    }

    private static CompletableFuture<Page> list(
            Client client, Namespace namespace, byte[] prefix, byte @Nullable [] after, int limit) {
        return client.service().list(namespace, prefix, after, limit, false, client.consistency());
    }

    private static void keys(Client client, Words words) {
        byte[] pattern = Glob.check(words.bytes(1));
        if (client.waits()) {
            return;
        }
        Found found = new Found(client.connection().share());
        client.await(collect(client, client.namespace(), pattern, null, found), (keys, out) -> {
            out.array(keys.size());
            keys.forEach(out::bulk);
        });
    }

    /** Keys that match; they take memory while others are looked for. */
    private static final class Found {
        private final Share share;
        private final List<byte[]> keys = new ArrayList<>();
        private long bytes;

        Found(Share share) {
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
            if (bytes > MOST_KEY_BYTES || !share.take(bytes - before)) {
                share.give(before);
                throw new ReplyException("ERR too many keys for one reply; use SCAN");
            }
        }

        List<byte[]> all() {
            share.give(bytes); // the reply takes it again
            return keys;
        }
    }

    private static CompletableFuture<List<byte[]>> collect(
            Client client, Namespace namespace, byte[] pattern, byte @Nullable [] after, Found found) {
        return aside(client, list(client, namespace, Glob.prefix(pattern), after, PAGE), page -> {
                    found.add(page, pattern);
                    return page;
                })
                .thenCompose(page -> page.next() == null
                        ? CompletableFuture.completedFuture(found.all())
                        : collect(client, namespace, pattern, page.next(), found));
    }

    /** Has another thread look through a page, for that can take a while. It takes memory until then. */
    private static CompletableFuture<Page> aside(
            Client client, CompletableFuture<Page> list, UnaryOperator<Page> look) {
        Share share = client.connection().share();
        return list.thenCompose(page -> {
            long bytes = Results.bytes(page);
            if (!share.take(bytes)) {
                throw new ReplyException(Parser.NO_MEMORY);
            }
            return client.work(() -> look.apply(page)).whenComplete((found, failure) -> share.give(bytes));
        });
    }

    private static void scan(Client client, Words words) {
        long cursor = cursor(words.text(1));
        byte[] match = EVERYTHING;
        long count = USUAL_COUNT;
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
        if (client.waits()) {
            return;
        }
        Clients clients = client.clients();
        Namespace namespace = client.namespace();
        Place place = cursor == 0 ? null : clients.place(cursor);
        if (cursor != 0 && (place == null || !place.namespace().equals(namespace))) {
            throw new ReplyException("ERR invalid cursor: this scan is over or too old; begin again at 0");
        }
        if (type != null && !KeyCommands.TYPES.contains(type)) {
            client.reply((nothing, out) -> write(0, List.of(), out));
            return;
        }
        byte[] pattern = Glob.check(match);
        byte[] after = place == null ? null : place.after();
        byte[] prefix = Glob.prefix(pattern);
        if (after != null && !startsWith(after, prefix)) {
            // The pattern is another one than at the last call.
            prefix = new byte[0];
        }
        int limit = (int) Math.min(count, MOST_SCANNED);
        String wanted = type;
        client.await(
                aside(
                        client,
                        // Only the values tell of which type they are.
                        client.service().list(namespace, prefix, after, limit, wanted != null, client.consistency()),
                        page -> matching(page, new Glob(pattern), wanted)),
                (page, out) -> {
                    byte[] next = page.next();
                    write(next == null ? 0 : clients.cursor(new Place(namespace, next, cursor)), page.items(), out);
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

    private static void write(long cursor, List<Item> keys, Output out) {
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

    /** Takes one of the next keys, and goes on behind them the next time, so that each has its turn. */
    private static void random(Client client, Words words) {
        if (client.waits()) {
            return;
        }
        Namespace namespace = client.namespace();
        byte[] after = client.clients().lastRandom(namespace);
        client.await(
                list(client, namespace, new byte[0], after, PAGE)
                        .thenCompose(page -> page.items().isEmpty() && after != null
                                ? list(client, namespace, new byte[0], null, PAGE)
                                : CompletableFuture.completedFuture(page)),
                (page, out) -> {
                    client.clients().lastRandom(namespace, page.next());
                    List<Item> items = page.items();
                    if (items.isEmpty()) {
                        out.nothing();
                    } else {
                        out.bulk(items.get(ThreadLocalRandom.current().nextInt(items.size()))
                                .key());
                    }
                });
    }
}
