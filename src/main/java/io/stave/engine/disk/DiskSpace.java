package io.stave.engine.disk;

import io.stave.DiskRoom;
import io.stave.DiskRoom.Level;
import io.stave.StoreFullException;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.StoreLog;
import io.stave.engine.disk.DiskShares.Copies;
import io.stave.engine.disk.MergeSpace.Reservation;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Disk space admission control. Keeps headroom for merges and deletes, so that a full store can always be emptied (I8).
 *
 * <pre>
 *   free, and in RESERVE   |----- merge -----|-- deletes --|-- pending hints --|-- margin --|-------- puts --------|
 *   puts may use                                                                            ^ down to here
 *   deletes and hints                        ^ down to here
 *   merges, MANIFESTs      ^ all of it
 * </pre>
 *
 * <ul>
 *   <li><i>A merge</i> must write its output, a hint and a MANIFEST before it can delete an input. It needs room for
 *       one new segment, or for the longest existing one. A batch that will be longer still must leave room for its
 *       copy.
 *   <li><i>Deletes</i> write tombstones, plus hint entries of the same size, and free nothing until the next merge.
 *       Other commits that free space may use the first half of their share, and a long one may borrow from that of
 *       merges.
 *   <li><i>Hints</i> for unsealed segments, and those found missing at open, are written after their records.
 *   <li><i>The margin</i> covers partially filled blocks and the STATS file.
 * </ul>
 *
 * <p>Other processes can use up space that is merely left free, so on a nearly full disk a ballast file
 * ({@link Reserve}) holds the first two shares. It is truncated when its space is needed and regrown after the merge.
 *
 * <p>To avoid a system call per append, one free space reading is reused until half of the spendable space is gone.
 *
 * <p>Write leader only, unless noted otherwise.
 */
public final class DiskSpace {

    /** Puts are throttled and merges take priority when there is room for fewer than this many segments. */
    private static final int LOW_SPACE_SEGMENTS = 2;

    /**
     * The reserve file is created when free space falls below this multiple of its length, and deleted at twice that.
     */
    private static final int TIGHT_FACTOR = 32;

    /**
     * 1/N of a reading is assured to queued writes. The leader spends half before its next one, and a batch may need
     * room for its copy too.
     */
    private static final int ASSURED_SHARE = 8;

    private static final long MAX_LEFT_BY_STREAMS = 1 << 20;

    /** A store above its limit may grow by 1/N for tombstones, in addition to the room for a merge. */
    private static final int OVERDRAFT_SHARES = 8;

    private final StoreDirectory directory;
    private final DiskLimit limit;
    private final LiveSegments segments;
    private final SegmentSizing sizing;
    private final Reserve file;
    private final LongSupplier dropBytes;
    private final Runnable refusal;
    private final EventDispatcher events;
    private final StoreLog logger;
    private final MergeSpace round;
    private final HardLinks links;
    private final SpaceAdvice advice;
    private final Shortage ofPuts = new Shortage();
    private final Shortage ofDeletes = new Shortage();
    private final LongSegments longSegments;

    /** Deletes files that only save time, and returns whether there were any. */
    private volatile BooleanSupplier evictCache = () -> false;

    /** Bytes that may be appended before free space is checked again. */
    private long credit;

    /** The last append that took a reading, and its credit. Other writers leave that much free. */
    private volatile long granted;

    /** Estimated bytes still available to puts. */
    private long left = Long.MAX_VALUE;

    /** The merge share has room for a copy of at least this length. */
    private long coveredCopy;

    private boolean appendUsesReserve;

    /** The threshold below which puts are throttled. */
    private long near;

    // The bytes that the write queue may hold without a new reading. Any thread's reading updates them.
    private volatile long assuredForPuts = Long.MAX_VALUE;
    private volatile long assuredForDeletes = Long.MAX_VALUE;

    /** The most recently reported level. */
    private final AtomicReference<Level> reportedLevel = new AtomicReference<>(Level.AMPLE);

