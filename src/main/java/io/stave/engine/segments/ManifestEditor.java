package io.stave.engine.segments;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.StaveException;
import io.stave.StoreFullException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Failures;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.Provenance;
import io.stave.engine.format.manifest.RetentionState;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Applies changes to the MANIFEST of an open store. A change takes effect only after it is durably installed.
 *
 * <p>The MANIFEST holds ceilings for sequences and file ids (I3). Nothing above a ceiling has ever been used, and after
 * a crash the next process starts above it. A stale file is therefore never mistaken for a newer segment, and a version
 * never identifies two values.
 */
public final class ManifestEditor {

    /** Sequences reserved at a time. */
    public static final long SEQUENCE_BLOCK = 1L << 24;

    /**
     * Another block is reserved when only this many sequences remain, which is still far more than one group can use.
     */
    static final long SEQUENCE_MARGIN = 1L << 22;

    /** Segment ids reserved at a time. */
    public static final long SEGMENT_ID_BLOCK = 64;

    /** An unfinished drop is listed in the MANIFEST, in the {@link MergedFile}, and in the successor of either. */
    public static final int DROP_COPIES = 3;

    private final StoreDirectory directory;
    private final BackgroundErrorHandler errorHandler;
    private final StoreId storeId;
    private final Manifest recovered;
    private final BooleanSupplier makeRoom;
    private final ChangeRetention retention;
    private volatile Supplier<@Nullable String> advice = () -> null;

    private final Mutex mutex = new Mutex(LockRank.MANIFEST);

    @GuardedBy("mutex")
    private Manifest manifest;

    @GuardedBy("mutex")
    private long nextSegmentId;

    @GuardedBy("mutex")
    private boolean closing;

    @GuardedBy("mutex")
    private boolean mergedFileChecked;

    @GuardedBy("mutex")
    private boolean edited;

    private volatile long sequenceCeiling;
    private volatile History history;
    private volatile boolean allowsDrops;

    // The total length of the drops that the MANIFEST and the MERGED file list.
    private volatile long listedDropBytes;
    private volatile long mergedDropBytes;

    /** Whether the current epoch covers sequences skipped by a crash and has not been persisted yet. */
    private volatile boolean epochPending;

    /**
     * Starts from an installed MANIFEST, allocating new ids from {@code nextSegmentId}.
     *
     * @param makeRoom called when there is no disk space for a MANIFEST; returns whether to retry
     * @param retention supplies the change feed state to record in each MANIFEST
     */
    public ManifestEditor(
            StoreDirectory directory,
            BackgroundErrorHandler errorHandler,
            Manifest manifest,
            long nextSegmentId,
            BooleanSupplier makeRoom,
            ChangeRetention retention) {
        this.directory = directory;
        this.errorHandler = errorHandler;
        this.manifest = manifest;
        this.recovered = manifest;
        this.storeId = manifest.storeId();
        this.makeRoom = makeRoom;
        this.retention = retention;
        this.nextSegmentId = nextSegmentId;
        this.sequenceCeiling = manifest.sequenceCeiling();
        this.history = manifest.history();
        this.allowsDrops = manifest.drops() != null;
        this.listedDropBytes = dropBytes(manifest);
        Manifest merged = listedDropBytes == 0 ? null : MergedFile.read(directory);
        this.mergedDropBytes = merged == null ? 0 : dropBytes(merged);
    }

    /**
     * Returns the sequence that separates the past of a MANIFEST from its future (I16). A segment that it or an earlier
     * one has dropped holds no higher sequence, and a segment that a later one adds to the log does.
     */
    public static long lastKnownSequence(Manifest manifest) {
        RetentionState retention = manifest.retention();
        long merged = Math.max(manifest.history().last(), retention == null ? 0 : retention.from());
        // The ceiling rises by a block only when writes are within the margin, or when an open skips past it.
        long torn = manifest.sequenceCeiling() - SEQUENCE_BLOCK - SEQUENCE_MARGIN;
        return Math.max(manifest.lastSealedSequence(), Math.max(merged, torn));
    }

