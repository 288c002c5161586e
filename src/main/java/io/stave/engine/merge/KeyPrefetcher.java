package io.stave.engine.merge;

import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.read.ReadPath;
import java.nio.ByteBuffer;
import java.util.function.IntToLongFunction;

/**
 * Reads the keydir slots of the next records of a walk ahead, so that the processor waits for many reads of memory
 * together and not for one after the other.
 *
 * <p>The records ahead are not verified yet, and may not exist. Their headers only choose which memory is read. Not
 * thread-safe.
 */
final class KeyPrefetcher {

    private final KeyHash hash;
    private final Prefetch prefetch;
    private final Fingerprint fingerprint = new Fingerprint();
    private final long[] highs = new long[ReadPath.PREFETCHED_TOGETHER];
    private long until;
    private long prefetched; // so that the reads are not optimized away

    /** Reads the slots of some keys, as {@link ReadPath#prefetch}. */
    interface Prefetch {
        long keys(int count, IntToLongFunction highs);
    }

    KeyPrefetcher(KeyHash hash, Prefetch prefetch) {
        this.hash = hash;
        this.prefetch = prefetch;
    }

    /** Begins a walk over another segment. */
    void begin() {
        until = 0;
    }

    /** Tells that the walk has come to this record. */
    void at(RecordCursor record) {
        if (record.offset() >= until) {
            int end = prefetch(record.buffer(), record.position());
            until = record.offset() + (end - record.position());
        }
    }

    /** Prefetches the keys of the records from {@code at} on; returns where they end. */
    private int prefetch(ByteBuffer buffer, int at) {
        int count = 0;
        int next = at;
        while (count < highs.length && buffer.capacity() - next >= RecordFormat.HEADER_LENGTH) {
            int flags = RecordFormat.flags(buffer, next);
            int keyLength = RecordFormat.keyLength(buffer, next);
            int valueLength = RecordFormat.valueLength(buffer, next);
            long sequence = RecordFormat.sequence(buffer, next);
            int key = RecordFormat.keyOffset(next, flags);
            if (!RecordFormat.legal(RecordFormat.kind(buffer, next), flags, sequence, keyLength, valueLength)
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