    /** The length of the hint that is being written for a sealed segment. */
    private volatile long hintInFlight;

    /** Whether the store is as close to its limit as a disk with a reserve file is to being full. */
    private volatile boolean nearLimit;

    /** The lowest free space observed, including the blocks reserved for root. */
    private final AtomicLong minFree = new AtomicLong(Long.MAX_VALUE);

    /**
     * Creates an instance without touching the file system.
     *
     * @param dropBytes the space that MANIFESTs need for the unfinished drops
     * @param refusal run when an append is rejected, since a merge may help
     */
    public DiskSpace(
            DiskLimit limit,
            LiveSegments segments,
            SegmentSizing sizing,
            Reserve file,
            LongSupplier dropBytes,
            Runnable refusal,
            EventDispatcher events) {
        this.directory = limit.directory();
        this.limit = limit;
        this.segments = segments;
        this.sizing = sizing;
        this.file = file;
        this.dropBytes = dropBytes;
        this.refusal = refusal;
        this.events = events;
        this.logger = new StoreLog(directory.path());
        this.round = new MergeSpace(limit);
        this.links = new HardLinks(directory, segments::list);
        this.advice = new SpaceAdvice(limit, links);
        this.longSegments = new LongSegments(segments, sizing);
    }

    private DiskShares shares() {
        return shares(Copies.of(segments.list(), longSegments::isReserved));
    }

    /** How much the merge share grows with a segment from which a merge may have to copy {@code bytes}. Thread-safe. */
    public long growthForCopy(long bytes) {
        if (bytes <= sizing.now()) {
            return 0;
        }
        Copies copies = Copies.of(segments.list(), longSegments::isReserved);
        return Math.max(
                0, shares(copies.with(bytes, sizing)).merge() - shares(copies).merge());
    }

    private DiskShares shares(Copies copies) {
        return DiskShares.of(segments, sizing, copies, file.volumeBytes(), round, hintInFlight, shareOfDrops(0));
    }

    /** A merge can do without its hint, so drops need a share of their own only beyond the room for that. */
    private long shareOfDrops(long more) {
        return Math.max(0, dropBytes.getAsLong() + more - sizing.now() / DiskShares.HINT_SHARE);
    }

    /** Returns how much more must stay free once MANIFESTs need another {@code bytes} for drops. */
    public long growthForDrops(long bytes) {
        return bytes == 0 ? 0 : Math.max(0, shareOfDrops(bytes) - shareOfDrops(0));
    }

    private long mergeOverhead() {
        return DiskShares.mergeOverhead(segments, file.volumeBytes()) + shareOfDrops(0);
    }

    /** The space accounting of the running merge round. */
    public MergeSpace round() {
        return round;
    }

    public LongSegments longSegments() {
        return longSegments;
    }

    /** What refused puts have lacked, or if {@code urgent}, the writes that free space. */
    public Shortage shortage(boolean urgent) {
        return urgent ? ofDeletes : ofPuts;
    }

    public HardLinks links() {
        return links;
    }

    /** Whether there are segments whose deletion would not help. Links do not matter to the limit. Thread-safe. */
    public boolean linksHoldSpace() {
        return links.bytes() > 0 && !limit.isBinding();
    }

    /** Returns those segments. Thread-safe. */
    public List<Segment> linkedSegments() {
        return limit.isBinding() ? List.of() : links.find();
    }

    public SpaceAdvice advice() {
        return advice;
    }

