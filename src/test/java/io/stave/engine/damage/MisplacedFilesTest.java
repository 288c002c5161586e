package io.stave.engine.damage;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.damage.DamageChecker.Verdict;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Silence;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests valid files in the wrong place (wrong id, another store, a newer release) and unexpected files (I4). */
class MisplacedFilesTest {

    private static final String FIRST = SegmentNames.segment(1);
    private static final String SECOND = SegmentNames.segment(2);

    private final StoreImage image = StoreImages.SMALL_CLOSED.get();
    private final StoreImage other = StoreImages.FOREIGN.get();

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    private static String hint(String segment) {
        return segment.replace(".seg", ".hint");
    }

    private DamagedStore store() {
        return new DamagedStore(image);
    }

    /** Checks both kinds of open, and returns the exception from the open for writing, or null. */
    private static @Nullable StaveException refusal(DamagedStore store) {
        Verdict read = new DamageChecker(store).read();
        Verdict written = new DamageChecker(store).write(true);
        try (Stave open =
                Engine.open(new DamageChecker(store).guarded(store.disk()), StoreImageBuilder.OPTIONS, INLINE)) {
            assertEquals(Verdict.AS_BEFORE, read);
            assertEquals(Verdict.AS_BEFORE, written);
            return null;
        } catch (StaveException e) {
            assertEquals(Verdict.REFUSED, written);
            return e;
        }
    }

    private static void assertCorrupt(String file, String expected, String actual, DamagedStore store) {
        CorruptionException e = assertInstanceOf(CorruptionException.class, refusal(store));
        assertEquals(file, e.file());
        assertEquals(expected, e.expected());
        assertEquals(actual, e.actual());
    }

    @Test
    void swappedSegmentsAreRejected() {
        assertCorrupt(FIRST, "file id 1", "2, a file that was renamed", store().swap(FIRST, SECOND));
    }

    @Test
    void swappedHintFilesAreIgnored() {
        DamagedStore store = store().swap(hint(FIRST), hint(SECOND));
        assertEquals(null, refusal(store));
        try (Stave open = Engine.open(store.disk(), StoreImageBuilder.OPTIONS, INLINE)) {
            RecoveryReport report = open.recoveryReport();
            assertEquals(2, report.hintsRejected().size(), report::toString);
            assertEquals(2, report.segmentsScanned(), report::toString);
        }
    }

    @Test
    void hintFileOfAnotherStoreIsIgnored() {
        assertEquals(null, refusal(store().put("foreign hint", hint(FIRST), other.file(hint(FIRST)))));
    }

    /** Such a hint comes from a copy that was taken of the open store and then recovered. */
    @Test
    void hintFileWrittenBeforeItsSegmentGrewIsIgnored() throws IOException {
        StoreImage longer = new StoreImageBuilder()
                .open()
                .put(0, 9)
                .put(1, 9)
                .remember()
                .put(0, 10)
                .put(2, 9)
                .delete(1)
                .close()
                .end("went on");
        SimulatedDirectory copy = new SimulatedDirectory();
        longer.earlier().get(0).forEach(copy::damage);
        Engine.open(copy, StoreImageBuilder.OPTIONS, INLINE).close();
        assertEquals(null, refusal(new DamagedStore(longer).put("older hint", hint(FIRST), copy.content(hint(FIRST)))));
    }

    @Test
    void segmentRenamedToAHintFileIsIgnored() {
        assertEquals(null, refusal(store().put("segment for a hint", hint(FIRST), image.file(FIRST))));
        assertCorrupt(
                FIRST, "magic STAVESEG", "STAVEHNT", store().put("hint for a segment", FIRST, image.file(hint(FIRST))));
    }

    @Test
    void segmentOfAnotherStoreIsRejected() {
        assertCorrupt(
                FIRST,
                "store id " + image.storeId(),
                other.storeId() + ", a file of another store",
                store().put("foreign segment", FIRST, other.file(FIRST)));
    }

