package io.stave.server.replica;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Range;
import io.stave.Stave;
import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.Result;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Keys in order, a page at a time. */
final class Listing {

    /** A page ends after so many bytes of keys and values: deletes of its keys fit into one entry of a log. */
    private static final long PAGE_BYTES = 3L << 20;

    private static final long COUNTED = 10_000;
    private static final int CLEARED_TOGETHER = 1_000;

    /** The first prefix of another namespace. */
    private static final byte[] BEHIND_DEFAULT = {1};

    /** What no namespace's keys begin with, but all of the service's own. */
    private static final byte[] BEHIND_ALL = {Namespace.MAX_LENGTH + 1};

    private Listing() {}

    static Page page(
            Stave store,
            Slots slots,
            Namespace namespace,
            byte[] prefix,
            byte @Nullable [] after,
            int limit,
            boolean values) {
        Range range = store.prefix(Key.of(namespace, prefix).stored());
        if (after != null) {
            range = range.after(Key.of(namespace, after).stored());
        }
        int prefixLength = namespace.prefix().length;
        List<Item> items = new ArrayList<>();
        long bytes = 0;
        try (Range.Cursor<byte[]> keys = range.keys()) {
            while (keys.hasNext()) {
                if (items.size() == limit || bytes > PAGE_BYTES) {
                    return new Page(items, items.get(items.size() - 1).key());
                }
                Key key = Key.ofStored(keys.next(), prefixLength);
                if (!slots.has(key)) {
                    continue;
                }
                Value value = values ? Round.read(store, key) : null;
                if (!values || value != null) {
                    items.add(new Item(key.bytes(), value));
                    bytes += key.stored().length + (value == null ? 0 : value.bytes().length);
                }
            }
        }
        return new Page(items, null);
    }

    /**
     * For the default namespace by counting all others, which as a rule hold little. The store's own figure may have
     * keys that have just expired, so a few are counted one by one.
     */
    static long count(Stave store, Namespace namespace) {
        return namespace.equals(Namespace.DEFAULT) && store.stats().keys() > COUNTED
                ? store.stats().keys() - count(store.range(BEHIND_DEFAULT, null))
                : count(store.prefix(namespace.prefix()));
    }

    /** Counts keys where the store has others beside them that do not count. */
    static long countOneByOne(Stave store, Slots slots, Namespace namespace) {
        long count = 0;
        try (Range.Cursor<byte[]> keys = store.prefix(namespace.prefix()).keys()) {
            while (keys.hasNext()) {
                count += slots.has(Key.ofStored(keys.next(), namespace.prefix().length)) ? 1 : 0;
            }
        }
        return count;
    }

    /** Deletes the keys of all namespaces that do not lie in these slots, without a log. */
    static void deleteOthers(Stave store, Slots slots, Runnable pause) {
        Batch deletes = new Batch();
        try (Range.Cursor<byte[]> keys = store.range(new byte[] {0}, BEHIND_ALL).keys()) {
            while (keys.hasNext()) {
                byte[] stored = keys.next();
                if (!slots.has(Key.ofStored(stored))) {
                    deletes.delete(stored);
                }
                if (deletes.count() == CLEARED_TOGETHER || deletes.bytes() > PAGE_BYTES || !keys.hasNext()) {
                    BatchResult unused = store.apply(deletes);
                    deletes = new Batch();
                    pause.run();
                }
            }
        }
    }

    /** Deletes all keys of a namespace, some at a time, and waits for that; returns how many there were. */
    static long clear(Stave store, Slots slots, Namespace namespace, Log log) {
        long cleared = 0;
        byte[] after = null;
        do {
            Page page = page(store, slots, namespace, new byte[0], after, CLEARED_TOGETHER, false);
            List<Command> deletes = new ArrayList<>();
            page.items().forEach(item -> deletes.add(new Command.Delete(Key.of(namespace, item.key()))));
            if (!deletes.isEmpty()) {
                Outcome outcome = log.append(Transaction.clearing(deletes)).join();
                cleared += outcome.results().stream().filter(Result::done).count();
            }
            after = page.next();
        } while (after != null);
        return cleared;
    }

    /** One step for each namespace, however many keys it has. */
    static List<Namespace> namespaces(Stave store, Slots slots) {
        List<Namespace> found = new ArrayList<>();
        byte[] from = {0};
        while (true) {
            byte[] first;
            try (Range.Cursor<byte[]> keys = store.range(from, BEHIND_ALL).keys()) {
                do {
                    if (!keys.hasNext()) {
                        return found;
                    }
                    first = keys.next();
                } while (!slots.has(Key.ofStored(first)));
            }
            Namespace namespace = first[0] == 0
                    ? Namespace.DEFAULT
                    : Namespace.of(new String(first, 1, first[0], StandardCharsets.US_ASCII));
            found.add(namespace);
            from = namespace.prefix().clone();
            from[from.length - 1]++;
        }
    }

    private static long count(Range range) {
        long count = 0;
        try (Range.Cursor<byte[]> keys = range.keys()) {
            while (keys.hasNext()) {
                byte[] unused = keys.next();
                count++;
            }
        }
        return count;
    }
}
