package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reports tell a checkpoint from a store. */
class CheckpointInfoTest {

    @Test
    void onlyACheckpointIsShownAsOne(@TempDir Path root) throws IOException {
        Path store = root.resolve("first");
        Path checkpoint = root.resolve("second");
        Path page = root.resolve("report.html");
        try (Stave open = Stave.open(store)) {
            open.checkpoint(checkpoint);
        }
        for (Path directory : List.of(store, checkpoint)) {
            boolean expected = directory.equals(checkpoint);
            String json = CommandResult.of("info", "--json", directory).out().replace(" ", "");
            assertTrue(json.contains("\"checkpoint\":" + expected), json);
            assertEquals(expected, CommandResult.of("info", directory).out().contains("a checkpoint"));
            CommandResult.of("report", "--html=" + page, directory);
            assertEquals(expected, Files.readString(page).contains("a checkpoint"));
        }
    }
}
