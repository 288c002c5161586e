package io.stave.engine.format.segment;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.io.PageExample;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;

/** Tests that the segment example in {@code docs/internals/FORMAT.md} matches what the code writes. */
class FormatPageTest {

    private static final Path PAGE = Path.of("docs/internals/FORMAT.md");
    private static final StoreId STORE = new StoreId(0x1716151413121110L, 0x1F1E1D1C1B1A1918L);
    private static final long SEGMENT = 7;

    /** 2030-01-01T00:00:00Z. */
    private static final long EXPIRY = 1_893_456_000_000L;

    private static SegmentImage example() {
        SegmentImage image = new SegmentImage(new SegmentHeader(STORE, SEGMENT, 41, 6));
        image.link(8192).put("apple", "red");
        int forced = image.end();
        return image.syncMarker(forced)
                .add(RecordKind.PUT, RecordFormat.CONTINUES | RecordFormat.EXPIRY, 42, EXPIRY, "pear", "green")
                .delete("apple");
    }

    @Test
    void documentedExampleMatchesWrittenBytes() throws IOException {
        PageExample.assertShown(PAGE, "segment", example().toBytes());
    }

    @Test
    void documentedExampleIsReadCorrectly() throws IOException {
        SegmentImage image = example();
        List<SegmentImage.Seen> seen = new ArrayList<>();
        ScanResult result = image.scan(image.toBytes(), seen);
        assertEquals(ScanResult.Stop.LIMIT, result.stop());
        assertEquals(image.records, seen);
        PageExample.assertContainsText(PAGE, String.format("`%016x`", result.digest()));
    }

    @Test
    void documentedChecksumsAreCorrect() throws IOException {
        byte[] bytes = example().toBytes();
        ByteBuffer file = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        for (int at = SegmentHeader.LENGTH; at < bytes.length; ) {
            int flags = RecordFormat.flags(file, at);
            int length = RecordFormat.length(
                    RecordFormat.keyLength(file, at),
                    RecordFormat.valueLength(file, at),
                    (flags & RecordFormat.EXPIRY) != 0);
            PageExample.assertContainsText(
                    PAGE,
                    String.format(
                            "| %d | %d | `%08x` | `%08x` | `%08x` |",
                            at,
                            length,
                            RecordFormat.checksum(file, at, length),
                            RecordFormat.mask(STORE, SEGMENT, at),
                            RecordFormat.storedChecksum(file, at)));
            at += length;
        }
    }

    @Test
    void documentedLimitsMatchTheCode() throws IOException {
        PageExample.assertContainsText(PAGE, String.format(Locale.ROOT, "1 to %,d", RecordFormat.MAX_KEY));
        PageExample.assertContainsText(PAGE, String.format(Locale.ROOT, "0 to %,d", RecordFormat.MAX_VALUE));
    }
}