    /**
     * Called once by the open. Grants an overdraft to a store that could not otherwise be emptied, which happens only
     * if its limit is new or lower.
     */
    public void reviewLimit() {
        limit.overdraw(0);
        if (limit.left() > limit.used()) {
            return;
        }
        DiskShares shares = shares(Copies.of(segments.list(), longSegments::isLong));
        long free = limit.left() + file.bytes();
        List<Segment> cheapestFirst = segments.list().stream()
                .sorted(Comparator.comparingLong(MergeSpace::maxBytesToCopy))
                .toList();
        for (Segment input : cheapestFirst) {
            if (free >= mergeOverhead() && MergeSpace.maxBytesToCopy(input) <= forCopies(free)) {
                free += input.deadBytes() + input.tombstoneBytes();
            }
        }
        // Under an unchanged limit, merges can return all that deletes have spent.
        if (free < shares.floorForDeletes() + shares.deletes() * 3 / 4) {
            limit.overdraw(shares.floorForPuts() + limit.used() / OVERDRAFT_SHARES);
            longSegments.sawRoom(Long.MAX_VALUE);
        }
    }

    /**
     * Throws if there is no space to append {@code bytes}.
     *
     * @param later the bytes that the append adds to its segment's hint and to MANIFESTs
     * @param copy the bytes that a merge may have to copy in order to reclaim a part of the append
     * @param urgent how many of the bytes may come from the share for deletes
     * @param loan how many of those may come from the share for merges
     */
    public void admit(long bytes, long later, long copy, long urgent, long loan) throws IOException {
        long needed = bytes + later + (copy > coveredCopy ? growthForCopy(copy) : 0);
        left -= Math.min(left, needed);
        if (needed <= credit) {
            credit -= needed;
            return;
        }
        DiskShares shares = shares();
        long all = freeFor(needed, shares);
        long spendable = all - shares.floorForPuts();
        longSegments.sawRoom(forCopies(all));
        coveredCopy = sizing.now();
        near = LOW_SPACE_SEGMENTS * coveredCopy;
        left = Math.max(0, spendable - needed);
        credit = left / 2;
        if (left < near || reportedLevel.get() != Level.AMPLE) {
            report(shares, all);
        }
        if (needed > spendable && !headroom(shares, all).plus(loan).admits(needed, urgent)) {
            Headroom settled = settled().plus(loan);
            if (!settled.admits(needed, urgent)) {
                throw refuse(
                        bytes, needed, urgent >= needed ? settled.forDeletes() : settled.forPuts(), urgent >= needed);
            }
        }
        if (needed > spendable) {
            file.keepFree(bytes); // or a refill could take the space back before it is written
            appendUsesReserve = true;
        }
        granted = bytes + credit;
        makeRoom(bytes, credit);
    }

    /** Ends an append, whether it has succeeded or not. */
    public void appended() {
        if (appendUsesReserve) {
            appendUsesReserve = false;
            file.keepFree(0);
        }
    }

    /**
     * The bytes that writes may spend. They are negative if reserved space is missing.
     *
     * @param deleteShare what deletes can spend once puts are refused
     */
    public record Headroom(long forPuts, long forDeletes, long deleteShare) {

        /** For commits with puts that free space. Deletes keep the rest, in case no merge can run. */
        public long forFreeing() {
            return forDeletes - deleteShare / 2;
        }

        Headroom plus(long loan) {
            return new Headroom(forPuts, forDeletes + loan, deleteShare);
        }

        boolean admits(long needed, long urgent) {
            return needed <= forDeletes && (needed <= urgent || needed - urgent <= forPuts);
        }
    }

    /** Takes a reading, which is exact if {@code needed} bytes may not fit. Thread-safe. */
    public Headroom headroom(long needed, boolean onlyDeletes) throws IOException {
        DiskShares shares = shares();
        long all = freeFor(needed, shares);
        report(shares, all);
        Headroom room = headroom(shares, all);
        return room.admits(needed, onlyDeletes ? needed : 0) ? room : settled();
    }

    private Headroom headroom(DiskShares shares, long all) throws IOException {
        return new Headroom(
                all - shares.floorForPuts(), all + rootReservedBytes() - shares.floorForDeletes(), shares.deletes());
    }

