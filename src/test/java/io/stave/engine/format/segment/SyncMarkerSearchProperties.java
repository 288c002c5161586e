package io.stave.engine.format.segment;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;

/** Property tests: sync markers are found at any offset, and nothing else is mistaken for one (I4). */
class SyncMarkerSearchProperties {

    private static final int LENGTH = RecordFormat.SYNC_MARKER_LENGTH;

    @Property(tries = 300)
    void searchFindsTheFurthestSyncMarkerAtAnyOffset(
            @ForAll @Size(max = 200) byte[] noise,
            @ForAll @Size(max = 100) byte[] more,
            @ForAll @IntRange(max = 400) int from)
            throws IOException {
        SegmentImage image = new SegmentImage().put("a", "1");
        int firstSynced = image.end();
        image.raw(noise);
        int first = image.end();
        image.syncMarker(firstSynced).raw(more);
        int secondSynced = first;
        int second = image.end();
        image.syncMarker(secondSynced).raw(noise);
        long expected = from <= second ? secondSynced : 0;
        assertEquals(expected, search(image, image.toBytes(), from));
        byte[] cut = Arrays.copyOf(image.toBytes(), second + LENGTH - 1);
        assertEquals(from <= first ? firstSynced : 0, search(image, cut, from));
    }

    @Example
    void searchFindsSyncMarkerSpanningTwoReadBuffers() throws IOException {
        int window = 1024 * 1024;
        for (int start = window - LENGTH - 1; start <= window + 1; start++) {
            SegmentImage image = new SegmentImage();
            image.raw(new byte[start - image.end()]).syncMarker(100).raw(new byte[50]);
            assertEquals(100, search(image, image.toBytes(), 0), "at " + start);
        }
    }

    @Example
    void syncMarkerSearchStopsAfterOneMiBOfZeros() throws IOException {
        int window = 1024 * 1024;
        SegmentImage image = new SegmentImage().put("a", "1");
        int first = image.end();
        image.syncMarker(first).raw(new byte[window - 500]).syncMarker(first + 1);
        assertEquals(first + 1, beforeZeros(image, 64), "a run of zeros shorter than the read buffer is skipped");
        image.raw(new byte[2 * window + 100]).syncMarker(first + 2).raw(new byte[100]);
        assertEquals(first + 1, beforeZeros(image, 64));
        assertEquals(first + 2, search(image, image.toBytes(), 64));
        assertEquals(0, beforeZeros(image, image.end() - 3L * window / 2), "only zeros follow");
    }

    private static long beforeZeros(SegmentImage image, long from) throws IOException {
        return SyncMarkerSearch.furthestBeforeZeros(
                image.file(image.toBytes()), image.header.storeId(), image.header.segmentId(), from);
    }

    @Property(tries = 50)
    void everyBitFlipInvalidatesASyncMarker(@ForAll @Size(max = 50) byte[] noise) throws IOException {
        SegmentImage image = new SegmentImage().raw(noise);
        int at = image.end();
        byte[] bytes = image.syncMarker(at).toBytes();
        for (int bit = 8 * at; bit < 8 * (at + LENGTH); bit++) {
            bytes[bit >> 3] ^= (byte) (1 << (bit & 7));
            assertEquals(0, search(image, bytes, 0));
            bytes[bit >> 3] ^= (byte) (1 << (bit & 7));
        }
        assertEquals(at, search(image, bytes, 0));
    }

    @Example
    void syncMarkerBeyondItsOwnOffsetIsIgnored() throws IOException {
        SegmentImage image = new SegmentImage();
        assertEquals(0, search(image, image.syncMarker(image.end() + 1).toBytes(), 0));
    }

    /**
     * A value may contain any of a store's structures, and may be in a region where a scan has lost the record
     * boundaries.
     */
    @Example
    void logBytesEmbeddedInAValueAreNotParsedAsRecordsOrMarkers() throws IOException {
        SegmentImage source =
                new SegmentImage().put("victim", "old").syncMarker(64).put("other", "x");
        String copy = SegmentImage.text(source.toBytes()).substring(SegmentHeader.LENGTH);
        SegmentImage image = new SegmentImage()
                .put("a", "first")
                .put("b", copy + copy.repeat(20))
                .put("c", "last");
        byte[] bytes = image.toBytes();
        long value = image.records.get(1).end() - copy.length() * 21L;
        bytes[(int) image.records.get(1).offset()] ^= 1;
        var seen = new ArrayList<SegmentImage.Seen>();
        ScanResult result = image.scan(bytes, seen);
        assertEquals(image.records.subList(0, 1), seen);
        assertEquals(0, search(image, bytes, result.end()));
        assertEquals(0, search(image, bytes, value));
        // Even if the copy is at its original offset, in another segment or another store.
        for (SegmentHeader header : new SegmentHeader[] {
            new SegmentHeader(SegmentImage.STORE, 8, 1, 0), new SegmentHeader(new StoreId(1, 1), 7, 1, 0)
        }) {
            SegmentImage elsewhere = new SegmentImage(header);
            assertEquals(0, search(elsewhere, source.toBytes(), 0));
        }
        assertEquals(64, search(source, source.toBytes(), 0));
    }

    private static long search(SegmentImage image, byte[] bytes, long from) throws IOException {
        return SyncMarkerSearch.furthest(
                image.file(bytes), image.header.storeId(), image.header.segmentId(), from, bytes.length);
    }
}
