package io.stave.engine.segments;

import io.stave.SegmentStats;
import io.stave.StoreIOException;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.segment.CompressedRecords;
import io.stave.engine.format.segment.SegmentCompression;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentSource;
import io.stave.engine.io.MappedFile;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The in-memory state of a segment: its read mapping, lifecycle state and statistics.
 *
 * <p>One instance represents the segment from creation to retirement. An active segment is remapped as it grows. A
 * location is published only after a mapping that covers it has been installed, so a reader can always read a location
 * that it has found.
 *
 * <p>The id and name are immutable. The mapping, state and sequence range are volatile and have one writer at a time:
 * the write leader, later the sealer, and finally a holder of the merge lock. The byte counters are atomic, since both
 * the leader and merges update them.
 */
public final class Segment implements SegmentSource {

    public enum State {
        /** Being appended to, or waiting to be sealed. Only sync markers record how much of it is synced. */
        ACTIVE,
        /** Synced, immutable, and listed in the MANIFEST with its length and digest. */
        SEALED,
        /** Removed without ever holding a record. */
        DROPPED
    }

    /** The earliest expiry of a segment in which nothing expires. */
    public static final long NO_EXPIRY = Long.MAX_VALUE;

    private static final AtomicLong SERIALS = new AtomicLong();

    private final long id;
    private final long serial = SERIALS.incrementAndGet();
    private final String name;
    private final StoreId storeId;
    private final SegmentHint hint;
    private final SequenceIndex sequences = new SequenceIndex();

    private volatile Mapping mapping;
    private volatile State state = State.ACTIVE;
    private volatile long length;
    private volatile long digest;
    private volatile int stamp;
    private volatile long minSequence;
    private volatile long maxSequence;
    private volatile boolean damaged;
    private volatile boolean tombstonesEvaluated;
    private volatile SegmentCompression compression = SegmentCompression.NONE;
    private volatile @Nullable Dictionary dictionary;

    private final AtomicLong tombstoneDebt = new AtomicLong();
    private final AtomicLong liveBytes = new AtomicLong();
    private final AtomicLong tombstoneBytes = new AtomicLong();

    private final AtomicLong expiredBytes = new AtomicLong();
    private final AtomicLong earliestExpiry = new AtomicLong(NO_EXPIRY);
    private final AtomicLong minExpiry = new AtomicLong(NO_EXPIRY);
    private volatile long maxExpiry = Long.MIN_VALUE;
    private volatile long newestExpired = -1;
    private volatile boolean fullyTracked;
    private volatile long sweepNotBefore = Long.MIN_VALUE;

    private Segment(StoreDirectory directory, StoreId storeId, long id, Mapping mapping) {
        this.storeId = storeId;
        this.id = id;
        this.name = SegmentNames.segment(id);
        this.mapping = mapping;
        this.hint = new SegmentHint(directory, this);
    }

    /** Returns an empty active segment. */
    static Segment active(StoreDirectory directory, SegmentHeader header, Mapping mapping) {
        Segment segment = new Segment(directory, header.storeId(), header.segmentId(), mapping);
        segment.stamp = Stamp.confirmed(header.nonce());
        segment.length = SegmentHeader.LENGTH;
        segment.fullyTracked = true;
        segment.begin(header.baseSequence());
        return segment;
    }

    /** Tightens the lower sequence bound when the log rolls over to this segment. */
    void begin(long firstSequence) {
        minSequence = firstSequence;
        maxSequence = firstSequence - 1;
    }

    /** Returns a sealed segment from its MANIFEST entry. The mapping must cover its length. */
    public static Segment sealed(StoreDirectory directory, ListedSegment listed, Mapping mapping) {
        Segment segment = synced(
                directory,
                listed.storeId(),
                listed.id(),
                mapping,
                listed.length(),
                listed.minSequence(),
                listed.maxSequence());
        segment.damaged = listed.damaged();
        segment.stamp = listed.stamp();
        segment.compression = listed.compression();
        segment.seal(listed.digest());
        return segment;
    }

