package io.stave.engine.readonly;

import io.stave.StoredRecord;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordKind;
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
        SegmentWalk.DamageHandler skip = damage -> {
            long resumeAt = segment.hint().recordAfter(damage.offset(), segment.length());
            visitor.damaged(damage, resumeAt - damage.offset());
            return resumeAt;
        };
        for (Segment listed : view.segments().list()) {
            segment = listed;
            if (listed.length() > SegmentHeader.LENGTH) {
                walkSegment(visitor, skip);
            }
        }
    }

    private void walkSegment(Visitor visitor, SegmentWalk.DamageHandler skip) throws IOException {
        walk.open(new MappedFile(segment.name(), segment.mapping()), segment, SegmentHeader.LENGTH, segment.length());
        try {
            for (RecordCursor next = walk.nextIntact(skip); next != null; next = walk.nextIntact(skip)) {
                record = next;
                visitor.record(this);
            }
        } finally {
            walk.close();
        }
    }

    @Override
    public Fate fate() {
        if (record.tombstone()) {
            return Fate.TOMBSTONE;
        }
        hash.hash(record.buffer(), record.keyPosition(), record.keyLength(), fingerprint);
        key.at(record.buffer(), record.keyPosition(), record.keyLength());
        boolean newest = reads.findVisible(fingerprint.high, fingerprint.low, key, location)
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
        return record.kind() == RecordKind.BLOB;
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