    /** Returns the ceiling at which {@link #lastKnownSequence} covers all unsealed segments of this MANIFEST. */
    public static long ceilingAfterDroppingLog(Manifest manifest) {
        return manifest.sequenceCeiling() + SEQUENCE_BLOCK + SEQUENCE_MARGIN;
    }

    /**
     * Starts a new epoch for this open. The next MANIFEST records it, and one is always installed before the first
     * write.
     *
     * @param lastSequence an upper bound on all sequences used so far
     */
    public void beginEpoch(long id, long lastSequence) {
        mutex.lock();
        try {
            history = history.extendedTo(manifest.lastSealedSequence()).opened(id, lastSequence);
            manifest = manifest.withHistory(history);
            epochPending = history.lastEpochIsUsed();
        } finally {
            mutex.unlock();
        }
    }

    /** Installs a MANIFEST with this open's epoch, unless there is one. */
    public void persistHistory() {
        mutex.lock();
        try {
            if (!edited) {
                edit(Manifest::next);
            }
        } finally {
            mutex.unlock();
        }
    }

    /** The history of epochs: which open of the store wrote which sequences. */
    public History history() {
        return history;
    }

    /** Whether {@link #noteFollowed} must be called for a resume token issued now to survive a crash. */
    public boolean epochPending() {
        return epochPending;
    }

    /** The store's identity, which never changes. */
    public StoreId storeId() {
        return storeId;
    }

    /** The tombstone retention for the change feed. */
    public ChangeRetention retention() {
        return retention;
    }

    /** Records in the MANIFEST that the change feed is in use, unless the store is closing. */
    public void noteFollowed() {
        mutex.lock();
        try {
            if (!closing) {
                edit(Manifest::next);
            }
        } finally {
            mutex.unlock();
        }
    }

    /** Durably records that the change feed may lack deletes up to this sequence. */
    public void giveUpChanges(long sequence) {
        mutex.lock();
        try {
            RetentionState recorded = manifest.retention();
            if (recorded == null || recorded.from() < sequence) {
                retention.dropping(sequence);
                edit(Manifest::next);
            }
        } finally {
            mutex.unlock();
        }
    }

    /** Makes {@link #noteFollowed} a no-op, since cursors may not have noticed yet that the store is closing. */
    public void ignoreFollowers() {
        mutex.lock();
        try {
            closing = true;
        } finally {
            mutex.unlock();
        }
    }

    /** The current MANIFEST. */
    public Manifest manifest() {
        mutex.lock();
        try {
            return manifest;
        } finally {
            mutex.unlock();
        }
    }

    /** The MANIFEST that another process reads. It lacks this open's epoch until the first edit. */
    public Manifest installed() {
        mutex.lock();
        try {
            return edited ? manifest : recovered;
        } finally {
            mutex.unlock();
        }
    }

    /** Whether another program has deleted the file, or replaced it with one of another generation. */
    public boolean isFileLost() {
        mutex.lock();
        try {
            return ManifestFile.generation(directory) != installed().generation();
        } catch (NoSuchFileException | CorruptionException | FormatVersionException e) {
            return true;
        } catch (IOException e) {
            return false; // a failing disk is reported by the next write
        } finally {
            mutex.unlock();
        }
    }

    /** Installs a MANIFEST if {@link #isFileLost}. */
    public void restoreFile(StoreLog logger) {
        if (isFileLost()) {
            edit(Manifest::next);
            logger.warn(
                    "another program has deleted or replaced the MANIFEST, which the store has written again.", null);
        }
    }

    /** The highest sequence that may be used. */
    public long sequenceCeiling() {
        return sequenceCeiling;
    }

    /**
     * Keeps the ceiling above {@code sequence}, the highest one in use (I3). A full disk is tolerated until half of the
     * margin is used up.
     */
    public void reserveUpTo(long sequence) {
        long left = sequenceCeiling - sequence;
        if (left < SEQUENCE_MARGIN) {
            try {
                raiseSequenceCeiling(sequence);
            } catch (StaveException e) {
                if (errorHandler.failed() || left < SEQUENCE_MARGIN / 2) {
                    throw e;
                }
            }
        }
    }

