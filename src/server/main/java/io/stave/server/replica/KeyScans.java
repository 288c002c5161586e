package io.stave.server.replica;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Range;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.PartialWrites;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Ordered scans over a replica's keys: listing, counting and clearing. */
final class KeyScans {

    /** The size limit of a page's keys and values, chosen so that deleting its keys fits into one log entry. */
    private static final long PAGE_BYTES = 3L << 20;

    private static final int DELETE_BATCH_KEYS = 1_000;

    /** Sorts after all namespaces and before all internal records. */
    private static final byte[] AFTER_ALL_NAMESPACES = {Namespace.MAX_LENGTH + 1};

    private KeyScans() {}

    static Page page(
            Stave store,
            Slots slots,
            Namespace namespace,
            byte[] prefix,
            byte @Nullable [] after,
            int limit,
            boolean values) {
        Range range = store.prefix(NamespacedKey.of(namespace, prefix).stored());
        if (after != null) {
            range = range.after(NamespacedKey.of(namespace, after).stored());
        }
        int prefixLength = namespace.prefix().length;
        List<Item> items = new ArrayList<>();
        long bytes = 0;
        try (Range.Cursor<byte[]> keys = range.keys()) {
            while (keys.hasNext()) {
                if (items.size() == limit || bytes > PAGE_BYTES) {
                    return new Page(items, items.get(items.size() - 1).key());
                }
                NamespacedKey key = NamespacedKey.ofStored(keys.next(), prefixLength);
                if (!slots.has(key)) {
                    continue;
                }
                Value value = values ? ApplyBatch.read(store, key) : null;
                if (!values || value != null) {
                    items.add(new Item(key.bytes(), value));
                    bytes += key.stored().length + (value == null ? 0 : value.bytes().length);
                }
            }
        }
        return new Page(items, null);
    }

    /** Counts the keys of a range that are in these slots; returns -1 if the range has more than {@code limit} keys. */
    static long count(Range range, Slots slots, long limit) {
        long count = 0;
        try (Range.Cursor<byte[]> keys = range.keys()) {
            for (long seen = 0; keys.hasNext(); seen++) {
                if (seen == limit) {
                    return -1;
                }
                count += slots.has(NamespacedKey.ofStored(keys.next())) ? 1 : 0;
            }
        }
        return count;
    }

    /**
     * Counts a namespace by subtracting all other keys from the store's total, which may include keys that have just
     * expired. Returns -1 if there are more than {@code limit} before or after it, or if the total includes dropped
     * keys.
     */
    static long countBySubtraction(Stave store, Namespace namespace, long limit) {
        byte[] end = namespace.prefix().clone();
        end[end.length - 1]++;
        long before = count(store.range(null, namespace.prefix()), Slots.ALL, limit);
        long after = before < 0 ? -1 : count(store.range(end, null), Slots.ALL, limit);
        // INFO must not wait for the keydir. An exact count has already done so.
        Stats stats = store.peekStats();
        return after < 0 || stats.unfinishedDrops() > 0 ? -1 : stats.keys() - before - after;
    }

    /** Deletes all user keys outside these slots, bypassing the log. */
    static void deleteOutside(Stave store, Slots slots, Runnable pause) {
        Batch deletes = new Batch();
        try (Range.Cursor<byte[]> keys =
                store.range(new byte[] {0}, AFTER_ALL_NAMESPACES).keys()) {
            while (keys.hasNext()) {
                byte[] stored = keys.next();
                if (!slots.has(NamespacedKey.ofStored(stored))) {
                    deletes.delete(stored);
                }
                if (deletes.count() == DELETE_BATCH_KEYS || deletes.bytes() > PAGE_BYTES || !keys.hasNext()) {
                    BatchResult unused = store.apply(deletes);
                    deletes = new Batch();
                    pause.run();
                }
            }
        }
    }

    /** Deletes all keys of a namespace in batches, blocking until done, and returns their number. */
    static long clear(Stave store, Slots slots, Namespace namespace, TransactionLog log) {
        long cleared = 0;
        byte[] after = null;
        try {
            do {
                Page page = page(store, slots, namespace, new byte[0], after, DELETE_BATCH_KEYS, false);
                List<Command> deletes = new ArrayList<>();
                page.items().forEach(item -> deletes.add(new Command.Delete(NamespacedKey.of(namespace, item.key()))));
                if (!deletes.isEmpty()) {
                    Outcome outcome =
                            log.append(ServiceTransaction.clearing(deletes)).join();
                    cleared += outcome.results().stream().filter(Result::done).count();
                }
                after = page.next();
            } while (after != null);
        } catch (RuntimeException | OutOfMemoryError e) {
            ServiceException failure = ServiceException.refusal(ServiceException.cause(e));
            throw cleared > 0 && failure.invitesRetry() ? PartialWrites.unknown(failure) : failure;
        }
        return cleared;
    }

    /** Takes one seek per namespace, regardless of its size. */
    static List<Namespace> namespaces(Stave store, Slots slots) {
        List<Namespace> found = new ArrayList<>();
        byte[] from = {0};
        while (true) {
            byte[] first;
            try (Range.Cursor<byte[]> keys =
                    store.range(from, AFTER_ALL_NAMESPACES).keys()) {
                do {
                    if (!keys.hasNext()) {
                        return found;
                    }
                    first = keys.next();
                } while (!slots.has(NamespacedKey.ofStored(first)));
            }
            Namespace namespace = first[0] == 0
                    ? Namespace.DEFAULT
                    : Namespace.of(new String(first, 1, first[0], StandardCharsets.US_ASCII));
            found.add(namespace);
            from = namespace.prefix().clone();
            from[from.length - 1]++;
        }
    }
}
