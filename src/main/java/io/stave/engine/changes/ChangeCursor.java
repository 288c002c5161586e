package io.stave.engine.changes;

import io.stave.Change;
import io.stave.Changes;
import io.stave.CorruptionException;
import io.stave.StoreIOException;
import io.stave.ValueTooLargeException;
import io.stave.engine.changes.ChangeSearch.End;
import io.stave.engine.changes.ChangeSearch.Place;
import io.stave.engine.changes.ChangeSearch.Window;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.FileErrors;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.SegmentReplacedException;
import io.stave.engine.segments.Drops;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The implementation of a change feed cursor. It returns the records that a {@link ChangeSearch} finds, one window (a
 * bounded range of sequences) at a time. It pins no files: if a merge replaces a segment, it searches again from the
 * last change.
 *
 * <p>The cursor tracks two sequences. The <em>position</em>, where it resumes, advances with every record. The
 * <em>version</em> advances only when the changes returned so far add up to a consistent state of the store. That is
 * the case at the end of the log, and at the end of a batch if the cursor is <em>exact</em>: it has skipped no write
 * other than those superseded within the same window. It also waits for the tombstones of a drop.
 */
final class ChangeCursor implements Changes.Cursor {

    private final StoreChanges feed;
    private final StoreChanges.Store store;
    private final ChangeSource source;
    private final ReadPath reads;
    private final boolean values;
    private final boolean deletes;
    private final ChangeSearch search;

    private final Fingerprint fingerprint = new Fingerprint();
    private final Location newest = new Location();

    private @Nullable Window window;
    private int next;

    private boolean exact;

    /** The unfinished drops just after the window's state was taken. Their deletes come later. */
    private Drops drops = Drops.NONE;

    /** Whether a record in this window was skipped in favor of one in a later window. */
    private boolean skippedAhead;

    /**
     * Whether that later record, or one before the baseline, may not be durable yet, so that the head would lack it.
     */
    private boolean needsSync;

    /** Whether this window may lack such a record, because the store has stopped and cannot sync it. */
    private boolean headIsBehind;

    // See ResumeToken.
    private final long baseline;
    private long position;
    private long version;
    private long witness;
    private long epoch;

    private volatile boolean closed;

    ChangeCursor(
            StoreChanges feed,
            StoreChanges.Store store,
            boolean values,
            boolean deletes,
            ChangeSearch search,
            ResumeToken start) {
        this.feed = feed;
        this.store = store;
        this.source = store.source();
        this.reads = store.reads();
        this.values = values;
        this.deletes = deletes;
        this.search = search;
        this.baseline = start.baseline();
        this.position = start.position();
        this.version = start.version();
        this.witness = start.witness();
        this.epoch = start.epoch();
        this.exact = position == version;
        this.needsSync = version < baseline;
    }

    @Override
    public @Nullable Change next(Duration wait) {
        StackGuard.ensureRoom();
        Change change = find();
        return change != null || wait.isZero() || wait.isNegative() ? change : source.await(this::find, nanos(wait));
    }

    private static long nanos(Duration wait) {
        try {
            return wait.toNanos();
        } catch (ArithmeticException e) {
            return Long.MAX_VALUE;
        }
    }

    @Override
    public long version() {
        return version;
    }

    @Override
    public String token() {
        StackGuard.ensureRoom();
        return new ResumeToken(store.id(), epoch, witness, position, version, baseline).encode();
    }

    @Override
    public void close() {
        if (!closed) {
            closed = true;
            source.wake();
        }
    }

    private void ensureOpen() {
        if (closed) {
            throw new IllegalStateException("the cursor is closed");
        }
    }

    /** Returns the next durable change, or null if there is none yet. */
    private @Nullable Change find() {
        while (true) {
            ensureOpen();
            try {
                Window current = window == null ? search() : window;
                while (next < current.places().size()) {
                    Change change = consume(current.places().get(next));
                    if (change != null) {
                        return change;
                    }
                }
                finish(current);
                if (current.end() == End.HEAD && current.places().isEmpty()) {
                    return null;
                }
            } catch (SegmentReplacedException e) {
                abandonWindow();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return null;
            } catch (CorruptionException e) {
                throw store.events().corruption(e);
            } catch (IOException e) {
                abandonWindow();
                throw new StoreIOException("reading the changes of the store failed: " + FileErrors.describe(e), e);
            }
        }
    }

    private Window search() throws IOException {
        feed.follow();
        needsSync = needsSync && !source.sync();
        long sealed = source.history().last();
        ChangeSource.DurableState moment = source.now();
        drops = reads.drops();
        feed.checkComplete(Math.max(position, baseline));
        StoreChanges.checkSameHistory(source, witness, epoch);
        Window found = search.find(moment, position, exact);
        if (found.end() == End.HEAD && drops.haveExisted()) { // merges remove the record that ends a drop
            found = new Window(found.places(), Math.max(found.last(), Math.min(sealed, moment.version())), End.HEAD);
        }
        headIsBehind = needsSync;
        exact &= found.end() != End.MERGED;
        skippedAhead = false;
        dependOn(found.last());
        window = found;
        next = 0;
        return found;
    }

    private void dependOn(long sequence) {
        if (sequence > witness) {
            witness = sequence;
            epoch = source.history().idAt(sequence);
        }
    }