    /** Maps a sealed segment. */
    public static Segment open(StoreDirectory directory, ListedSegment listed) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(listed.id()))) {
            return sealed(directory, listed, file.map(listed.length()));
        }
    }

    /**
     * Returns a segment that another process is appending to, whose first {@code length} bytes are synced and mapped.
     */
    public static Segment synced(
            StoreDirectory directory,
            StoreId storeId,
            long id,
            Mapping mapping,
            long length,
            long minSequence,
            long maxSequence) {
        Segment segment = new Segment(directory, storeId, id, mapping);
        segment.length = length;
        segment.minSequence = minSequence;
        segment.maxSequence = maxSequence;
        return segment;
    }

    /** The segment id, which is never reused within a store. */
    @Override
    public long id() {
        return id;
    }

    /** Identifies this instance within the process. The id does not: a store that was rolled back uses it again. */
    public long serial() {
        return serial;
    }

    /** The id as stored in the keydir. */
    public int handle() {
        return (int) id;
    }

    /** The file name inside the store directory. */
    public String name() {
        return name;
    }

    /** The id of the store that wrote this segment, which seeds its checksums. */
    @Override
    public StoreId storeId() {
        return storeId;
    }

    public SegmentHint hint() {
        return hint;
    }

    /** The index of an unsealed segment. That of a sealed one is empty. */
    public SequenceIndex sequences() {
        return sequences;
    }

    /** Describes the current content, to verify files against. */
    public ListedSegment listed() {
        // Read the state first: once it is sealed, the other fields are final.
        ListedSegment.State now = state == State.SEALED ? ListedSegment.State.SEALED : ListedSegment.State.ACTIVE;
        return new ListedSegment(
                storeId, id, now, damaged, length, digest, minSequence, maxSequence, compression, stamp);
    }

    public State state() {
        return state;
    }

    /** The used length, including the header. */
    public long length() {
        return length;
    }

    /** Whether it has only its header. */
    public boolean isEmpty() {
        return length == SegmentHeader.LENGTH;
    }

    public SegmentCompression compression() {
        return compression;
    }

    public boolean isCompressed() {
        return compression.isCompressed();
    }

    @Override
    public @Nullable Dictionary dictionary(ReadableFile file) throws IOException {
        Dictionary known = dictionary;
        if (known == null) {
            known = CompressedRecords.readDictionary(file, storeId, id);
            dictionary = known;
        }
        return known;
    }

    /** Like {@link #dictionary(ReadableFile)}, through the mapping. For use inside a reader epoch only. */
    @Nullable
    Dictionary dictionary() {
        Dictionary known = dictionary;
        try {
            return known != null ? known : dictionary(new MappedFile(name, mapping));
        } catch (IOException e) {
            throw new StoreIOException(name + ": the dictionary cannot be read: " + e.getMessage(), e);
        }
    }

    /** The digest of a sealed segment. */
    public long digest() {
        return digest;
    }

    /** See {@link Stamp}. */
    public int stamp() {
        return stamp;
    }

    /** A lower bound on the sequences in this segment. */
    public long minSequence() {
        return minSequence;
    }

    /** An upper bound on the sequences in this segment. */
    public long maxSequence() {
        return maxSequence;
    }

    /** Whether corruption was found in this segment. It is then merged only on its own (I7, I23). */
    public boolean damaged() {
        return damaged;
    }

    /**
     * Whether a merge found that this segment's tombstones are still needed, and no older segment has been merged
     * since.
     */
    public boolean tombstonesEvaluated() {
        return tombstonesEvaluated;
    }

    /**
     * Whether this segment has tombstones worth re-evaluating: the garbage that they may have been shadowing, or an
     * equal amount in other segments, has been reclaimed.
     */
    public boolean tombstonesDue() {
        return tombstoneBytes.get() > 0 && tombstoneDebt.get() <= 0;
    }

    /**
     * Records that the tombstones are still needed, and worth re-evaluating once {@code debt} bytes of older segments
     * have been reclaimed.
     */
    public void markTombstonesEvaluated(long debt) {
        tombstonesEvaluated = true;
        tombstoneDebt.set(debt);
    }

    /**
     * Records that a merge reclaimed {@code bytes} from older segments, which tombstones here may have been shadowing.
     */
    public void olderReclaimed(long bytes) {
        tombstonesEvaluated = false;
        tombstoneDebt.addAndGet(-bytes);
    }

    /** The total size of the records that the keydir points to. */
    public long liveBytes() {
        return liveBytes.get();
    }

    public long tombstoneBytes() {
        return tombstoneBytes.get();
    }

    /** The total size of overwritten and deleted records and of sync markers. */
    public long deadBytes() {
        long records = length - SegmentHeader.LENGTH - compression.dictionaryBytes();
        return Math.max(0, records - liveBytes.get() - tombstoneBytes.get());
    }

    /** Accounts for a record that the keydir now points to. */
    public void addLive(long recordLength) {
        liveBytes.addAndGet(recordLength);
    }

    /** Accounts for a record that the keydir no longer points to. */
    public void removeLive(int recordLength) {
        liveBytes.addAndGet(-recordLength);
    }

    public void addTombstone(long recordLength) {
        tombstoneBytes.addAndGet(recordLength);
    }

    /** The part of the dead bytes that consists of expired records. */
    public long expiredBytes() {
        return expiredBytes.get();
    }

    public void addExpired(long bytes) {
        expiredBytes.addAndGet(bytes);
    }

    /**
     * Registers a record's expiry, in epoch milliseconds. Must be called after the keydir points to the record, so that
     * no sweep misses it. Returns whether it is the first expiry since the segment was created or swept.
     */
    public boolean registerExpiry(long expiry) {
        long finite = Math.min(expiry, NO_EXPIRY - 1);
        if (finite < minExpiry.get()) {
            minExpiry.accumulateAndGet(finite, Math::min);
        }
        return expiry < earliestExpiry.get() && earliestExpiry.getAndAccumulate(expiry, Math::min) == NO_EXPIRY;
    }

    /** Whether any record in this segment has an expiry. */
    public boolean hasExpiries() {
        return minExpiry.get() != NO_EXPIRY;
    }

    /** The earliest expiry of any record, swept or not, or {@link #NO_EXPIRY}. */
    public long minExpiry() {
        return minExpiry.get();
    }

    /** A lower bound on the expiries of live records, in epoch milliseconds, or {@link #NO_EXPIRY}. */
    public long earliestExpiry() {
        return earliestExpiry.get();
    }

    /**
     * When this segment is next worth sweeping, in epoch milliseconds, or {@link #NO_EXPIRY} for never.
     *
     * @param graceMillis how long the first expired record may wait for the last one. Waiting for only some would make
     *     garbage appear in large steps, which throttle writers
     */
    public long sweepDue(long graceMillis) {
        long earliest = earliestExpiry.get();
        long last = maxExpiry;
        boolean close = last > earliest && Long.compareUnsigned(last - earliest, graceMillis) <= 0;
        return Math.max(sweepNotBefore, close ? last : earliest);
    }

    /** Records that a record expires this late. It only schedules sweeps, so a race is harmless. */
    public void noteLateExpiry(long expiry) {
        if (expiry > maxExpiry) {
            maxExpiry = expiry;
        }
    }

    /**
     * Called under the publication lock, before a key of this segment leaves the keydir without a write.
     *
     * @param expiredSequence the sequence of its record if that has expired, or 0 if it was dropped
     */
    public void sweeping(long expiredSequence) {
        if (expiredSequence > newestExpired) {
            newestExpired = expiredSequence;
        }
    }

    /** Whether {@link #sweeping} has been called. */
    public boolean wasSwept() {
        return newestExpired >= 0;
    }

    /** The highest sequence of the records that were swept as expired, or 0. */
    public long newestExpired() {
        return Math.max(0, newestExpired);
    }

    /** Whether this process has appended every record, and published it to a complete keydir. */
    public boolean isFullyTracked() {
        return fullyTracked;
    }

    /** Records that a record is published to a keydir that is still loading. */
    public void publishedDuringLoad() {
        fullyTracked = false;
    }

    /** Starts a sweep, which will see every expiry registered so far. Returns the previous {@link #earliestExpiry}. */
    public long beginSweep() {
        return earliestExpiry.getAndSet(NO_EXPIRY);
    }

    /** Defers the next sweep of this sealed segment until {@code millis}. */
    public void sweepNotBefore(long millis) {
        sweepNotBefore = millis;
    }

    public void markDamaged() {
        damaged = true;
    }

    void markIntact() {
        damaged = false;
    }

    /** Marks an empty segment as removed. */
    public void drop() {
        state = State.DROPPED;
    }

    /** The mapped bytes. For absolute access inside a reader epoch only. */
    ByteBuffer bytes() {
        return mapping.buffer();
    }

    public Mapping mapping() {
        return mapping;
    }

    /** Installs a longer mapping. Returns the old one, which must be released once its readers have left. */
    Mapping remap(Mapping longer) {
        Mapping previous = mapping;
        mapping = longer;
        return previous;
    }

    /** Whether another program has deleted or replaced the file, so that only this process still has its records. */
    public boolean isFileLost() {
        return mapping.isUnlinked();
    }

    /** Called after an append, before its locations are published. */
    void appended(long newLength, long newMaxSequence) {
        sequences.appended(Math.max(maxSequence, newMaxSequence), newLength);
        length = newLength;
        maxSequence = newMaxSequence;
    }

    /**
     * Extends a {@link #synced} segment. Returns the old mapping, which must be released once its readers have left.
     */
    public Mapping markSynced(Mapping longer, long newLength, long newMaxSequence) {
        Mapping previous = remap(longer);
        appended(newLength, newMaxSequence);
        return previous;
    }

    /** Records that the segment has been synced and the MANIFEST lists it as sealed. */
    public void seal(long sealedDigest) {
        digest = sealedDigest;
        hint.markReady();
        state = State.SEALED;
        sequences.discard();
    }

    public SegmentStats stats() {
        return stats(0, 0);
    }

    /** Returns the statistics once another {@code garbage} bytes are dead, of which {@code expired} have expired. */
    public SegmentStats stats(long garbage, long expired) {
        long live = liveBytes();
        long lost = Math.min(garbage, Math.max(0, live));
        long dead = deadBytes() + lost;
        return new SegmentStats(
                id,
                name,
                state == State.SEALED ? SegmentStats.State.SEALED : SegmentStats.State.ACTIVE,
                length(),
                live - lost,
                dead,
                Math.min(expiredBytes() + expired, dead),
                tombstoneBytes(),
                damaged(),
                minSequence(),
                maxSequence());
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return this == other;
    }

    /** This hash gives sets of segments the same order in each run of a simulation. */
    @Override
    public int hashCode() {
        return Long.hashCode(id);
    }

    @Override
    public String toString() {
        return name + " " + state + " " + length + " bytes";
    }
}
