package io.stave.engine.format.hint;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.PageExample;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.HintBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests that {@code hints/FORMAT.md} and the golden file both show the hint of the example segment in
 * {@code docs/internals/FORMAT.md}.
 */
class HintPageTest {

    private static final Path PAGE = Path.of("hints/FORMAT.md");
    private static final Path SEGMENT_PAGE = Path.of("docs/internals/FORMAT.md");
    private static final Path GOLDEN = Path.of("hints/golden-v3.hint");
    private static final Path GOLDEN_1 = Path.of("hints/golden-v1.hint");

    private static final ListedSegment SEGMENT = ListedSegment.sealed(
            new StoreId(0x1716151413121110L, 0x1F1E1D1C1B1A1918L), 7, 194, 0x12FEBD11CED46EBCL, 41, 43);

    /** The secret of the MANIFEST in {@code docs/internals/FORMAT.md}. */
    private static final KeyHash HASH = new KeyHash(0x2726252423222120L, 0x2F2E2D2C2B2A2928L);

    private static final long APPLE = 0xF6D7E68782A829EEL;
    private static final long PEAR = 0xC76CBA6642C04FC0L;

    @Test
    void documentedExampleMatchesGoldenFile() throws IOException {
        PageExample.assertShown(PAGE, "hint", Files.readAllBytes(GOLDEN));
    }

    @Test
    void documentedExampleIsHintOfExampleSegment() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        directory.damage(SegmentNames.segment(SEGMENT.id()), PageExample.bytes(SEGMENT_PAGE, "segment"));
        new HintBuilder(directory, HASH).build(SEGMENT);
        PageExample.assertShown(PAGE, "hint", directory.content(HintFile.name(SEGMENT.id())));
    }

    /** Version 1 entries are in segment order, version 3 entries in key order. */
    @Test
    void goldenFilesOfAllVersionsAreReadable() throws Exception {
        HintEntry pear = new HintEntry(1, 1, 42, 132, 37, 1_893_456_000_000L, "pear");
        HintEntry apple = new HintEntry(2, 0, 43, 169, 25, 0, "apple");
        assertRead(GOLDEN_1, List.of(pear, apple));
        assertRead(GOLDEN, List.of(apple, pear));
    }

    private static void assertRead(Path golden, List<HintEntry> expected) throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        directory.damage(HintFile.name(SEGMENT.id()), Files.readAllBytes(golden));
        List<HintEntry> seen = new ArrayList<>();
        try (HintReader reader =
                HintReader.open(directory, SEGMENT.storeId(), SEGMENT.id(), SEGMENT.length(), SEGMENT.digest())) {
            reader.read(entry -> seen.add(HintEntry.of(entry)));
            assertEquals(expected, seen);
            KeyFilter filter = reader.filter();
            assertTrue(filter.mayContain(APPLE));
            assertTrue(filter.mayContain(PEAR));
            assertFalse(filter.mayContain(0));
        }
    }
}
