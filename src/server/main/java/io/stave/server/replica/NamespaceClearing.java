package io.stave.server.replica;

import io.stave.Range;
import io.stave.Stave;
import io.stave.server.service.ClearCommand;
import io.stave.server.service.HandOff;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Applies a {@link ClearCommand} to a replica. A few keys are deleted like those of any transaction. More are removed
 * with one drop, whose time does not depend on their number.
 *
 * <p>A change feed needs a delete for each key, and cannot split a log entry into several responses. So if the feed has
 * readers, the drop stores the keys in <em>pages</em>, and later entries report one page each.
 *
 * <p>The limits decide what an entry does, so changing one needs a new feature version.
 */
final class NamespaceClearing {

    static final int PAGE_KEYS = 1_000;

    private static final int PAGE_BYTES = 512 << 10;

    /** Limits the memory of the pages, and the time for which listing them holds up the shard. */
    static final long MAX_LISTED_BYTES = 16L << 20;

    private final ApplyBatch batch;
    private final Slots slots;

    NamespaceClearing(ApplyBatch batch) {
        this.batch = batch;
        this.slots = Slots.of(batch.get(Slots.KEY));
    }

    Result apply(ClearCommand command) {
        return command instanceof ClearCommand.Clear clear ? clear(clear) : reportPage();
    }

    /** The store must hold all earlier entries, because it is scanned. */
    private Result clear(ClearCommand.Clear command) {
        if (!slots.equals(command.slots())) {
            throw ReplicaReads.moved();
        }
        Namespace namespace = command.namespace();
        try (Range.Cursor<byte[]> keys = batch.store.prefix(namespace.prefix()).keys()) {
            byte[] first = nextPage(keys);
            byte[] second = nextPage(keys);
            if (second.length == 0) {
                decode(first).forEach(batch::delete);
                return Result.done(null, unreported()); // those of an earlier request, which this may retry
            }
            // New replicas of a child shard are still created from the keys that have moved to it.
            if (!ReplicaReads.children(batch.store).isEmpty()) {
                return Result.notDone(0);
            }
            List<byte[]> pages = batch.isFollowed() ? allPages(first, second, keys) : List.of();
            return pages == null ? Result.notDone(0) : drop(namespace, pages);
        }
    }

    /** Returns null if they exceed the limit. */
    private @Nullable List<byte[]> allPages(byte[] first, byte[] second, Range.Cursor<byte[]> rest) {
        List<byte[]> pages = new ArrayList<>(List.of(first));
        long bytes = first.length;
        for (byte[] page = second; page.length > 0; page = nextPage(rest)) {
            pages.add(page);
            bytes += page.length;
            if (bytes > MAX_LISTED_BYTES) {
                return null;
            }
        }
        return pages;
    }

    /** Skips the keys of other shards, which each replica deletes at its own pace. Empty at the end. */
    private byte[] nextPage(Range.Cursor<byte[]> keys) {
        ByteArrayOutputStream page = new ByteArrayOutputStream();
        for (int count = 0; count < PAGE_KEYS && page.size() < PAGE_BYTES && keys.hasNext(); ) {
            byte[] key = keys.next();
            if (slots.has(NamespacedKey.ofStored(key))) {
                page.write(key.length >>> Byte.SIZE);
                page.write(key.length);
                page.writeBytes(key);
                count++;
            }
        }
        return page.toByteArray();
    }

    private static List<NamespacedKey> decode(byte[] page) {
        List<NamespacedKey> keys = new ArrayList<>();
        for (ByteBuffer in = ByteBuffer.wrap(page); in.hasRemaining(); ) {
            byte[] key = new byte[Short.toUnsignedInt(in.getShort())];
            in.get(key);
            keys.add(NamespacedKey.ofStored(key));
        }
        return keys;
    }

    private Result drop(Namespace namespace, List<byte[]> pages) {
        long count = unreported();
        for (byte[] page : pages) {
            put(page(count++), page);
        }
        if (!pages.isEmpty()) {
            setUnreported(count);
        }
        put(ClearCommand.lastDrop(namespace), new byte[0]);
        batch.drop(namespace);
        return Result.done(null, count);
    }

    private Result reportPage() {
        long last = unreported() - 1;
        if (last < 0) {
            return Result.done(null, 0);
        }
        Value page = batch.get(page(last));
        for (NamespacedKey key : decode(page == null ? new byte[0] : page.bytes())) {
            if (!batch.has(key)) { // Otherwise the feed has a later put.
                var unused = batch.noteWrite(key, batch.now());
            }
        }
        var unused = batch.delete(page(last));
        setUnreported(last);
        return Result.done(null, last);
    }

    private static NamespacedKey page(long number) {
        return NamespacedKey.clusterRecord("unreported/" + number);
    }

    private long unreported() {
        return Value.number(batch.get(ClearCommand.UNREPORTED));
    }

    /**
     * The earliest log version by which the feed can have all dropped keys; 0 if it has them. Each page takes an entry,
     * and other writes may come in between.
     *
     * @param applied a version that the store has reached
     */
    static long reportedBy(Stave store, long applied) {
        Value pages = ApplyBatch.read(store, ClearCommand.UNREPORTED);
        return pages == null ? 0 : Math.max(applied, pages.version()) + Value.number(pages);
    }

    private void setUnreported(long pages) {
        if (pages == 0) {
            var unused = batch.delete(ClearCommand.UNREPORTED);
        } else {
            put(
                    ClearCommand.UNREPORTED,
                    ByteBuffer.allocate(Long.BYTES).putLong(pages).array());
        }
    }

    /** These records live as long as those of single deletes. */
    private void put(NamespacedKey key, byte[] bytes) {
        var unused =
                batch.put(key, Value.of(bytes, null, batch.now(), batch.now() + HandOff.DELETE_RETENTION_MILLIS, 0));
    }
}
