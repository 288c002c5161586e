package io.stave.engine.damage;

import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.scrub.ScrubState.Cursor;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.StepwiseVerifier;
import io.stave.engine.format.segment.StepwiseVerifier.Progress;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentIdentity;
import io.stave.engine.segments.SegmentVerifier;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.nio.ByteBuffer;

/** A file that the scrub verifies in steps. It is open only during a step, so merges and deletes never wait for it. */
sealed interface ScrubTarget {

    long id();

    String name();

    /** The offset of a cursor at its end. */
    long length();

    /** The cursor at its start. */
    Cursor start();

    /** Whether to pass over it: it is gone, or its damage is already known. */
    boolean isSkipped(Storage store);

    /** Whether the store still needs it. Asked after a failure, which counts only then. */
    boolean isInUse(Storage store);

    /**
     * Verifies about {@code bytes}, and returns the cursor after them.
     *
     * @throws io.stave.CorruptionException if they are damaged
     */
    Cursor verify(Storage store, Cursor from, long bytes) throws IOException;

    record OfSegment(ListedSegment segment, StepwiseVerifier verifier) implements ScrubTarget {

        @Override
        public long id() {
            return segment.id();
        }

        @Override
        public String name() {
            return SegmentNames.segment(segment.id());
        }

        @Override
        public long length() {
            return segment.length();
        }

        @Override
        public Cursor start() {
            return new Cursor(segment.id(), segment.digest(), 0, 0);
        }

        @Override
        public boolean isSkipped(Storage store) {
            Segment live = store.segments.unreplaced((int) segment.id());
            return live == null || live.damaged();
        }

        @Override
        public boolean isInUse(Storage store) {
            return store.segments.named(name()) != null;
        }

        @Override
        public Cursor verify(Storage store, Cursor from, long bytes) throws IOException {
            try (ReadableFile file = store.directory.openUncached(name())) {
                SegmentHeader header = SegmentIdentity.header(file, segment);
                SegmentVerifier.checkLength(file, segment);
                Progress before =
                        from.offset() == 0 ? Progress.start(segment.id()) : new Progress(from.offset(), from.digest());
                Progress after = verifier.verify(file, header, length(), before, bytes);
                if (after.offset() == length()) {
                    SegmentVerifier.checkDigest(file, segment, after.digest());
                }
                return new Cursor(segment.id(), segment.digest(), after.offset(), after.digest());
            }
        }
    }

    record OfBlob(LiveBlobs.Live live) implements ScrubTarget {

        @Override
        public long id() {
            return live.blob.id();
        }

        @Override
        public String name() {
            return live.blob.file();
        }

        @Override
        public long length() {
            return live.blob.length();
        }

        @Override
        public Cursor start() {
            return at(0);
        }

        private Cursor at(long offset) {
            return new Cursor(live.blob.id(), live.blob.tableChecksum(), offset, 0);
        }

        /** A new expiry also releases the record, but keeps the file. */
        @Override
        public boolean isSkipped(Storage store) {
            boolean maybeDead = store.liveBlobs.isReleased(live) || store.clock.expired(live.expiry);
            return store.damage.hasBlob(live.blob.id()) || (maybeDead && isDeleted(store));
        }

        private boolean isDeleted(Storage store) {
            try {
                return !store.directory.exists(name());
            } catch (IOException e) {
                return false; // the read decides
            }
        }

        /** The file of an expired value may be gone before its key is swept. */
        @Override
        public boolean isInUse(Storage store) {
            return store.liveBlobs.list().stream()
                    .anyMatch(other -> other.blob.id() == live.blob.id() && !store.clock.expired(other.expiry));
        }

        @Override
        public Cursor verify(Storage store, Cursor from, long bytes) throws IOException {
            BlobReference blob = live.blob;
            try (BlobFile file = BlobFile.open(store.directory.openUncached(name()), blob)) {
                ByteBuffer chunk = ByteBuffer.allocate(blob.chunkLength(0));
                long offset = from.offset();
                while (offset < length() && offset - from.offset() < bytes) {
                    file.read((int) (offset / blob.chunkLength()), chunk.clear());
                    offset += chunk.position();
                }
                return at(offset);
            }
        }
    }
}
