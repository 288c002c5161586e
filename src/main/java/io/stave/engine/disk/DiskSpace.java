package io.stave.engine.disk;

import io.stave.DiskRoom;
import io.stave.StoreFullException;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.StoreLog;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.LiveSegments;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Keeps disk space free for merges and deletes, so that a full store can be emptied (I8).
 *
 * <pre>
 *   free, and in RESERVE   |---- a merge ----|-- deletes --|-- hints to come --|-- margin --|-------- puts --------|
 *   puts may use                                                                            ^ down to here
 *   deletes, and hints                       ^ down to here
 *   merges, MANIFESTs      ^ all of it
 * </pre>
 *
 * <ul>
 *   <li><i>A merge</i> needs space for its copies, their hint and a MANIFEST before it can delete an input: enough for
 *       one new segment, or for the longest one there is.
 *   <li><i>Deletes</i> write tombstones, whose hints are as long as they are. Space comes back only with the next
 *       merge.
 *   <li><i>Hints</i> of unsealed segments are written later than the records, and so are those that an open found
 *       missing.
 *   <li><i>The margin</i> is for blocks that are not full, and for the STATS file.
 * </ul>
 *
 * <p>Others can take space that is merely left free. So when the disk is nearly full, a file ({@link Reserve}) holds
 * the first two. It is cut when its space is needed, and extended again after the merge.
 *
 * <p>Asking the file system at each append would cost a system call. So an answer serves for appends up to half of what
 * it left to spend.
 *
 * <p>Used by the leader of the write path, except where it says otherwise.
 */
public final class DiskSpace {

    /** Puts are slowed down, and merges hurry, when space for so many segments is left. */
    private static final int NEAR = 2;

    /** The file exists while less than so many times its length is free. It is deleted when twice as much is. */
    private static final int TIGHT = 32;

    private final StoreDirectory directory;
    private final LiveSegments segments;
    private final SegmentSizing sizing;
    private final Reserve file;
    private final Runnable refusal;
    private final EventDispatcher events;
    private final StoreLog log;
    private final MergeSpace round;

    /** Bytes that may be appended before the file system is asked again. */
    private long credit;

    /** Bytes that puts may still use, as far as is known. */
    private long left = Long.MAX_VALUE;

    /** Puts are slowed down when less is left. */
    private long near;

    /** Whether the last append was refused. Then puts are refused before they join a group, which may have deletes. */
    private volatile boolean low;

    /** Whether the file was cut and has not got its full length again. */
    private volatile boolean lent;

    /** The level that was reported last. */
    private final AtomicReference<DiskRoom.Level> reportedLevel = new AtomicReference<>(DiskRoom.Level.AMPLE);

    /** The length of the hint that is being written, of a sealed segment. */
    private volatile long hintUnderWay;

    /** The least free space seen, including what the file system keeps for root. */
    private final AtomicLong leastFree = new AtomicLong(Long.MAX_VALUE);

    /**
     * Creates it; nothing is asked or taken yet.
     *
     * @param refusal run when an append is refused, because a merge may help
     */
    public DiskSpace(
            StoreDirectory directory,
            LiveSegments segments,
            SegmentSizing sizing,
            Reserve file,
            Runnable refusal,
            EventDispatcher events) {
        this.directory = directory;
        this.segments = segments;
        this.sizing = sizing;
        this.file = file;
        this.refusal = refusal;
        this.events = events;
        this.log = new StoreLog(directory.path());
        this.round = new MergeSpace(directory);
    }

    private DiskShares shares() {
        return DiskShares.of(segments, sizing, file.volumeBytes(), round, hintUnderWay);
    }

    /** The space of the running round of a merge. */
    public MergeSpace round() {
        return round;
    }

    /**
     * Throws if there is no space for an append of {@code bytes}; if {@code urgent}, it may use what is kept for
     * deletes.
     *
     * @param hint the bytes that it adds to the hint of its segment
     */
    public void admit(long bytes, long hint, boolean urgent) throws IOException {
        long needed = bytes + hint;
        left -= Math.min(left, needed);
        if (needed <= credit) {
            credit -= needed;
            return;
        }
        DiskShares shares = shares();
        long all = file.all();
        long spendable = all - shares.fromPuts();
        near = NEAR * sizing.now();
        left = Math.max(0, spendable - needed);
        credit = left / 2;
        if (left < near || reportedLevel.get() != DiskRoom.Level.AMPLE) {
            report(shares, all);
        }
        if (needed > spendable) {
            low = true;
            spendable = urgent ? all + forRoot() - shares.fromDeletes() : spendable;
        }
        if (needed > spendable) {
            spendable = settled(urgent);
        }
        if (needed > spendable) {
            refusal.run();
            throw full(bytes, spendable);
        }
        makeRoom(bytes);
    }

