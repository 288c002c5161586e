package io.stave.engine.merge;

import io.stave.engine.format.hint.HintBatch;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.ReadPath;
import io.stave.engine.storage.Storage;
import org.jspecify.annotations.Nullable;

/** Looks up the keys of hint entries in the keydir, several at a time so that their cache misses overlap. */
final class KeyLookups {

    /** Receives the results, in the order of the entries. All arguments are valid only during the call. */
    interface Visitor {
        /** {@code current} is where the keydir points for the key of that entry, or null if it lacks the key. */
        void visit(HintBatch entries, int index, KeySlice key, @Nullable Location current);
    }

    private final KeyHash hash;
    private final ReadPath reads;
    private final Visitor visitor;
    private final HintBatch queue = new HintBatch();
    private final Fingerprint fingerprint = new Fingerprint();
    private final KeySlice key = new KeySlice();
    private final Location location = new Location();

    @SuppressWarnings("UnusedVariable")
    private long prefetched; // keeps the loads from being optimized away

    KeyLookups(Storage store, Visitor visitor) {
        this.hash = store.hash;
        this.reads = store.reads;
        this.visitor = visitor;
    }

    /** Hashes an entry's key, which is looked up by the next {@link #flush} at the latest. */
    @SuppressWarnings("ByteBufferBackingArray") // read windows are whole heap buffers
    void add(KeyEntry entry, int segment) {
        hash.hash(entry.buffer().array(), entry.keyPosition(), entry.keyLength(), fingerprint);
        queue.add(entry, fingerprint.high, fingerprint.low, segment);
        if (queue.count() == ReadPath.PREFETCH_BATCH) {
            flush();
        }
    }

    void flush() {
        lookUp(queue);
        queue.clear();
    }

    /** Looks up entries that are already hashed. */
    void lookUp(HintBatch entries) {
        for (int next = 0; next < entries.count(); ) {
            int first = next;
            int end = Math.min(entries.count(), first + ReadPath.PREFETCH_BATCH);
            prefetched += reads.prefetch(end - first, i -> entries.high(first + i));
            for (; next < end; next++) {
                HintCursor entry = entries.entry(next);
                key.at(entry.buffer(), entry.keyPosition(), entry.keyLength());
                boolean found = reads.findPublished(entries.high(next), entries.low(next), key, location);
                visitor.visit(entries, next, key, found ? location : null);
            }
        }
    }
}
