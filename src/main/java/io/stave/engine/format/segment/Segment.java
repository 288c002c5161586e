package io.stave.engine.format.segment;

import io.stave.SegmentStats;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreId;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A segment of the store for readers: its mapping, state and figures.
 *
 * <p>There is one object for a segment, from its creation until it is retired. While the segment is active, longer
 * mappings replace the first one. A location is published only after a mapping that covers it was set, so a reader that
 * has found a location can read the record.
 *
 * <p>Id and name never change. Mapping, state and range are volatile and written by one thread at a time, the leader of
 * the write path and later the sealer. The byte counters are atomic, and written by the leader and by merges.
 */
public final class Segment {

    /** The state of a segment. */
    public enum State {
        /** Appended to, or waiting to be sealed: only sync markers tell how much of it is synced. */
        ACTIVE,
        /** Forced, and listed in the MANIFEST with length and digest; it never changes again. */
        SEALED,
        /** Removed without ever having a record. */
        DROPPED
    }

    /** The earliest expiry of a segment in which nothing expires. */
    public static final long NO_EXPIRY = Long.MAX_VALUE;

    private final long id;
    private final String name;
    private final StoreId storeId;

    private volatile Mapping mapping;
    private volatile State state;
    private volatile long length;
    private volatile long digest;
    private volatile long minSequence;
    private volatile long maxSequence;
    private volatile boolean damaged;
    private volatile boolean tombstonesJudged;

    private final AtomicLong tombstoneDebt = new AtomicLong();
    private final AtomicLong liveBytes = new AtomicLong();
    private final AtomicLong tombstoneBytes = new AtomicLong();
    private final AtomicLong hintBytes = new AtomicLong();
    private final AtomicLong expiredBytes = new AtomicLong();
    private final AtomicLong earliestExpiry = new AtomicLong(NO_EXPIRY);
    private volatile boolean holdsExpiries;
    private volatile long sweepNotBefore = Long.MIN_VALUE;

    private Segment(StoreId storeId, long id, Mapping mapping, State state) {
        this.storeId = storeId;
        this.id = id;
        this.name = SegmentNames.segment(id);
        this.mapping = mapping;
        this.state = state;
    }

    /** Returns an active segment without records, whose sequences will be at least {@code baseSequence}. */
    static Segment active(StoreId storeId, long id, Mapping mapping, long baseSequence) {
        Segment segment = new Segment(storeId, id, mapping, State.ACTIVE);
        segment.length = SegmentHeader.LENGTH;
        segment.begin(baseSequence);
        return segment;
    }

    /** The log goes on here with {@code firstSequence}, which is a closer bound than at the creation. */
    void begin(long firstSequence) {
        minSequence = firstSequence;
        maxSequence = firstSequence - 1;
    }

    /**
     * Returns a sealed segment as the MANIFEST describes it, read through {@code mapping}, which covers {@code length}
     * bytes.
     */
    public static Segment sealed(
            StoreId storeId,
            long id,
            Mapping mapping,
            long length,
            long digest,
            long minSequence,
            long maxSequence,
            boolean damaged) {
        Segment segment = new Segment(storeId, id, mapping, State.SEALED);
        segment.length = length;
        segment.digest = digest;
        segment.minSequence = minSequence;
        segment.maxSequence = maxSequence;
        segment.damaged = damaged;
        return segment;
    }

    /**
     * Returns a segment that another process appends to, of which the first {@code length} bytes are synced and mapped.
     */
    public static Segment synced(
            StoreId storeId, long id, Mapping mapping, long length, long minSequence, long maxSequence) {
        Segment segment = new Segment(storeId, id, mapping, State.ACTIVE);
        segment.length = length;
        segment.minSequence = minSequence;
        segment.maxSequence = maxSequence;
        return segment;
    }

    /** The id, never used by another segment of the store. */
    public long id() {
        return id;
    }

    /** The id as the keydir keeps it. */
    public int handle() {
        return (int) id;
    }

    /** The file name inside the store directory. */
    public String name() {
        return name;
    }

    /** The store this segment belongs to; it seeds the checksums. */
    public StoreId storeId() {
        return storeId;
    }

    /**
     * About how many bytes the entries of a hint will take that is still to be written; 0 if there is none to write.
     */
    public long hintBytes() {
        return hintBytes.get();
    }

    /** Adds the hint entries of records that were appended or found. */
    public void addHintBytes(long bytes) {
        hintBytes.addAndGet(bytes);
    }

    /** The hint was written, or will not be. */
    public void hintEnded() {
        hintBytes.set(0);
    }

    /** The state. */
    public State state() {
        return state;
    }

    /** The bytes in use, header included: everything below was appended. */
    public long length() {
        return length;
    }

    /** The digest of a sealed segment. */
    public long digest() {
        return digest;
    }

    /** No record here has a smaller sequence. */
    public long minSequence() {
        return minSequence;
    }

    /** No record here has a larger sequence. */
    public long maxSequence() {
        return maxSequence;
    }

    /** Whether a merge found a record here that does not verify (I7). */
    public boolean damaged() {
        return damaged;
    }

    /** Whether a merge has decided that the tombstones here must stay, and no older segment was merged since. */
    public boolean tombstonesJudged() {
        return tombstonesJudged;
    }