    /** Returns what may be spent, after waiting for a file that is just being deleted. */
    private long settled(boolean urgent) throws IOException {
        synchronized (round.deleting) {
            synchronized (round) {
                DiskShares shares = shares();
                return urgent ? file.all() + forRoot() - shares.fromDeletes() : file.all() - shares.fromPuts();
            }
        }
    }

    /**
     * Returns what merges and deletes may use in addition to the usable space, if the store runs as root: what the file
     * system keeps for root. Without it a store could not be emptied after others have used that up too. No file system
     * tells how much of it is free, but what was released since the least was seen certainly is.
     */
    private long forRoot() throws IOException {
        long free = directory.freeBytes();
        long least = leastFree.accumulateAndGet(free, Math::min);
        return Math.max(0, free - least - directory.usableBytes());
    }

    /** An append that was admitted has found no space, because others have taken it. */
    public void refused() {
        credit = 0;
        low = true;
        refusal.run();
    }

    /** How near puts are to being refused, as far as is known: 0 if more than two segments fit, 1 if nothing does. */
    public double fullness() {
        return left >= near ? 0 : 1 - (double) left / near;
    }

    /** Throws if an append was refused lately and a put of {@code bytes} would be too. Any thread. */
    public void checkPut(long bytes) throws IOException {
        if (low) {
            long spendable = file.all() - shares().fromPuts();
            if (bytes > spendable) {
                throw full(bytes, spendable);
            }
            low = false;
        }
    }

    /** Throws if there is no space for {@code bytes} of a blob. Any thread. */
    public void checkFile(long bytes) throws IOException {
        DiskShares shares = shares();
        long all = file.all();
        // The log may not ask for long, because its records only refer to such files.
        report(shares, all);
        long forFiles = all - shares.fromPuts();
        if (bytes > forFiles) {
            refusal.run();
            throw full(bytes, forFiles);
        }
    }

    private StoreFullException full(long bytes, long spendable) {
        return new StoreFullException(directory.path().toString(), bytes, Math.max(0, spendable));
    }

    // ---- Any thread may call what follows.

    /** Returns what is refused, or will be soon. */
    public DiskPressure pressure() throws IOException {
        return pressure(shares(), file.all(), forRoot());
    }

    private DiskPressure pressure(DiskShares shares, long all, long forRoot) {
        if (all + forRoot - shares.fromDeletes() < shares.deletes() / 2) {
            return DiskPressure.OF_DELETES;
        }
        return all - shares.fromPuts() < NEAR * sizing.now() ? DiskPressure.OF_PUTS : DiskPressure.NONE;
    }

    /**
     * Returns the same in figures, for the user. Does not wait for changes of the file, so it may miss space that is
     * just being moved.
     */
    public DiskRoom room() throws IOException {
        DiskShares shares = shares();
        return room(shares, directory.usableBytes() + file.bytes());
    }

    private DiskRoom room(DiskShares shares, long all) throws IOException {
        DiskRoom.Level level =
                switch (pressure(shares, all, forRoot())) {
                    case NONE -> DiskRoom.Level.AMPLE;
                    case OF_PUTS -> DiskRoom.Level.LOW;
                    case OF_DELETES -> DiskRoom.Level.EXHAUSTED;
                };
        return new DiskRoom(level, Math.max(0, all - file.bytes()), Math.max(0, all - shares.fromPuts()));
    }

    /**
     * Reports a level that is worse than the last one reported. An ample one is reported only with half as much space
     * again, so that reports do not alternate.
     */
    private void report(DiskShares shares, long all) throws IOException {
        DiskRoom room = room(shares, all);
        DiskRoom.Level before = reportedLevel.get();
        boolean news = room.level() == DiskRoom.Level.AMPLE
                ? room.spareBytes() >= NEAR * sizing.now() * 3 / 2
                : room.level().compareTo(before) > 0;
        if (news && reportedLevel.compareAndSet(before, room.level()) && room.level() != before) {
            events.room(room);
        }
    }

