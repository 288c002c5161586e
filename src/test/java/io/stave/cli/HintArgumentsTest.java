package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the arguments of the hint commands, and that ids and commands in their output are valid input. */
class HintArgumentsTest {

    private static final Path DAMAGED = Path.of("hints", "damaged");
    private static final Path INTACT = Path.of("hints", "golden-v3.hint");

    @TempDir
    Path directory;

    private static String assertPrints(int code, String expected, Object... arguments) {
        CommandResult run = CommandResult.of(arguments);
        String printed = (run.out() + run.err()).replaceAll(" +", " ");
        assertEquals(code, run.code(), run::toString);
        assertTrue(printed.contains(expected), run::toString);
        return printed;
    }

    @Test
    void displayedSegmentIdSelectsTheSameSegment() {
        try (Stave store =
                Stave.open(directory, Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual()))) {
            for (byte i = 0; i < 20; i++) {
                store.put(new byte[] {i}, new byte[3500]);
            }
        }
        assertPrints(0, "\n 18 #", "info", directory);
        assertPrints(0, "\n 18 0000000000000012.seg", "hint", "verify", directory);
        assertPrints(0, "segment 18, ", "segment", "show", directory, 18);
        for (String name : List.of("18", "0000000000000012", "0000000000000012.hint", "0000000000000012.seg")) {
            assertPrints(0, "0000000000000012.hint\n", "hint", "show", directory, name);
            assertPrints(0, "segment 18, sealed", "hint", "show", directory, name);
        }
    }

    @Test
    void suggestedCommandRepairsTheHint() throws IOException {
        Path store = GoldenStore.copy(directory);
        Files.write(store.resolve("0000000000000002.hint"), new byte[0]);
        String report = assertPrints(3, "unknown hint damaged", "hint", "verify", store);
        Matcher advice = Pattern.compile("run 'stave (.*)'").matcher(report);
        assertTrue(advice.find(), report);
        assertPrints(0, "rebuilt", (Object[]) advice.group(1).split(" "));
        assertPrints(0, "no damage found", "hint", "verify", store);
    }

    @Test
    void directoryOfHintsIsInspectedFileByFile() {
        assertPrints(3, "16 hints, 14 damaged", "hint", "show", DAMAGED);
        assertPrints(3, "\"hints\" : [", "hint", "show", "--json", DAMAGED);
        String report = assertPrints(3, "zeros.hint at offset 0", "hint", "verify", DAMAGED);
        DamagedHints.all().keySet().forEach(name -> assertTrue(report.contains(" " + name + ".hint standalone"), name));
    }

    @Test
    void hintCommandAcceptsFilesSegmentsAndStoresTogether() {
        Path store = GoldenStore.GOLDEN;
        Path first = store.resolve("0000000000000001.hint");
        assertPrints(0, "2 hints, 0 damaged", "hint", "show", store);
        assertPrints(0, "2 hints, 0 damaged", "hint", "show", store, 1, 2);
        assertPrints(0, "2 hints, 0 damaged", "hint", "show", first, INTACT);
        assertPrints(0, "no damage found", "hint", "verify", first, store.resolve("0000000000000002.hint"));
        String report =
                assertPrints(3, "checked hints\n", "hint", "verify", DAMAGED.resolve("zeros.hint"), INTACT, store);
        assertTrue(report.contains(Path.of("damaged", "zeros.hint") + " at offset"), report);
        assertPrints(2, "typo.hint does not exist", "hint", "verify", INTACT, "typo.hint");
        assertPrints(2, "expected a segment id", "hint", "verify", store, "seven");
        assertPrints(2, "is not a store", "hint", "verify", directory);
    }

    @Test
    void verifyOfStandaloneHintSaysItsSegmentWasNotChecked() {
        Path stale = DAMAGED.resolve("segment-with-another-digest.hint");
        assertFalse(assertPrints(0, "cannot be compared with its segment", "hint", "verify", stale)
                .contains("no damage"));
        assertPrints(0, "not compared with its segment", "hint", "show", stale);
    }

    @Test
    void entryCountOfCorruptHintIsShownAsUnknown() {
        Path hint = DAMAGED.resolve("block-bit-flipped.hint");
        assertPrints(3, "entries unknown", "hint", "show", hint);
        assertPrints(3, "\"entries\" : null", "hint", "show", "--json", hint);
        assertPrints(3, "\"records\" : null", "hint", "verify", "--json", hint);
        assertPrints(3, "records unknown", "segment", "show", hint);
    }

    @Test
    void errorForServerDataDirectoryPointsToItsStore() throws IOException {
        Path store = GoldenStore.copy(directory.resolve("store"));
        assertPrints(2, "its store is " + store, "info", directory);
        assertPrints(2, "its store is " + store, "hint", "verify", directory);

        Path node = directory.resolve("node");
        Path data = GoldenStore.copy(node.resolve("cluster/data"));
        Path shard = GoldenStore.copy(node.resolve("cluster/shards/2/data"));
        GoldenStore.copy(node.resolve("cluster/log"));
        assertPrints(2, "its stores are " + data + ", " + shard, "info", node);
    }
}
