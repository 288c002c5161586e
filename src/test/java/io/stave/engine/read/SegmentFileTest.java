package io.stave.engine.read;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class SegmentFileTest {

    /** The rest of the mapping is a hole. On tmpfs, reading that allocates a page, which fails if the disk is full. */
    @Test
    void readEndsWithTheLastRecordOfAnActiveSegment() throws IOException {
        try (Stave store = Engine.open(new SimulatedDirectory(), Options.defaults(), INLINE)) {
            store.put(new byte[] {1}, new byte[] {2});
            ReadPath reads = ((Engine) store).transactions().reads();
            Segment active = reads.segments().get(0);
            SegmentFile file = new SegmentFile(reads, active, replaced -> {
                throw new AssertionError();
            });
            assertTrue(active.mapping().length() > file.length() + 128);

            ByteBuffer target = ByteBuffer.allocate(128);
            assertEquals(10, file.read(target, file.length() - 10));
            assertEquals(10, target.position());
            assertEquals(128, target.limit());
            assertEquals(0, file.read(target, file.length()));
            assertEquals(0, file.read(target, file.length() + 1));
        }
    }
}