    /** Returns the spendable bytes, after waiting for any file deletion in progress. */
    private Headroom settled() throws IOException {
        round.deleting.lock();
        round.mutex.lock();
        try {
            DiskShares shares = shares();
            return new Headroom(file.all() - shares.floorForPuts(), spendableByDeletes(), shares.deletes());
        } finally {
            round.mutex.unlock();
            round.deleting.unlock();
        }
    }

    /** Deletes leave no room for a copy that is needless or impossible, since only they can free that segment. */
    private long spendableByDeletes() throws IOException {
        long available = available();
        long maxCopy = hasReplacedSegments() ? Long.MAX_VALUE : available + round.lent();
        List<Segment> inputs = segments.list().stream()
                .filter(segment -> !LongSegments.isOneRecord(segment) && segment.liveBytes() <= maxCopy)
                .toList();
        return available
                - shares(Copies.of(inputs, longSegments::wasAlwaysReserved)).floorForDeletes();
    }

    /** Whether the inputs of earlier merges still take space. Thread-safe. */
    public boolean hasReplacedSegments() {
        return segments.all().size() != segments.list().size();
    }

    /** The longest output that fits into {@code available} bytes with its hint and a MANIFEST. */
    private long forCopies(long available) {
        long room = Math.max(0, available - mergeOverhead());
        return room - room / (DiskShares.HINT_SHARE + 1);
    }

    /** Whether the active segment may be extended to {@code length}, which the merge share then has to cover. */
    public boolean mayExtendTo(long length) {
        return left >= length + DiskShares.withHint(length);
    }

    /**
     * Returns the root-reserved space that merges and deletes can use in addition, if the store runs as root. Without
     * it, the store could not be emptied after other processes have exhausted those blocks too. File systems do not
     * report how many of them are free, but whatever was released since the observed minimum certainly is. An overdraft
     * counts as such space.
     */
    private long rootReservedBytes() throws IOException {
        long free = limit.volume().freeBytes();
        long lowest = minFree.accumulateAndGet(free, Math::min);
        long usable = limit.volume().usableBytes();
        long withRoot = Math.min(Math.max(usable, free - lowest), limit.leftWithOverdraft());
        return Math.max(0, withRoot - Math.min(usable, Math.max(0, limit.left())));
    }

    /** Records that an admitted append ran out of space because another process used it. */
    public void refused() {
        credit = 0;
        assuredForPuts = 0;
        assuredForDeletes = 0;
        refusal.run();
    }

    /** Whether there is room for fewer than two more segments. */
    public boolean isLow() {
        return left < near;
    }

    /** The bytes that queued writes may total without a {@link #headroom} reading. Thread-safe. */
    public long assured(boolean onlyDeletes) {
        return onlyDeletes ? assuredForDeletes : assuredForPuts;
    }

    /** By how much two readings may differ because of partially filled blocks. Thread-safe. */
    public long tolerance() {
        return DiskShares.slack(file.volumeBytes());
    }

    /** Throws if there is no space for {@code bytes} of a blob. Thread-safe. */
    public void checkFile(long bytes) throws IOException {
        checkBlob(0, bytes, 0);
    }

    /** Takes a reading after a long file is written, since any other during that time was too high. Thread-safe. */
    public void recount() throws IOException {
        long unused = freeFor(0, shares());
    }

    /**
     * Like {@link #checkFile}, for the next chunk of a value of unknown length. Such a value stops early, or it would
     * fail other puts with all the space that it holds until it is refused.
     */
    public void checkStream(long written, long chunk) throws IOException {
        checkBlob(written, chunk, MAX_LEFT_BY_STREAMS);
    }

    private void checkBlob(long written, long bytes, long maxLeft) throws IOException {
        DiskShares shares = shares();
        long all = freeFor(bytes, shares);
        // Blob references are tiny, so the log may not check free space for a long time.
        report(shares, all);
        long usable = all - shares.floorForPuts() - Math.min(shares.deletes(), maxLeft);
        if (bytes > usable) {
            throw refuse(written + bytes, written + bytes, written + usable, false);
        }
    }

