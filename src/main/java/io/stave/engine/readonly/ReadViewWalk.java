package io.stave.engine.readonly;

import io.stave.CorruptionException;
import io.stave.StoredRecord;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.MappedFile;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Visits every record of a view, segment by segment, and reports whether each is live. Reads through the mappings,
 * which survive deletion of the files. The view must not change during the walk. Not thread-safe.
 */
final class ReadViewWalk implements StoredRecord {

    private final KeyHash hash;
    private final ExpiryClock clock;
    private final SecondaryView view;
    private final ReadPath reads;
    private final BlobFiles blobs;

    private final SegmentWalk walk = new SegmentWalk();
    private final Fingerprint fingerprint = new Fingerprint();
    private final KeySlice key = new KeySlice();
    private final Location location = new Location();

    // The current record.
    private Segment segment;
    private RecordCursor record;

    @SuppressWarnings("NullAway.Init") // set before the first record is visited
    ReadViewWalk(KeyHash hash, ExpiryClock clock, SecondaryView view, ReadPath reads, BlobFiles blobs) {

        this.reads = reads;
        this.blobs = blobs;
        this.hash = hash;
        this.clock = clock;
        this.view = view;
    }

    void walk(Visitor visitor) throws IOException {
        for (Segment next : view.segments().list()) {
            segment = next;
            for (long from = SegmentHeader.LENGTH; from < next.length(); ) {
                from = walk(visitor, from);
            }
        }
    }

    /** Visits records from an offset until the end or a corrupt record. Returns the offset at which to resume. */
    private long walk(Visitor visitor, long from) throws IOException {
        walk.open(new MappedFile(segment.name(), segment.mapping()), segment, from, segment.length());
        try {
            for (RecordCursor next = next(); next != null; next = next()) {
                record = next;
                visitor.record(this);
            }
            return segment.length();
        } catch (Damage e) {
            long resumeAt = segment.hint().recordAfter(e.found.offset(), segment.length());
            visitor.damaged(e.found, resumeAt - e.found.offset());
            return resumeAt;
        } finally {
            walk.close();
        }
    }

    /** Distinguishes corruption found by the walk from exceptions thrown by the visitor. */
    private static final class Damage extends Exception {
        private static final long serialVersionUID = 1L;
        private final CorruptionException found;

        Damage(CorruptionException found) {
            super(found);
            this.found = found;
        }
    }

    private @Nullable RecordCursor next() throws IOException, Damage {
        try {
            return walk.next();
        } catch (CorruptionException e) {
            throw new Damage(e);
        }
    }

    @Override
    public Fate fate() {
        if (record.tombstone()) {
            return Fate.TOMBSTONE;
        }
        hash.hash(record.buffer(), record.keyPosition(), record.keyLength(), fingerprint);
        key.at(record.buffer(), record.keyPosition(), record.keyLength());
        boolean newest = reads.findPublished(fingerprint.high, fingerprint.low, key, location)
                && location.segment == segment.handle()
                && location.offset == record.offset();
        if (!newest) {
            return Fate.DEAD;
        }
        return clock.expired(record.expiry()) ? Fate.EXPIRED : Fate.LIVE;
    }

    @Override
    public long segmentId() {
        return segment.id();
    }

    @Override
    public long offset() {
        return record.offset();
    }

    @Override
    public int length() {
        return record.length();
    }

    @Override
    public long version() {
        return record.sequence();
    }

    @Override
    public int keyLength() {
        return record.keyLength();
    }

    @Override
    public long valueLength() {
        return inBlob() ? reference().length() : record.valueLength();
    }

    @Override
    public boolean inBlob() {
        return record.kind() == RecordFormat.BLOB;
    }

    @Override
    public @Nullable String blobFile() {
        return inBlob() ? reference().file() : null;
    }

    private BlobReference reference() {
        return blobs.reference(record.value());
    }

    @Override
    public byte[] key() {
        return record.key();
    }

    @Override
    public byte[] value() {
        return inBlob() ? blobs.readAll(blobs.open(reference())) : record.value();
    }

    @Override
    public @Nullable Instant expiry() {
        return ExpiryClock.instant(record.expiry());
    }
}