    @Test
    void missingAndEmptySegmentsAreRejected() {
        int length = image.file(FIRST).length;
        assertCorrupt(FIRST, "a sealed segment of " + length + " bytes", "no file", store().delete(FIRST));
        assertCorrupt(FIRST, "a header of 64 bytes", "0 bytes", store().length(FIRST, 0));
        assertCorrupt(FIRST, length + " bytes", "64 bytes", store().length(FIRST, 64));
    }

    @Test
    void missingManifestIsRejectedIfDataExists() {
        assertCorrupt(
                "MANIFEST",
                "a manifest, because the directory holds " + hint(FIRST),
                "no file",
                store().delete("MANIFEST"));
        assertCorrupt("MANIFEST", "a header of 64 bytes", "0 bytes", store().length("MANIFEST", 0));
    }

    @Test
    void newerFileFormatFailsOpenExceptForHintFiles() {
        for (String file : new String[] {FIRST, "MANIFEST"}) {
            FormatVersionException e = assertInstanceOf(
                    FormatVersionException.class,
                    refusal(store().put("newer", file, DamageKind.newer(image.file(file)))));
            assertEquals(file, e.file());
            assertEquals(9, e.found());
        }
        assertEquals(null, refusal(store().put("newer", hint(FIRST), DamageKind.newer(image.file(hint(FIRST))))));
    }

    @Test
    void unreadableFileFailsOpenUnlessItIsAHintFile() {
        for (String file : new String[] {FIRST, "MANIFEST"}) {
            StoreIOException e = assertInstanceOf(StoreIOException.class, refusal(store().unreadable(file)));
            assertEquals(true, e.getMessage().contains(file), e::getMessage);
        }
        assertEquals(null, refusal(store().unreadable(hint(FIRST))));
        assertEquals(
                null, refusal(store().unreadable("OWNER").unreadable("STATS").unreadable("RESERVE")));
    }

    /** A renamed copy proves nothing, so it is deleted like any crash leftover. */
    @Test
    void segmentCopyNotInTheManifestIsDeleted() {
        assertEquals(null, refusal(store().put("copy", SegmentNames.segment(3), image.file(FIRST))));
        assertEquals(null, refusal(store().put("copy", hint(SegmentNames.segment(3)), image.file(hint(FIRST)))));
        assertEquals(null, refusal(store().put("garbage", SegmentNames.segment(-1), new byte[500])));
    }

    /** No crash can leave such a file, so the store must not delete it, and something is wrong. */
    @Test
    void strayForeignSegmentFailsOpenAndIsNotDeleted() {
        assertCorrupt(
                SegmentNames.segment(7),
                "store id " + image.storeId(),
                other.storeId() + ", a file of another store",
                store().put("foreign", SegmentNames.segment(7), other.file(FIRST)));
    }

    @Test
    void strayNewerFormatSegmentFailsOpenAndIsNotDeleted() {
        String name = SegmentNames.segment(7);
        FormatVersionException e = assertInstanceOf(
                FormatVersionException.class, refusal(store().put("newer", name, DamageKind.newer(image.file(FIRST)))));
        assertEquals(name, e.file());
    }

    /** Otherwise the store would start empty and delete all data as crash leftovers. */
    @Test
    void manifestOfAnotherEmptyStoreIsRejected() {
        StoreImage empty = new StoreImageBuilder().open().close().end("empty");
        CorruptionException e = assertInstanceOf(
                CorruptionException.class, refusal(store().put("foreign", "MANIFEST", empty.file("MANIFEST"))));
        assertEquals(FIRST, e.file());
    }

    @Test
    void unrelatedFilesAreNotTouched() throws IOException {
        DamagedStore store =
                store().put("foreign", "notes.txt", new byte[] {1}).put("foreign", "1.seg", new byte[] {2});
        assertEquals(null, refusal(store));
        SimulatedDirectory disk = store.disk();
        Engine.open(disk, StoreImageBuilder.OPTIONS, INLINE).close();
        assertNotNull(disk.content("notes.txt"));
        assertNotNull(disk.content("1.seg"));
    }
}
