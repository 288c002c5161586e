package io.stave.cli;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.RealDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A key that had been dropped is not lost with its record. */
class RepairDroppedKeysTest {

    @TempDir
    Path store;

    @ParameterizedTest(name = "finished: {0}, MANIFEST lost: {1}")
    @CsvSource({"false,false", "true,false", "false,true", "true,true"})
    void onlyOtherKeysAreListed(boolean finished, boolean manifestLost) throws IOException {
        Options options = Options.defaults().mergePolicy(MergePolicy.manual());
        try (Stave open = Engine.open(RealDirectory.open(store), options, INLINE)) {
            open.put("dropped-key".getBytes(ISO_8859_1), new byte[100]);
            open.put("other-key".getBytes(ISO_8859_1), new byte[100]);
            open.dropPrefix("dropped".getBytes(ISO_8859_1));
            while (finished && StoreInternals.purge(open)) {}
            assertEquals(finished ? 0 : 1, open.stats().unfinishedDrops());
        }
        Path segment = store.resolve(SegmentNames.segment(1));
        Files.writeString(segment, Files.readString(segment, ISO_8859_1).replace("-key", "+key"), ISO_8859_1);
        if (manifestLost) {
            Files.delete(store.resolve("MANIFEST"));
        }

        String json = CommandResult.of("repair", "--dry-run", "--json", store).out();
        CommandResult repair = CommandResult.of("repair", store);
        assertEquals(ExitCode.OK, repair.code(), repair::toString);
        for (String report : new String[] {json, repair.out()}) {
            assertTrue(report.contains("other-key"), report);
            assertFalse(report.contains("dropped-key"), report);
        }
        assertTrue(json.replace(" ", "").contains("\"lostKeys\":1,"), json);
    }
}