    /** Reserves another block of sequences. Failed writes may have pushed {@code sequence} past the ceiling. */
    void raiseSequenceCeiling(long sequence) {
        edit(m -> m.withSequenceCeiling(Math.max(m.sequenceCeiling(), sequence) + SEQUENCE_BLOCK));
    }

    /** Allocates a fresh id for a segment or a blob. */
    public long newFileId() {
        mutex.lock();
        try {
            if (nextSegmentId > manifest.segmentIdCeiling()) {
                long ceiling = nextSegmentId + SEGMENT_ID_BLOCK - 1;
                edit(m -> m.withSegmentIdCeiling(ceiling));
            }
            return nextSegmentId++;
        } finally {
            mutex.unlock();
        }
    }

    /** Allocates the id of a blob. Its header names the current epoch, which the next open must know. */
    public long newBlobId() {
        persistHistory();
        return newFileId();
    }

    /** Allocates the id of a merge's output, which a repair can tell from a live segment by the {@link MergedFile}. */
    public long newOutputId() {
        mutex.lock();
        try {
            ensureMergedFile();
            return newFileId();
        } finally {
            mutex.unlock();
        }
    }

    /** Returns a nonce for a segment of the log. Listing that segment also records its epoch. */
    public long newLogNonce() {
        return Provenance.nonce(history.currentId(), directory.newNonce());
    }

    /** Returns a nonce for the output of a merge. The current epoch would be discarded if it wrote nothing. */
    public long newOutputNonce() {
        Manifest current = manifest();
        return Provenance.nonce(current.history().idAt(current.lastSealedSequence()), directory.newNonce());
    }

    /** Lists a new active segment, whose file and directory entry must already be fsynced. */
    public void addActive(SegmentHeader header) {
        ListedSegment active = ListedSegment.active(storeId, header.segmentId(), header.baseSequence());
        edit(m -> m.with(active.withStamp(Stamp.confirmed(header.nonce()))));
    }

    /** Replaces an fsynced segment's active entry with a sealed one. */
    public void seal(ListedSegment sealed, DropChanges drops) {
        edit(m -> m.with(sealed).withDropsOf(drops));
    }

    /** Switches to the format that older releases refuse. They would serve dropped keys. */
    public void allowDrops() {
        if (!allowsDrops()) {
            edit(m -> m.next().withDrops(m.unfinishedDrops()));
        }
    }

    public boolean allowsDrops() {
        return allowsDrops;
    }

    /** Returns the free disk space that the {@link #DROP_COPIES} of these drops still need. Does not wait. */
    public long bytesToList(Drops unfinished) {
        long listed = listedDropBytes;
        // A drop stays listed until its end is sealed.
        long bytes =
                Math.max(listed, ManifestFile.lengthOfDrops(unfinished.list().size(), unfinished.bytes()));
        return DROP_COPIES * bytes - listed - Math.min(bytes, mergedDropBytes);
    }

    /** The space that a MANIFEST needs for its drops. */
    public static long dropBytes(Manifest manifest) {
        return ManifestFile.lengthOfDrops(manifest.unfinishedDrops().size(), Drops.bytes(manifest.unfinishedDrops()));
    }

    /** Removes an empty segment. */
    public void remove(long id) {
        edit(m -> replace(m, Set.of(id), List.of()));
    }

    /** Records the synced length of each unsealed segment, for readers in other processes. */
    public void synced(Map<Long, Long> forced) {
        edit(m -> m.withForced(forced));
    }

    /**
     * Replaces a merge's inputs with its outputs. This is the commit point of the merge (I7).
     *
     * @param forced the synced length of each unsealed segment. The records that supersede dropped ones may not be
     *     covered by a sync marker yet, so readers in other processes need this to know how far they may read
     */
    public void merged(Collection<Long> inputs, List<ListedSegment> outputs, Map<Long, Long> forced) {
        mutex.lock();
        try {
            ensureMergedFile(); // without outputs, nothing else shows that a restored store has merged (I16)
            edit(m -> replace(m.withForced(forced), inputs, outputs)
                    .withLosses(m.losses().afterMerge(inputs)));
            writeMergedFile();
        } finally {
            mutex.unlock();
        }
    }

