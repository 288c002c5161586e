package io.stave.engine.changes;

import io.stave.Change;
import io.stave.Changes;
import io.stave.CorruptionException;
import io.stave.StoreIOException;
import io.stave.ValueTooLargeException;
import io.stave.blob.BlobReference;
import io.stave.engine.changes.ChangeSearch.Place;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.range.SegmentReplacedException;
import io.stave.engine.read.ReadPath;
import io.stave.io.FileErrors;
import io.stave.keydir.Fingerprint;
import io.stave.keydir.KeyRange;
import io.stave.keydir.Location;
import io.stave.segment.RecordCursor;
import io.stave.segment.RecordFormat;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads the changes that one {@link ChangeSearch} after the other has found. It holds no file: if a merge takes away
 * what is to be read, it searches again behind the last change.
 */
final class ChangeCursor implements Changes.Cursor {

    private final StoreChanges.Store store;
    private final ChangeSource source;
    private final ReadPath reads;
    private final boolean values;
    private final ChangeSearch search;

    private final Fingerprint fingerprint = new Fingerprint();
    private final KeyRange range = new KeyRange();
    private final Location present = new Location();

    /** What the last search has found, and how much of it was read. */
    private List<Place> places = List.of();

    private int next;

    /** Whether {@link #settle} has not been called yet for the last search. */
    private boolean reading;

    /** Deletes up to here are of no interest: whoever begins with nothing has none of the keys. */
    private final long empty;

    /** Every change up to here was returned, or is shown by a newer one. */
    private long position;

    private long version;
    private volatile boolean closed;

    /** Begins behind a version; {@code most} is how many changes are looked for at a time. */
    ChangeCursor(StoreChanges.Store store, byte[] prefix, boolean values, long version, int most) {
        this.store = store;
        this.source = store.source();
        this.reads = store.reads();
        this.values = values;
        this.search = new ChangeSearch(reads, prefix, most);
        this.empty = version == 0 ? source.from() : 0;
        this.position = version;
        this.version = version;
    }

    @Override
    public @Nullable Change next(Duration wait) {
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
    public void close() {
        closed = true;
    }

    /** Returns the next change that there is by now, or null. */
    private @Nullable Change find() {
        while (true) {
            if (closed) {
                throw new IllegalStateException("the cursor is closed");
            }
            try {
                while (next < places.size()) {
                    Change change = read(places.get(next));
                    passed();
                    if (change != null) {
                        return change;
                    }
                }
                settle();
                if (!search()) {
                    return null;
                }
            } catch (SegmentReplacedException e) {
                forget();
            } catch (CorruptionException | ValueTooLargeException e) {
                if (next < places.size()) {
                    passed(); // this one was told, and the next call goes on
                }
                throw e instanceof CorruptionException damage ? store.events().corruption(damage) : e;
            } catch (IOException e) {
                forget();
                throw new StoreIOException("reading the changes of the store failed: " + FileErrors.describe(e), e);
            }
        }
    }

    private void forget() {
        places = List.of();
        next = 0;
        reading = false;
    }

    private void passed() {
        position = places.get(next).sequence();
        next++;
    }

    /** Everything that the last search has found was read. If that was all there is, the version moves on. */
    private void settle() {
        if (reading && search.complete()) {
            search.passed();
            position = Math.max(search.reached(), empty);
            version = position;
        }
        forget();
    }

    /** Looks for changes behind the position; returns whether there are any. */
    private boolean search() throws IOException {
        source.follow();
        ChangeSource.Moment moment = source.now();
        StoreChanges.refuseUnlessComplete(source, Math.max(position, empty));
        places = search.find(moment, position);
        reading = true;
        if (places.isEmpty()) {
            settle();
            return false;
        }
        return true;
    }

    /** Returns what a record says, or null if a newer one of its key is found too. */
    private @Nullable Change read(Place place) throws SegmentReplacedException {
        RecordCursor record = reads.record(place.segment(), place.offset(), place.length());
        if (record == null) {
            throw new SegmentReplacedException(place.segment().name());
        }
        if (record.tombstone() && !source.hasDeletes()) {
            return null;
        }
        store.hash().hash(record.buffer(), record.keyPosition(), record.keyLength(), fingerprint);
        range.at(record.buffer(), record.keyPosition(), record.keyLength());
        boolean newest = isNewest(place);
        if (!newest && search.covers(present)) {
            return null;
        }
        byte[] value = null;
        boolean deleted = record.tombstone();
        if (values && !deleted) {
            value = record.kind() == RecordFormat.BLOB ? large(place, record.value()) : record.value();
            deleted = value == null;
        }
        return new Change(
                record.key(), record.sequence(), deleted, value, ExpiryClock.instant(deleted ? 0 : record.expiry()));
    }

    /** Looks up the key of the record that is being read; {@link #present} is where its newest record lies, if any. */
    private boolean isNewest(Place place) {
        present.segment = 0; // no segment has this handle
        return reads.findWhileOpen(fingerprint.high, fingerprint.low, range, present)
                && present.segment == place.segment().handle()
                && present.offset == place.offset();
    }

    /** Reads a large value; returns null if it is gone because the key was written or deleted since, or has expired. */
    private byte @Nullable [] large(Place place, byte[] reference) {
        try {
            return store.blobs().whole(store.blobs().open(reference));
        } catch (CorruptionException | StoreIOException e) {
            if (isGone(reference) && !isNewest(place)) {
                return null;
            }
            throw e;
        }
    }

    private boolean isGone(byte[] reference) {
        BlobReference blob = store.blobs().reference(reference);
        try {
            return !reads.directory().exists(blob.file());
        } catch (IOException e) {
            return false;
        }
    }
}