    /**
     * Whether judging the tombstones again can pay: there are some, and the garbage that they may have been kept for
     * has been reclaimed, or as many bytes of other segments.
     */
    public boolean tombstonesDue() {
        return tombstoneBytes.get() > 0 && tombstoneDebt.get() <= 0;
    }

    /**
     * A merge has decided that the tombstones here must stay. Judging them again can pay when {@code debt} bytes of
     * older segments were reclaimed.
     */
    public void judgeTombstones(long debt) {
        tombstonesJudged = true;
        tombstoneDebt.set(debt);
    }

    /** A merge has reclaimed {@code bytes} of older segments, for which tombstones here may have been kept. */
    public void olderReclaimed(long bytes) {
        tombstonesJudged = false;
        tombstoneDebt.addAndGet(-bytes);
    }

    /** The bytes of the records that the keydir points at. */
    public long liveBytes() {
        return liveBytes.get();
    }

    /** The bytes of the tombstones. */
    public long tombstoneBytes() {
        return tombstoneBytes.get();
    }

    /** The bytes of garbage: replaced and deleted records, and sync markers. */
    public long deadBytes() {
        return Math.max(0, length - SegmentHeader.LENGTH - liveBytes.get() - tombstoneBytes.get());
    }

    /** Counts a record that the keydir points at from now on. */
    public void addLive(long recordLength) {
        liveBytes.addAndGet(recordLength);
    }

    /** Counts a record that the keydir no longer points at. */
    public void removeLive(int recordLength) {
        liveBytes.addAndGet(-recordLength);
    }

    /** Counts a tombstone. */
    public void addTombstone(long recordLength) {
        tombstoneBytes.addAndGet(recordLength);
    }

    /** The part of the garbage that are expired records. */
    public long expiredBytes() {
        return expiredBytes.get();
    }

    /** A record has expired, and the keydir no longer points at it. */
    public void expired(int recordLength) {
        removeLive(recordLength);
        expiredBytes.addAndGet(recordLength);
    }

    /**
     * Notes that a record expires, in epoch milliseconds. Called when the keydir already points at it, so that no sweep
     * misses it. Returns whether it is the first since the segment was created or swept.
     */
    public boolean expires(long expiry) {
        if (!holdsExpiries) {
            holdsExpiries = true;
        }
        return expiry < earliestExpiry.get() && earliestExpiry.getAndAccumulate(expiry, Math::min) == NO_EXPIRY;
    }

    /** Whether any record here expires or has expired. */
    public boolean holdsExpiries() {
        return holdsExpiries;
    }

    /** No live record here expires before this, in epoch milliseconds; {@link #NO_EXPIRY} if none does. */
    public long earliestExpiry() {
        return earliestExpiry.get();
    }

    /** When a sweep of this segment pays, in epoch milliseconds; {@link #NO_EXPIRY} if never. */
    public long sweepDue() {
        return Math.max(sweepNotBefore, earliestExpiry.get());
    }

    /** Begins a sweep, which will find all expiries noted before; returns the {@link #earliestExpiry} until then. */
    public long beginSweep() {
        return earliestExpiry.getAndSet(NO_EXPIRY);
    }

    /** The next sweep of this sealed segment does not pay before this. */
    public void sweepNotBefore(long millis) {
        sweepNotBefore = millis;
    }

    /** Marks the segment as damaged. */
    public void markDamaged() {
        damaged = true;
    }

    /** The segment had no records and was removed. */
    public void drop() {
        state = State.DROPPED;
    }

    /** The mapped bytes, for absolute access inside a reader epoch only. */
    ByteBuffer bytes() {
        return mapping.buffer();
    }

    /** The mapping for reads. */
    public Mapping mapping() {
        return mapping;
    }

    /** Replaces the mapping by a longer one; returns the old one, to be released when its readers have left. */
    Mapping remap(Mapping longer) {
        Mapping previous = mapping;
        mapping = longer;
        return previous;
    }

    /** Called after an append, before its locations are published. */
    void appended(long newLength, long newMaxSequence) {
        length = newLength;
        maxSequence = newMaxSequence;
    }

    /**
     * More of a {@link #synced} segment is synced and mapped; returns the old mapping, to be released when its readers
     * have left.
     */
    public Mapping markSynced(Mapping longer, long newLength, long newMaxSequence) {
        Mapping previous = remap(longer);
        appended(newLength, newMaxSequence);
        return previous;
    }

    /** The segment was forced and the MANIFEST lists it as sealed. */
    public void seal(long sealedDigest) {
        digest = sealedDigest;
        hintEnded();
        state = State.SEALED;
    }

    /** The figures for users. */
    public SegmentStats stats() {
        return new SegmentStats(
                id,
                name,
                state == State.SEALED ? SegmentStats.State.SEALED : SegmentStats.State.ACTIVE,
                length(),
                liveBytes(),
                deadBytes(),
                Math.min(expiredBytes(), deadBytes()),
                tombstoneBytes(),
                damaged(),
                minSequence(),
                maxSequence());
    }

    @Override
    public String toString() {
        return name + " " + state + " " + length + " bytes";
    }
}
