package io.stave.engine.segments;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Location;
import org.junit.jupiter.api.Test;

class LiveBlobsTest {

    /** Otherwise every later write would check whether it replaces a blob. */
    @Test
    void blobIsFreedIfKeyIsDeletedDuringAMerge() {
        LiveBlobs blobs = new LiveBlobs();
        Location original = new Location();
        original.segment = 1;
        original.offset = 64;
        blobs.add(original.segment, original.offset, new BlobReference(3, 1000, 512, 0), RecordFormat.NO_EXPIRY);
        assertTrue(blobs.addCopy(original, 2, 64));
        blobs.release(original, null);
        assertFalse(blobs.isEmpty());
        assertTrue(blobs.list().isEmpty(), "a checkpoint would look for the deleted file");
        blobs.remove(2, 64);
        assertTrue(blobs.isEmpty());
    }
}