    @GuardedBy("mutex")
    private void ensureMergedFile() {
        if (!mergedFileChecked && MergedFile.read(directory) == null) {
            writeMergedFile();
        }
        mergedFileChecked = true;
    }

    @GuardedBy("mutex")
    private void writeMergedFile() {
        errorHandler.check();
        try {
            MergedFile.write(directory, manifest, nextSegmentId - 1);
            mergedDropBytes = listedDropBytes;
        } catch (IOException | RuntimeException | Error e) {
            // Only a stopped store keeps the outputs of a merge that throws after its commit.
            throw errorHandler.stop(e);
        }
    }

    /** Marks exactly these files as damaged. Installs a MANIFEST only if that changes it. */
    public void recordDamage(Set<Long> segments, List<Long> blobs) {
        mutex.lock();
        try {
            if (manifest.withDamage(segments, blobs).generation() != manifest.generation()) {
                edit(m -> m.withDamage(segments, blobs));
            }
        } finally {
            mutex.unlock();
        }
    }

    /**
     * Releases the reserved sequences and ids that were not used.
     *
     * @param lastSequence the highest one in use
     * @param tidy whether all of the store's own unlisted segments have been deleted
     */
    public void closeCleanly(long lastSequence, boolean tidy) {
        mutex.lock();
        try {
            if (tidy && mergedFileChecked) {
                forceDeletions();
            }
            long lastId = nextSegmentId - 1;
            edit(m -> {
                Manifest last = m.withSequenceCeiling(lastSequence)
                        .withSegmentIdCeiling(lastId)
                        .withHistory(m.history().extendedTo(lastSequence));
                return tidy ? last.withLosses(last.losses().afterTidyClose(last.generation())) : last;
            });
        } finally {
            mutex.unlock();
        }
    }

    /** A merge's file that came back after a power failure would otherwise be kept as a stray one. */
    private void forceDeletions() {
        try {
            directory.forceNames();
        } catch (IOException e) {
            throw failed(e);
        }
    }

    private static Manifest replace(Manifest manifest, Collection<Long> gone, List<ListedSegment> come) {
        List<ListedSegment> segments = new ArrayList<>(manifest.segments());
        segments.removeIf(segment -> gone.contains(segment.id()));
        segments.addAll(come);
        return manifest.withSegments(segments);
    }

    private void edit(UnaryOperator<Manifest> change) {
        mutex.lock();
        try {
            errorHandler.check();
            Manifest next = change.apply(manifest).withRetention(retention.state());
            long nextDropBytes = dropBytes(next); // nothing may throw once it is installed (I22)
            try {
                install(next);
            } catch (IOException e) {
                throw failed(e);
            } catch (RuntimeException | Error e) {
                // Possibly out of memory. Either MANIFEST may now be installed.
                throw errorHandler.stop(e);
            }
            manifest = next;
            edited = true;
            sequenceCeiling = next.sequenceCeiling();
            history = next.history();
            allowsDrops = next.drops() != null;
            listedDropBytes = nextDropBytes;
            epochPending = false;
        } finally {
            mutex.unlock();
        }
    }

    /** Registers what names the cause of a full disk, such as an open snapshot. It returns null if none is known. */
    public void explainFullDisk(Supplier<@Nullable String> remedy) {
        advice = remedy;
    }

    private void install(Manifest next) throws IOException {
        try {
            ManifestFile.install(directory, next);
        } catch (NoSpaceException e) {
            if (!makeRoom.getAsBoolean()) {
                throw e;
            }
            ManifestFile.install(directory, next);
        }
    }

    private StaveException failed(IOException e) {
        String doing = "installing the MANIFEST of " + directory.path();
        String remedy = e instanceof NoSpaceException ? advice.get() : null;
        return remedy == null
                ? Failures.translate(doing, e, errorHandler)
                : new StoreFullException(doing, " Nothing was changed." + remedy, e);
    }
}
