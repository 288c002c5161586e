package io.stave.engine.segments;

import io.stave.StaveException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Failures;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;

/**
 * The MANIFEST of an open store. Each change is installed before it counts.
 *
 * <p>Ceilings (I3): no sequence or id above its ceiling was ever used, and after a crash the next process starts above
 * them. So a stale file is never taken for a newer segment, and a version never stands for two values.
 */
public final class ManifestEditor {

    /** Sequences reserved at a time. */
    public static final long SEQUENCE_BLOCK = 1L << 24;

    /** More are reserved when so few sequences are left, which is still many more than a group can use. */
    static final long SEQUENCE_MARGIN = 1L << 22;

    /** Segment ids reserved at a time. */
    public static final long SEGMENT_ID_BLOCK = 64;

    private final StoreDirectory directory;
    private final BackgroundErrorHandler health;
    private final StoreId storeId;
    private final BooleanSupplier makeRoom;
    private final ChangeRetention retention;

    // Guarded by this.
    private Manifest manifest;
    private long nextSegmentId;
    private boolean closing;

    private volatile long sequenceCeiling;
    private volatile History history;

    /** Whether the epoch of this opening covers sequences that a crash has skipped, and is not installed yet. */
    private volatile boolean epochPending;

    /**
     * Takes over an installed MANIFEST; new ids begin at {@code nextSegmentId}.
     *
     * @param makeRoom called when the disk has no space for a MANIFEST; returns whether to try again
     * @param retention says what each MANIFEST is to note for those who follow the store
     */
    public ManifestEditor(
            StoreDirectory directory,
            BackgroundErrorHandler health,
            Manifest manifest,
            long nextSegmentId,
            BooleanSupplier makeRoom,
            ChangeRetention retention) {
        this.directory = directory;
        this.health = health;
        this.manifest = manifest;
        this.storeId = manifest.storeId();
        this.makeRoom = makeRoom;
        this.retention = retention;
        this.nextSegmentId = nextSegmentId;
        this.sequenceCeiling = manifest.sequenceCeiling();
        this.history = manifest.history();
    }

    /**
     * Begins the epoch of this opening. The next MANIFEST records it, and one is installed before the first write.
     *
     * @param lastSequence no higher one was used before
     */
    public synchronized void beginEpoch(long id, long lastSequence) {
        history = history.extendedTo(manifest.lastSealedSequence()).opened(id, lastSequence);
        manifest = manifest.withHistory(history);
        epochPending = history.lastEpochIsUsed();
    }

    /** Which opening of the store wrote which sequences. */
    public History history() {
        return history;
    }

    /** Whether a resume token issued now would not survive a crash, unless {@link #noteFollowed} is called. */
    public boolean epochPending() {
        return epochPending;
    }

    /** The store's identity, which never changes. */
    public StoreId storeId() {
        return storeId;
    }

    /** How long merges keep deletes for those who follow the store. */
    public ChangeRetention retention() {
        return retention;
    }

    /** Has the MANIFEST say that somebody follows the store, unless that is being closed. */
    public synchronized void noteFollowed() {
        if (!closing) {
            edit(Manifest::next);
        }
    }

    /**
     * Those who follow the store may not know yet that it is being closed. What they want noted is ignored from now on.
     */
    public synchronized void ignoreFollowers() {
        closing = true;
    }

    /** What the MANIFEST says. */
    public synchronized Manifest manifest() {
        return manifest;
    }

    /** No sequence above this one may be used. */
    public long sequenceCeiling() {
        return sequenceCeiling;
    }

    /**
     * Keeps the ceiling above the sequences in use (I3), of which {@code sequence} is the largest. A full disk is
     * ignored until half of the margin is used up.
     */
    public void reserveUpTo(long sequence) {
        long left = sequenceCeiling - sequence;
        if (left < SEQUENCE_MARGIN) {
            try {
                raiseSequenceCeiling(sequence);
            } catch (StaveException e) {
                if (health.failed() || left < SEQUENCE_MARGIN / 2) {
                    throw e;
                }
            }
        }
    }

    /** Reserves another block of sequences. Failed writes may have carried {@code sequence} beyond the ceiling. */
    void raiseSequenceCeiling(long sequence) {
        edit(m -> m.withSequenceCeiling(Math.max(m.sequenceCeiling(), sequence) + SEQUENCE_BLOCK));
    }

    /** Returns an id that was never used, for a segment or a blob. */
    public synchronized long newFileId() {
        if (nextSegmentId > manifest.segmentIdCeiling()) {
            edit(m -> m.withSegmentIdCeiling(nextSegmentId + SEGMENT_ID_BLOCK - 1));
        }
        return nextSegmentId++;
    }

    /** Lists a new active segment, whose file and name are forced. */
    public void addActive(long id, long minSequence) {
        edit(m -> m.with(ListedSegment.active(storeId, id, minSequence)));
    }

    /** Lists a forced segment as sealed, in place of its active entry. */
    public void seal(ListedSegment sealed) {
        edit(m -> m.with(sealed));
    }

    /** Removes a segment without records. */
    public void remove(long id) {
        edit(m -> replace(m, Set.of(id), List.of()));
    }

    /**
     * Lists the outputs of a merge in place of its inputs: the commit point (I7).
     *
     * @param forced how far each unsealed segment is forced. Newer records of dropped ones may lie there without a sync
     *     marker, so readers in other processes need this to know that they may read so far
     */
    public void merged(Collection<Long> inputs, List<ListedSegment> outputs, Map<Long, Long> forced) {
        edit(m -> replace(m.withForced(forced), inputs, outputs));
    }

    /** Marks a segment as damaged. */
    public void markDamaged(long id) {
        edit(m -> m.segment(id).map(listed -> m.with(listed.withDamage())).orElse(m));
    }

    /** Releases the reserved sequences and ids that were not used; {@code lastSequence} is the highest one in use. */
    public synchronized void closeCleanly(long lastSequence) {
        edit(m -> m.withSequenceCeiling(lastSequence)
                .withSegmentIdCeiling(nextSegmentId - 1)
                .withHistory(m.history().extendedTo(lastSequence)));
    }

    private static Manifest replace(Manifest manifest, Collection<Long> gone, List<ListedSegment> come) {
        List<ListedSegment> segments = new ArrayList<>(manifest.segments());
        segments.removeIf(segment -> gone.contains(segment.id()));
        segments.addAll(come);
        return manifest.withSegments(segments);
    }

    private synchronized void edit(UnaryOperator<Manifest> change) {
        health.check();
        Manifest next = change.apply(manifest).withKept(retention.kept());
        try {
            install(next);
        } catch (IOException e) {
            throw failed(e);
        } catch (RuntimeException | Error e) {
            // There was no memory, perhaps. Either MANIFEST may be in place.
            throw health.stop(e);
        }
        manifest = next;
        sequenceCeiling = next.sequenceCeiling();
        history = next.history();
        epochPending = false;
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
        return Failures.translate("installing the MANIFEST of " + directory.path(), e, health);
    }
}