    /** Wakes the merges, and returns the failure of a write of {@code bytes}. Thread-safe. */
    public StoreFullException refuse(long bytes, long needed, long spendable, boolean urgent) {
        shortage(urgent).add(needed - spendable);
        refusal.run();
        String parts = needed == bytes
                ? ""
                : " Its records take " + bytes + " bytes, and indexing and merging them another " + (needed - bytes)
                        + ".";
        String usual = SpaceAdvice.USUAL + (urgent && spendable > 0 ? " A shorter batch may fit." : "");
        String remedy = advice.remedy(usual, urgent && spendable < 0 ? missingReserve() : 0);
        return new StoreFullException(
                directory.path().toString(), needed, Math.max(0, spendable), " The write was undone." + parts + remedy);
    }

    /**
     * Returns the bytes that the reserve lacks, or 0 if that is unknown. Freeing less may not help, since deletes leave
     * room for the longest copy that has become possible. Thread-safe.
     */
    public long missingReserve() {
        try {
            return Math.max(0, shares().reserve() - file.all());
        } catch (IOException e) {
            return 0;
        }
    }

    // ---- The methods below may be called from any thread.

    /** Registers the cache that is evicted before space runs low. {@code evict} must not wait for the write leader. */
    public void cache(BooleanSupplier evict) {
        evictCache = evict;
    }

    /** Whether the cache may grow by {@code bytes} and stay well clear of eviction. */
    public boolean roomForCache(long bytes) {
        return roomForOptionalFile(bytes + 2 * LOW_SPACE_SEGMENTS * sizing.now());
    }

    /** Returns the free space, after evicting the cache if little would be left after {@code bytes}. */
    private long freeFor(long bytes, DiskShares shares) throws IOException {
        long all = file.all();
        boolean scarce = all - shares.floorForPuts() - bytes < LOW_SPACE_SEGMENTS * sizing.now();
        all = scarce && evictCache.getAsBoolean() ? file.all() : all;
        if (all >= shares.floorForPuts()) {
            limit.overdraw(0);
        }
        assuredForPuts = (all - bytes - shares.floorForPuts()) / ASSURED_SHARE;
        assuredForDeletes = (all - bytes - shares.floorForDeletes()) / ASSURED_SHARE;
        return all;
    }

    /** Returns which writes are rejected, or soon will be. */
    public Level pressure() throws IOException {
        return pressure(shares(), file.all(), rootReservedBytes());
    }

    private Level pressure(DiskShares shares, long all, long forRoot) {
        if (all + forRoot - shares.floorForDeletes() < shares.deletes() / 2) {
            return Level.EXHAUSTED;
        }
        return all - shares.floorForPuts() < LOW_SPACE_SEGMENTS * sizing.now() ? Level.LOW : Level.AMPLE;
    }

    /**
     * Returns the free space for the public API. It does not wait for the reserve file to be resized, so it may miss
     * space that is in transit.
     */
    public DiskRoom room() throws IOException {
        DiskShares shares = shares();
        return room(shares, directory.usableBytes() + file.bytes());
    }

    private DiskRoom room(DiskShares shares, long all) throws IOException {
        Level level = pressure(shares, all, rootReservedBytes());
        return new DiskRoom(level, Math.max(0, all - file.bytes()), Math.max(0, all - shares.floorForPuts()));
    }

    /**
     * Reports a level that is worse than the last one. For hysteresis, recovery is reported only at 1.5 times the
     * threshold.
     */
    private void report(DiskShares shares, long all) throws IOException {
        DiskRoom room = room(shares, all);
        Level before = reportedLevel.get();
        boolean shouldReport = room.level() == Level.AMPLE
                ? room.spareBytes() >= LOW_SPACE_SEGMENTS * sizing.now() * 3 / 2
                : room.level().compareTo(before) > 0;
        if (shouldReport && reportedLevel.compareAndSet(before, room.level()) && room.level() != before) {
            events.room(room, room.level() == Level.AMPLE ? null : advice.unusualRemedy());
        }
    }

