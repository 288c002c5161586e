package io.stave.engine.merge;

import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.read.ReadPath;
import java.nio.ByteBuffer;
import java.util.function.IntToLongFunction;

/**
 * Prefetches the keydir slots of the next records in a scan, so that their cache misses overlap.
 *
 * <p>The records ahead are unverified and may not exist, but their headers only determine which memory is prefetched.
 * Not thread-safe.
 */
final class KeyPrefetcher {

    private final KeyHash hash;
    private final Prefetch prefetch;
    private final Fingerprint fingerprint = new Fingerprint();
    private final long[] highs = new long[ReadPath.PREFETCH_BATCH];
    private long until;

    @SuppressWarnings("UnusedVariable")
    private long prefetched; // keeps the loads from being optimized away

    /** Prefetches the slots of several keys, like {@link ReadPath#prefetch}. */
    interface Prefetch {
        long keys(int count, IntToLongFunction highs);
    }

    KeyPrefetcher(KeyHash hash, Prefetch prefetch) {
        this.hash = hash;
        this.prefetch = prefetch;
    }

    /** Starts the scan of a new segment. */
    void begin() {
        until = 0;
    }

    /** Called when the scan reaches this record. */
    void at(RecordCursor record) {
        if (record.offset() >= until) {
            int end = prefetch(record.buffer(), record.position());
            until = record.offset() + (end - record.position());
        }
    }

    /** Prefetches the keys of the records starting at {@code at}, and returns where those records end. */
    private int prefetch(ByteBuffer buffer, int at) {
        int count = 0;
        int next = at;
        while (count < highs.length && buffer.capacity() - next >= RecordFormat.HEADER_LENGTH) {
            int flags = RecordFormat.flags(buffer, next);
            int keyLength = RecordFormat.keyLength(buffer, next);
            int valueLength = RecordFormat.valueLength(buffer, next);
            long sequence = RecordFormat.sequence(buffer, next);
            int key = RecordFormat.keyOffset(next, flags);
            if (!RecordFormat.isValid(RecordFormat.kind(buffer, next), flags, sequence, keyLength, valueLength)
                    || buffer.capacity() - key < keyLength) {
                break;
            }
            hash.hash(buffer, key, keyLength, fingerprint);
            highs[count++] = fingerprint.high;
            next += RecordFormat.length(keyLength, valueLength, (flags & RecordFormat.EXPIRY) != 0);
        }
        prefetched += prefetch.keys(count, i -> highs[i]);
        return next;
    }
}