    private void finish(Window consumed) {
        window = null;
        position = consumed.last();
        boolean head = consumed.end() == End.HEAD && !headIsBehind;
        exact = !skippedAhead && (exact || head);
        if (head) {
            position = Math.max(position, baseline);
        }
        boolean whole = exact && (head || consumed.end() == End.BATCH) && position >= baseline;
        if (whole && drops.areDelivered(Math.max(version, baseline), position)) {
            version = position;
        }
    }

    /** Records may have been skipped in favor of later ones in the window, so the consumer is no longer exact. */
    private void abandonWindow() {
        exact &= window == null;
        window = null;
    }

    /** Returns the change for a record, or null if it is skipped. Advances unless a retry could succeed. */
    private @Nullable Change consume(Place place) throws SegmentReplacedException, InterruptedException {
        Change change;
        try {
            change = read(place);
        } catch (CorruptionException | ValueTooLargeException e) {
            pass(place);
            throw e;
        }
        pass(place);
        return change;
    }

    private void pass(Place place) {
        position = place.sequence();
        next++;
    }

    private @Nullable Change read(Place place) throws SegmentReplacedException, InterruptedException {
        Change known = place.change();
        if (known != null && reads.liveSegments().isUnreplaced(place.segment())) {
            return isSkipped(place, known.key(), known.deleted()) ? null : known;
        }
        RecordCursor record = reads.points().record(place.segment(), place.offset(), place.length());
        if (record == null) {
            throw new SegmentReplacedException(place.segment().name());
        }
        if (isSkipped(place, record.key(), record.tombstone())) {
            return null;
        }
        if (record.tombstone()) {
            return deletion(record);
        }
        if (values && record.kind() == RecordKind.BLOB) {
            return readBlob(record);
        }
        return put(record, values ? record.value() : null);
    }

    private static Change deletion(RecordCursor record) {
        return new Change(record.key(), record.sequence(), true, null, null);
    }

    private static Change put(RecordCursor record, byte @Nullable [] value) {
        return new Change(record.key(), record.sequence(), false, value, ExpiryClock.instant(record.expiry()));
    }

    /** Whether to skip a record, because it is an unwanted delete or a newer one for its key will follow. */
    private boolean isSkipped(Place place, byte[] keyBytes, boolean tombstone) {
        if (tombstone && !deletes) {
            return true;
        }
        KeyBytes key = KeyBytes.of(keyBytes);
        store.hash().hash(keyBytes, 0, keyBytes.length, fingerprint);
        boolean present = reads.findWhileOpen(fingerprint.high, fingerprint.low, key, newest);
        if (present && newest.segment == place.segment().handle() && newest.offset == place.offset()) {
            return false;
        }
        if (present && search.inWindow(newest)) {
            return true;
        }
        boolean durable = present && search.isDurable(newest);
        boolean catchingUp = window != null && window.end() != End.HEAD;
        if (durable && catchingUp && !deletes) {
            dependOn(source.visible()); // puts alone never form a consistent state, so the version may advance
            return true;
        }
        // Merges may silently drop deletes up to the baseline, so return only live values from that range.
        boolean dead = place.sequence() <= baseline
                && !tombstone
                && (!present || durable || newestVersion(keyBytes) != place.sequence());
        if (dead || (durable && catchingUp && !exact)) {
            needsSync |= !durable;
            skipAhead();
            return true;
        }
        return false;
    }

    private void skipAhead() {
        skippedAhead = true;
        dependOn(source.visible());
    }

    /**
     * The version of the key's latest record, or 0 if it is absent. Unlike the location, it is stable across merges.
     */
    private long newestVersion(byte[] key) {
        ObservedVersion observed = reads.points().observe(fingerprint.high, fingerprint.low, KeyBytes.of(key), true);
        return observed == null ? 0 : observed.version();
    }

    private @Nullable Change readBlob(RecordCursor record) throws InterruptedException {
        BlobReference blob = store.blobs().reference(record.value());
        try {
            if (blob.length() < Runtime.getRuntime().maxMemory()) {
                return put(record, store.blobs().readAll(store.blobs().open(blob)));
            }
        } catch (ValueTooLargeException | OutOfMemoryError e) {
            // Reported below, with the key.
        } catch (CorruptionException | StoreIOException e) {
            if (exists(blob)) {
                throw e;
            }
        }
        if (exists(blob)) {
            throw new ValueTooLargeException(blob.length(), put(record, null));
        }
        return withoutBlob(record, blob);
    }

    /** A blob is deleted as soon as its value has expired, or a newer write of its key is durable. */
    private @Nullable Change withoutBlob(RecordCursor record, BlobReference blob) throws InterruptedException {
        if (!source.eventually(() -> {
            ensureOpen();
            return hasExpired(record) || newestVersion(record.key()) != record.sequence();
        })) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            throw new CorruptionException(
                    blob.file(),
                    0,
                    "a blob of " + blob.length() + " bytes",
                    "no file",
                    "Only the key of this value is affected. Put the value again,"
                            + " or take it from your backups with 'stave repair --from'.");
        }
        skipAhead();
        // On a full disk, and up to release 0.8, no tombstone follows.
        boolean expired = record.hasExpiry() && newestVersion(record.key()) <= record.sequence();
        return expired && deletes ? deletion(record) : null;
    }

    private boolean hasExpired(RecordCursor record) {
        return record.hasExpiry() && store.clock().expired(record.expiry());
    }

    private boolean exists(BlobReference blob) {
        try {
            return reads.directory().exists(blob.file());
        } catch (IOException e) {
            // Not an exception after which the cursor skips the change.
            throw new StoreIOException("cannot look for " + blob.file() + ": " + FileErrors.describe(e), e);
        }
    }
}