    /**
     * One reading of the free space, from which merges are planned.
     *
     * @param pressure the disk pressure, provided that a merge can relieve it. It cannot while the inputs of earlier
     *     rounds are still in use: its output would take space, and theirs has not been freed yet.
     * @param forCopies the bytes available for output, after allowing for its hint and the MANIFEST
     * @param spare the bytes available to puts
     * @param volume the size of the volume
     */
    public record MergeRoom(Level pressure, long forCopies, long spare, long volume) {}

    public MergeRoom mergeRoom() throws IOException {
        boolean relievable = !hasReplacedSegments();
        DiskShares shares = shares();
        long all = file.all();
        long forRoot = rootReservedBytes();
        return new MergeRoom(
                relievable ? pressure(shares, all, forRoot) : Level.AMPLE,
                forCopies(all + forRoot),
                Math.max(0, all - shares.floorForPuts()),
                file.volumeBytes());
    }

    /** Writes a file. */
    public interface Writer {
        void write() throws IOException;
    }

    /**
     * Runs {@code writer} with space reserved for the hint of a log segment. Only one hint may be written at a time.
     *
     * @param missing whether the hint was found missing at open. Its space is normally kept free already, and it may
     *     use only the margin besides. The hint of a segment being sealed may use all but the merge share.
     * @throws NoSpaceException if the hint does not fit
     */
    public void writeHint(long id, long bytes, boolean missing, Writer writer) throws IOException {
        hintInFlight = bytes; // first, or deletes could claim the same space
        try {
            if (missing) {
                checkHint(id, spareWithMargin() >= 0, "merges and deletes");
            } else {
                checkHint(id, available() - bytes >= shares().merge(), "merges");
                makeRoom(bytes, granted);
            }
            writer.write();
        } finally {
            hintInFlight = 0;
        }
    }

    private static void checkHint(long id, boolean fits, String reservedFor) throws NoSpaceException {
        if (!fits) {
            throw new NoSpaceException(HintFile.name(id), "the remaining space is reserved for " + reservedFor);
        }
    }

    /** Reserves space for merge output, taking it from the reserve file if necessary. Merges only. */
    public Reservation reserveOutput(long bytes) throws IOException {
        Reservation reserved = round.new Reservation(bytes);
        makeRoom(bytes, granted);
        return reserved;
    }

    /**
     * Like {@link #reserveOutput}, for a part of an output's hint.
     *
     * @param bytesToCopy what the round has yet to copy, for which the hint must leave room
     * @throws NoSpaceException if the hint would use the MANIFEST's space, or what the next merge needs once this one
     *     has deleted its inputs
     */
    public Reservation reserveOutputHint(long id, long bytes, long bytesToCopy) throws IOException {
        DiskShares shares = shares();
        long all = available() - bytes - bytesToCopy;
        boolean fits = all >= shares.floorForPuts()
                || (all >= mergeOverhead() && all + round.bytesToFree >= shares.merge() + round.lent());
        checkHint(id, fits, "merges");
        Reservation reserved = reserveOutput(bytes + bytesToCopy);
        reserved.release(bytesToCopy);
        return reserved;
    }

    /**
     * Whether a round may write more than it would copy verbatim. It must leave the share for deletes free meanwhile,
     * and all shares if the store grows. {@code outputBytes} includes what is reserved.
     */
    public boolean roomToExpand(long inputBytes, long outputBytes) throws IOException {
        DiskShares shares = shares();
        long spare = file.all() - shares.floorForPuts();
        long freed = inputBytes - round.linkedBytes;
        long growth = outputBytes - freed;
        long hints = round.bytesToFree - freed; // those of the outputs are about as long
        // The merge share counts the inputs' hints as space to be freed, and grows with the store.
        long uncounted = Math.min(growth, hints) + 2 * growth / SegmentSizing.SHARES;
        return spare + rootReservedBytes() + shares.merge() >= round.pendingBytes + hints
                && (growth <= 0 || spare + shares.margin() / 2 >= uncounted);
    }

