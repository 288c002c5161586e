package io.stave.engine.damage;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.stave.CorruptionException;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.Worker;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.log.HintCheck;
import io.stave.engine.merge.BackgroundMerge;
import io.stave.engine.merge.Merger;
import io.stave.engine.segments.KnownDamage;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentVerifier;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Follows the {@link KnownDamage} of a store until it is gone (I23), on the {@code stave-damage} worker. A store
 * without damage never wakes it.
 *
 * <ul>
 *   <li>It records the damaged files in the MANIFEST, and verifies them after the next open, since the operator may
 *       have replaced them.
 *   <li>It seals a damaged segment of the log, since a scan needs the hint to get past a corrupt record.
 *   <li>It forgets a blob once no key refers to it.
 *   <li>It <i>mends</i> a segment once its corrupt records are dead, by merging it alone.
 * </ul>
 */
public final class DamageMonitor {

    /** Nothing signals that a key with a corrupt record was overwritten. */
    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long MAX_BACKOFF_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** What a {@link #recheck} has found in the store's own file. */
    public enum Verdict {
        INTACT,
        /** The store no longer has the file: only dead records were damaged, or it was replaced meanwhile. */
        GONE,
        DAMAGED,
        /** Another program has deleted or replaced it, and {@link DeletedFiles} will restore it. */
        LOST,
        /** It is no sealed segment or blob, or cannot be read now. */
        UNKNOWN
    }

    private final Storage store;
    private final KnownDamage damage;
    private final Merger merger;
    private final BackgroundMerge merges;
    private final HintCheck hints;
    private final Worker worker;
    private final Queue<String> suspects = new ConcurrentLinkedQueue<>();
    private final AtomicLong passes = new AtomicLong();
    private final AtomicBoolean sealDue = new AtomicBoolean();
    private volatile boolean seen;
    private volatile boolean closed;

    // Confined to the worker.
    private long backoff = POLL_NANOS;
    private long nextMend;

    public DamageMonitor(Storage store, Merger merger, BackgroundMerge merges, HintCheck hints) {
        this.hints = hints;
        this.store = store;
        this.damage = store.damage;
        this.merger = merger;
        this.merges = merges;
        this.worker = store.worker("stave-damage", this::work);
        this.nextMend = store.settings.clock().nanos();
    }

    /** Marks the file that an exception names. Does no I/O, and may be called under any lock that allows an event. */
    public void found(CorruptionException corruption) {
        if (damage.add(corruption)) {
            seen = true;
            sealDue.set(true);
            worker.wake();
        }
    }

    /** Verifies in the background what earlier processes and the open have found. The keydir must be loaded. */
    public void start() {
        Set<String> files = new TreeSet<>(damage.files());
        files.addAll(store.recovered.blobs().suspects());
        if (suspects.addAll(files)) {
            seen = true;
            worker.wake();
        }
    }

    /** Verifies a file in the background. If it is intact, its mark goes and its hint is rebuilt if necessary. */
    void verifyLater(String file) {
        suspects.add(file);
        worker.wake();
    }

    /** Mends what can be mended now, whatever the merge policy. A failure leaves the damage as it is. */
    public void mend() {
        if (!mendable().isEmpty()) {
            worker.call(this::tryMend);
        }
    }

    /** Verifies a segment or blob, reports its damage, and mends it if possible. */
    public Verdict recheck(String file) {
        AtomicReference<Verdict> verdict = new AtomicReference<>(Verdict.UNKNOWN);
        worker.call(() -> {
            verdict.set(verify(file));
            if (verdict.get() == Verdict.DAMAGED) {
                tryMend(); // also releases the blobs of dropped keys
                verdict.set(isInUse(file) ? Verdict.DAMAGED : Verdict.GONE);
            }
        });
        return Objects.requireNonNull(verdict.get());
    }

    private long work() {
        if (closed || store.errorHandler.failed()) {
            return Worker.UNTIL_WOKEN;
        }
        try {
            String suspect = suspects.poll();
            if (suspect != null) {
                if (verify(suspect) == Verdict.INTACT) {
                    resumeWorkOn(store.segments.named(suspect));
                }
                return 0;
            }
            save();
            if (sealDue.getAndSet(false)) { // only once, since each attempt starts a new segment
                merger.sealIfActive(damage.segments());
            }
            mendInBackground();
            return damage.files().isEmpty() && save() ? Worker.UNTIL_WOKEN : POLL_NANOS;
        } catch (IOException | StaveException | OutOfMemoryError e) {
            return POLL_NANOS;
        } finally {
            passes.incrementAndGet();
        }
    }

    /** Merges and the rebuilding of hints have passed over a segment while it was marked. Null for a blob. */
    private void resumeWorkOn(@Nullable Segment intact) {
        if (intact != null) {
            hints.add(intact.listed());
            merges.retry(intact.id());
        }
    }

    private void mendInBackground() throws IOException {
        long now = store.settings.clock().nanos();
        if (now - nextMend >= 0 && !mendable().isEmpty() && merges.mayRun()) {
            tryMend();
            backoff = mendable().isEmpty() ? POLL_NANOS : Math.min(MAX_BACKOFF_NANOS, 2 * backoff);
            nextMend = store.settings.clock().nanos() + backoff;
        }
    }

    private void tryMend() {
        try {
            merger.mend(this::mendable);
        } catch (StaveException e) {
            store.logger.debug("could not merge a damaged segment", e);
        }
    }

    private List<Segment> mendable() {
        return damage.mendable((segment, blocker) -> {
            KeyBytes key = KeyBytes.of(Objects.requireNonNull(blocker.key()));
            Fingerprint hash = store.reads.fingerprint(key);
            Location at = new Location();
            return store.reads.findWhileOpen(hash.high, hash.low, key, at)
                    && at.segment == segment.handle()
                    && at.offset == blocker.offset();
        });
    }

    /** A failure counts only if the file is still in use afterwards, since a merge or a write may have deleted it. */
    private Verdict verify(String file) {
        boolean wasLost = store.segments.isLost(file); // it may be restored during the read
        try {
            Verdict verdict = read(file);
            if (verdict == Verdict.INTACT) {
                damage.remove(file);
            }
            return verdict;
        } catch (CorruptionException e) {
            if (!isInUse(file)) {
                return Verdict.GONE;
            }
            if (wasLost || store.segments.isLost(file)) {
                damage.add(e); // so that the next tick finds it
                return Verdict.LOST;
            }
            store.events.corruption(e);
            return Verdict.DAMAGED;
        } catch (IOException | StaveException e) {
            store.logger.debug("could not verify " + file, e);
            return Verdict.UNKNOWN;
        }
    }

    private Verdict read(String file) throws IOException {
        ensureOpen();
        if (BlobNames.parseBlob(file).isPresent()) {
            store.load.await();
            BlobReference blob = liveBlob(file);
            if (blob == null) {
                return Verdict.GONE;
            }
            BlobFile.verify(store.directory, blob, this::ensureOpen);
            return Verdict.INTACT;
        }
        Segment segment = store.segments.named(file);
        if (segment == null) {
            return SegmentNames.parse(file).isPresent() ? Verdict.GONE : Verdict.UNKNOWN;
        }
        if (segment.state() != Segment.State.SEALED) {
            return Verdict.UNKNOWN;
        }
        SegmentVerifier.scan(store.directory, segment.listed(), record -> ensureOpen());
        return Verdict.INTACT;
    }

    private boolean isInUse(String file) {
        return store.segments.named(file) != null || liveBlob(file) != null;
    }

    private @Nullable BlobReference liveBlob(String file) {
        long id = BlobNames.parseBlob(file).orElse(0);
        return liveBlobs().filter(blob -> blob.id() == id).findAny().orElse(null);
    }

    /** The file of an expired value may be gone before its key is swept. */
    private Stream<BlobReference> liveBlobs() {
        return store.liveBlobs.list().stream()
                .filter(live -> !store.clock.expired(live.expiry))
                .map(live -> live.blob);
    }

    /** Records the damaged files in the MANIFEST. Returns false if that has failed. */
    @CanIgnoreReturnValue
    public boolean save() {
        Set<Long> dead = new HashSet<>(damage.blobs());
        if (!dead.isEmpty() && store.load.isComplete()) {
            liveBlobs().forEach(blob -> dead.remove(blob.id()));
            damage.removeBlobs(dead);
        }
        Set<Long> segments = new HashSet<>();
        damage.segments().forEach(segment -> segments.add(segment.id()));
        try {
            store.manifestEditor.recordDamage(segments, damage.blobs());
            return true;
        } catch (StaveException e) {
            store.logger.debug("could not record the damaged files", e);
            return false;
        }
    }

    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
    }

    /** Changes whenever the damage may have. */
    public long passes() {
        return passes.get();
    }

    /** Whether any file has been damaged since the open. If not, the close has nothing to {@link #save}. */
    public boolean hasSeenDamage() {
        return seen;
    }

    /** Cancels a verification, and waits for the worker. Close the merger first. */
    public void close() {
        closed = true;
        worker.close();
    }
}
