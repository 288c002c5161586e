package io.stave.engine.read;

import io.stave.Options;
import io.stave.Stats;
import io.stave.engine.cache.RecordCache;
import io.stave.engine.common.StoreLog;
import io.stave.engine.io.MappedCopy;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.RecordReader;
import io.stave.engine.segments.Segment;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * A store's use of its {@link RecordCache}, if it has one. The keydir decides which record a read gets, and the cache
 * can only supply the bytes at that location (I24). Only records that came from the disk enter it, so it stays almost
 * empty while a store fits into the page cache.
 *
 * <p>Thread-safe. Reads call it inside the reader epoch, which keeps its memory mapped (I9). Keys are given as the high
 * word of their fingerprint.
 */
public final class CachedRecords {

    private final Options options;
    private final RecordCache.Host host;
    private final ColdReads cold;
    private final LongAdder hits = new LongAdder();
    private final DiskReads diskReads = new DiskReads();

    /** Forks of one store have the same fingerprints, and would replace each other's entries in a shared cache. */
    private final long salt;

    /** Set before the store is returned to the application. */
    private @Nullable RecordCache cache;

    /**
     * The cache while lookups use it: from a read from the disk until a warm-up has loaded the store. Otherwise they
     * would pay for a search that saves nothing.
     */
    private volatile @Nullable RecordCache searched;

    CachedRecords(StoreDirectory directory, Options options, ColdReads cold) {
        this.options = options;
        this.cold = cold;
        this.salt = directory.path().hashCode() * 0x9E37_79B9_7F4A_7C15L;
        this.host = new DirectoryHost(directory, options.cacheBytes());
    }

    /** Starts to use the cache. From now on, a failure of the open must {@link #close} it. */
    public void open() {
        if (options.cacheBytes() > 0) {
            cache = RecordCache.acquire(options.cacheName(), options.cacheBytes());
        }
    }

    private record DirectoryHost(StoreDirectory directory, long limit) implements RecordCache.Host {
        @Override
        public Mapping allocate(long bytes) {
            return directory.allocate(bytes);
        }

        @Override
        public void outOfMemory(long bytes, @Nullable Throwable cause) {
            new StoreLog(directory.path())
                    .warn(
                            "the cache has stopped growing at " + (bytes >> 20) + " of " + (limit >> 20)
                                    + " MiB, because memory is running out. Lower its size, or add memory",
                            cause);
        }
    }

    boolean isOn() {
        return cache != null;
    }

    /** An offset has 31 bits. */
    private static long label(Segment segment, int offset) {
        return (segment.serial() << 31) | offset;
    }

    /**
     * Returns a record for the next call of {@code reader}, or null. One that has been damaged in memory is read from
     * its file again.
     */
    byte @Nullable [] get(long key, Segment segment, int offset, int length, RecordReader reader) {
        RecordCache current = searched;
        // The buffer for a long record is allocated, which a miss should not pay for.
        if (current == null || (RecordHeads.isLong(length) && !contains(key, segment, offset))) {
            return null;
        }
        byte[] record = reader.buffer(length);
        if (!current.get(key ^ salt, label(segment, offset), record, length)
                || !reader.hasValidChecksum(segment, offset, length, record)) {
            return null;
        }
        hits.increment();
        return record;
    }

    /** See {@link RecordCache#prefetch}. */
    long prefetch(long key) {
        RecordCache current = searched;
        return current == null ? 0 : current.prefetch(key ^ salt);
    }

    /** Whether {@link #get} would probably succeed. */
    boolean contains(long key, Segment segment, int offset) {
        RecordCache current = searched;
        return current != null && current.contains(key ^ salt, label(segment, offset));
    }

    /** Counts a read of a record from its file. */
    void countDiskRead(Segment segment, int offset, int length) {
        diskReads.count(segment.id(), offset, length);
        startSearching();
    }

    /** Offers a record that was read from its file, unless it is null. It need not have been verified. */
    void add(long key, Segment segment, int offset, byte @Nullable [] record) {
        if (cache != null && record != null) {
            cache.add(key ^ salt, label(segment, offset), record, host);
        }
    }

    private void startSearching() {
        if (searched == null && cache != null) {
            searched = cache;
        }
    }

    /** Reports that the page cache has the records that were missed. */
    void warmedUp() {
        searched = null;
    }

    /**
     * Offers a record that is read through its mapping, if that may have been a read from the disk too. Returns its
     * bytes in that case.
     */
    byte @Nullable [] addMapped(long key, Segment segment, int offset, int length) {
        Mapping mapping = segment.mapping();
        if (cache == null || length > RecordCache.MAX_RECORD || mapping.reportsResidency()) {
            return null;
        }
        startSearching();
        byte[] record = MappedCopy.tryCopy(mapping, offset, length);
        add(key, segment, offset, record);
        return record;
    }

    /**
     * Follows a record that a merge has copied. The copy has another checksum and may be compressed differently, so it
     * is read, usually from the page cache. The store's close waits for the merge, so this needs no epoch.
     */
    public void moved(long key, Segment copy, int offset, int length) {
        if (cache != null && length <= RecordCache.MAX_RECORD && cache.containsKey(key ^ salt)) {
            byte[] record = cold.fetch(copy.mapping(), offset, length);
            if (record != null) {
                cache.replace(key ^ salt, label(copy, offset), record, host);
            }
        }
    }

    public Stats.Cache stats() {
        long repeated = diskReads.repeated();
        long total = diskReads.total();
        return new Stats.Cache(
                cache == null ? 0 : cache.bytes(),
                cache == null ? 0 : cache.limit(),
                hits.sum(),
                total,
                Math.min(total, repeated));
    }

    /** Called once, after all readers have left. */
    public void close() {
        if (cache != null) {
            cache.release();
        }
    }
}