    /** Whether an optional file fits without using the shares of merges, deletes and hints. */
    public boolean roomForOptionalFile(long bytes) {
        try {
            return spareWithMargin() >= bytes;
        } catch (IOException e) {
            return false;
        }
    }

    private long spareWithMargin() throws IOException {
        DiskShares shares = shares();
        return file.all() - shares.floorForPuts() + shares.margin();
    }

    /** All the space that merges and deletes can use. */
    private long available() throws IOException {
        return file.all() + rootReservedBytes();
    }

    /** Truncates the reserve file until {@code bytes} fit next to the appends that will take no reading. */
    private void makeRoom(long bytes, long forAppends) throws IOException {
        long slack = DiskShares.slack(file.volumeBytes());
        long missing = bytes + slack - directory.usableBytes() - rootReservedBytes();
        if (missing + forAppends > 0) {
            // Their space may be spent by now, or taken by another program.
            missing += Math.min(forAppends, Math.max(0, file.all() - shares().floorForPuts()));
        }
        if (missing > 0) {
            file.shrink(missing + slack);
        }
    }

    /** Frees the reserve's share for a native library. Returns the directory if it now has room for {@code bytes}. */
    public @Nullable Path lendLibraryShare(long bytes) {
        DiskShares shares = shares();
        long spare = Math.min(shares.library(), file.bytes() - shares.merge() - shares.deletes());
        boolean freed = spare > 0 && file.shrink(spare);
        return freed || roomForOptionalFile(bytes) ? directory.path() : null;
    }

    /**
     * For a merge that has run out of space. Deletes the cache, or else the reserve file. Returns false if both are
     * gone.
     */
    public boolean makeRoomForMerge() {
        return evictCache.getAsBoolean() || release();
    }

    /** Deletes the reserve file, and returns whether that freed any space. */
    public boolean release() {
        return file.shrink(Long.MAX_VALUE);
    }

    /**
     * Whether the disk is so full that the reserve file exists, or would if its space were not in use, or the store is
     * that close to its limit.
     */
    public boolean tight() {
        return file.lent || file.bytes() > 0 || nearLimit;
    }

    /** Regrows the reserve file as far as space allows. Failures are harmless. */
    public void refill() {
        file.discardIfSparse();
        try {
            long all = freeFor(0, shares());
            longSegments.sawRoom(forCopies(all));
            DiskShares shares = shares();
            nearLimit = limit.left() < TIGHT_FACTOR * shares.reserve();
            // No other process can take what the limit leaves, so only the volume needs a reserve file.
            long onVolume = limit.isBinding() ? limit.volume().usableBytes() + file.bytes() : all;
            boolean tight = onVolume < (file.bytes() > 0 ? 2L : 1L) * TIGHT_FACTOR * shares.reserve();
            report(shares, all);
            if (tight) {
                hold(shares);
            } else {
                release();
            }
            file.lent = tight && file.bytes() < shares.reserve();
        } catch (IOException e) {
            logger.debug("could not determine the free disk space", e);
        }
    }

    private void hold(DiskShares shares) throws IOException {
        long reserve = shares.reserve();
        if (file.bytes() > reserve + shares.margin() / 2) {
            file.shrink(file.bytes() - reserve);
        }
        boolean more = true;
        while (more && file.bytes() < reserve) {
            long maxBytes = available() - shares.hints() - shares.margin();
            more = maxBytes > file.bytes() && file.grow(Math.min(reserve, maxBytes));
        }
    }

    /** Closes the reserve file without deleting it. */
    public void close() {
        file.close();
    }
}
