package io.stave.engine.write;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.TestSegments;
import io.stave.engine.storage.Publication;
import io.stave.engine.support.LogFile;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests races for one keydir slot between a writer and a merge or sweep (I7). */
class KeydirUpdaterTest {

    private static final Key KEY = KeyBytes.of(new byte[] {1});
    private static final long HIGH = 77;
    private static final int LOW = 7;

    private final SimulatedDirectory directory = new SimulatedDirectory();
    private final CompactKeydir keydir = new CompactKeydir(new KeydirMemory(directory, Runnable::run));
    private final Segment first = segment(1);
    private final Segment copy = segment(2);
    private final LiveSegments segments = new LiveSegments(List.of(first, copy));
    private final LiveBlobs blobs = new LiveBlobs();
    private final Publication publication = new Publication(0);
    private final KeydirUpdater keydirUpdater =
            new KeydirUpdater(keydir, new ReaderEpoch(), segments, blobs, publication, new Deaf(), offset -> {});

    /** The core works without any of the features that are built on it. */
    private static final class Deaf implements PublicationListener {
        @Override
        public @Nullable Runnable prepare(GroupRecords group) {
            return null;
        }

        @Override
        public void publishing(GroupRecords group) {}

        @Override
        public void put(long high, int low, Key key, @Nullable Location replaced, long expiry) {}

        @Override
        public void removed(long high, int low, Key key, Location record) {}

        @Override
        public void published(GroupRecords group) {}

        @Override
        public void abandoned() {}

        @Override
        public void expiring(long high, int low, Key key, Location record, long sequence) {}
    }

    @BeforeEach
    void publishAsTheLeaderWould() {
        publication.lock().lock();
    }

    @AfterEach
    void unlock() {
        publication.lock().unlock();
    }

    private Segment segment(long id) {
        return TestSegments.sealed(LogFile.STORE, id, directory.allocate(1), 10_000, 9);
    }

    private Location find() {
        Location found = new Location();
        assertTrue(keydir.find(HIGH, LOW, KEY, found));
        return found;
    }

    @Test
    void mergeUpdatesKeydirEntryOfUnchangedKey() {
        keydirUpdater.put(HIGH, LOW, KEY, first, 64, 100, RecordFormat.NO_EXPIRY, null);
        keydirUpdater.move(HIGH, LOW, KEY, find(), copy, 640, 100);
        assertEquals(640, find().offset);
        assertEquals(copy.handle(), find().segment);
        assertEquals(100, copy.liveBytes());
    }

    @Test
    void mergeDoesNotOverwriteKeydirEntryOfConcurrentPut() {
        keydirUpdater.put(HIGH, LOW, KEY, first, 64, 100, RecordFormat.NO_EXPIRY, null);
        Location seen = find();
        keydirUpdater.put(HIGH, LOW, KEY, first, 164, 100, RecordFormat.NO_EXPIRY, null);
        keydirUpdater.move(HIGH, LOW, KEY, seen, copy, 640, 100);
        assertEquals(164, find().offset);
        assertEquals(first.handle(), find().segment);
        assertEquals(0, copy.liveBytes());
        assertEquals(100, first.liveBytes());
    }

    @Test
    void mergeDoesNotRestoreKeydirEntryOfConcurrentlyDeletedKey() {
        keydirUpdater.put(HIGH, LOW, KEY, first, 64, 100, RecordFormat.NO_EXPIRY, null);
        Location seen = find();
        keydirUpdater.delete(HIGH, LOW, KEY, first, 30);
        keydirUpdater.move(HIGH, LOW, KEY, seen, copy, 640, 100);
        assertFalse(keydir.find(HIGH, LOW, KEY, new Location()));
    }

    @Test
    void expirySweepDoesNotRemoveConcurrentlyOverwrittenKey() {
        keydirUpdater.put(HIGH, LOW, KEY, first, 64, 100, 5, null);
        Location seen = find();
        keydirUpdater.put(HIGH, LOW, KEY, first, 164, 100, RecordFormat.NO_EXPIRY, null);
        assertFalse(keydirUpdater.expire(HIGH, LOW, KEY, seen, 1));
        assertEquals(164, find().offset);
        assertEquals(0, first.expiredBytes());
    }

    private static BlobReference blob(long id) {
        return new BlobReference(id, 1000, 512, 0);
    }

    @Test
    void blobIsReleasedWhenItsKeyIsOverwrittenOrDeleted() {
        keydirUpdater.put(HIGH, LOW, KEY, first, 64, 100, RecordFormat.NO_EXPIRY, blob(7));
        assertEquals(Location.BLOB, find().flags);
        assertFalse(blobs.anyUnreferenced());
        keydirUpdater.put(HIGH, LOW, KEY, first, 164, 100, RecordFormat.NO_EXPIRY, blob(8));
        assertEquals(List.of(blob(7)), blobs.takeUnreferenced());
        keydirUpdater.delete(HIGH, LOW, KEY, first, 30);
        assertEquals(List.of(blob(8)), blobs.takeUnreferenced());
        assertFalse(blobs.anyUnreferenced());
        assertTrue(blobs.list().isEmpty());
    }

    @Test
    void blobIsKeptIfTheNewRecordStillReferencesIt() {
        keydirUpdater.put(HIGH, LOW, KEY, first, 64, 100, RecordFormat.NO_EXPIRY, blob(7));
        keydirUpdater.put(HIGH, LOW, KEY, first, 164, 100, 5, blob(7));
        assertEquals(Location.BLOB | Location.EXPIRY, find().flags);
        assertFalse(blobs.anyUnreferenced());
        assertTrue(keydirUpdater.expire(HIGH, LOW, KEY, find(), 1));
        assertEquals(List.of(blob(7)), blobs.takeUnreferenced());
    }

    @Test
    void mergeMovesTheBlobReference() {
        keydirUpdater.put(HIGH, LOW, KEY, first, 64, 100, RecordFormat.NO_EXPIRY, blob(7));
        keydirUpdater.move(HIGH, LOW, KEY, find(), copy, 640, 100);
        assertEquals(Location.BLOB, find().flags);
        assertEquals(
                List.of(blob(7)), blobs.list().stream().map(live -> live.blob).toList());
        keydirUpdater.delete(HIGH, LOW, KEY, first, 30);
        assertEquals(List.of(blob(7)), blobs.takeUnreferenced());
    }

    @Test
    void blobOverwrittenDuringMergeIsReleased() {
        keydirUpdater.put(HIGH, LOW, KEY, first, 64, 100, RecordFormat.NO_EXPIRY, blob(7));
        Location seen = find();
        keydirUpdater.put(HIGH, LOW, KEY, first, 164, 100, RecordFormat.NO_EXPIRY, null);
        keydirUpdater.move(HIGH, LOW, KEY, seen, copy, 640, 100);
        assertEquals(List.of(blob(7)), blobs.takeUnreferenced());
        assertTrue(blobs.list().isEmpty());
    }
}