    /** The bytes that the copies of a merge may take, without their hint and the MANIFEST. */
    public long roomForCopies() throws IOException {
        long room = Math.max(0, file.all() + forRoot() - DiskShares.besideCopies(segments, file.volumeBytes()));
        return room - room / (DiskShares.HINT_SHARE + 1);
    }

    /**
     * Makes space for the hint of a segment that is being sealed, and keeps it until {@link #hintEnded}. Returns false
     * if that would take what is kept for a merge. One at a time.
     */
    public boolean makeRoomForHint(long bytes) throws IOException {
        hintUnderWay = bytes; // first, or deletes could take the same space
        boolean fits = file.all() + forRoot() - bytes >= shares().merge();
        if (fits) {
            makeRoom(bytes);
        }
        return fits;
    }

    /**
     * The same for a hint that an open found missing. Its space is already kept free, unless the store was opened on a
     * fuller disk. So it fits if everything that puts must leave is free, except the margin.
     */
    public boolean makeRoomForMissingHint(long bytes) throws IOException {
        hintUnderWay = bytes;
        DiskShares shares = shares();
        return file.all() >= shares.fromPuts() - shares.margin();
    }

    /** The hint is written, or will not be. */
    public void hintEnded() {
        hintUnderWay = 0;
    }

    /** Makes space for copies that are about to be written, as far as the file has any. The merge only. */
    public void makeRoomForCopies(long bytes) throws IOException {
        round.copying(bytes);
        makeRoom(bytes);
    }

    /**
     * Makes space for the hint of copies. Returns false if that would take the space of the MANIFEST, or what another
     * merge needs after this one has deleted its inputs. The merge only.
     */
    public boolean makeRoomForHintOfCopies(long bytes) throws IOException {
        // So that another hint does not get the same space.
        synchronized (round) {
            DiskShares shares = shares();
            long all = file.all() + forRoot() - bytes;
            boolean fits = all >= shares.fromPuts()
                    || (all >= DiskShares.besideCopies(segments, file.volumeBytes())
                            && all + round.toComeBack() >= shares.merge() + round.lent());
            if (fits) {
                makeRoomForCopies(bytes);
            }
            return fits;
        }
    }

    /** Whether there is space for a file that nobody needs, without taking any from merges, deletes and hints. */
    public boolean roomForAdvice(long bytes) {
        try {
            DiskShares shares = shares();
            return file.all() - shares.fromPuts() + shares.margin() >= bytes;
        } catch (IOException e) {
            return false;
        }
    }

    /** Cuts the file if fewer than {@code bytes} are free. */
    private void makeRoom(long bytes) throws IOException {
        long slack = DiskShares.slack(file.volumeBytes());
        long missing = bytes + slack - directory.usableBytes() - forRoot();
        boolean unused = missing > 0 && lends(file.shrink(missing + slack));
    }

    /** Cuts the file to make space for a MANIFEST; returns whether it had any. */
    public boolean makeRoomForManifest() {
        return lends(file.shrinkForManifest(segments.list().size() + 1));
    }

    /** Deletes the file; returns whether that made any space. */
    public boolean release() {
        return lends(file.release());
    }

    private boolean lends(boolean some) {
        if (some) {
            lent = true;
        }
        return some;
    }

    /** Whether the disk is so full that the file exists, or would if its space were not in use. */
    public boolean tight() {
        return lent || file.bytes() > 0;
    }

    /** Gives the file its full length, as far as there is space. If that fails it does no harm. */
    public void refill() {
        try {
            DiskShares shares = shares();
            long all = file.all();
            boolean tight = isTight(all, shares);
            report(shares, all);
            if (tight) {
                hold(shares);
            } else if (file.bytes() > 0) {
                boolean unused = file.release();
            }
            lent = tight && file.bytes() < shares.reserve();
        } catch (IOException e) {
            log.debug("nobody knows how much room there is", e);
        }
    }

    private boolean isTight(long all, DiskShares shares) {
        return all < (file.bytes() > 0 ? 2 : 1) * TIGHT * shares.reserve();
    }

    private void hold(DiskShares shares) throws IOException {
        long reserve = shares.reserve();
        if (file.bytes() > reserve + shares.margin() / 2) {
            boolean unused = file.shrink(file.bytes() - reserve);
        }
        boolean more = true;
        while (more && file.bytes() < reserve) {
            long most = file.all() + forRoot() - shares.hints() - shares.margin();
            more = most > file.bytes() && file.grow(Math.min(reserve, most));
        }
    }

    /** Closes the file, which stays. */
    public void close() {
        file.close();
    }
}
