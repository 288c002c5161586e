package io.stave.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A checkpoint stays one, and can be updated, until a command changes its data. */
class CheckpointCommandsTest {

    @TempDir
    Path root;

    private Path store;
    private Path checkpoint;

    @BeforeEach
    void takeCheckpoint() {
        store = root.resolve("store");
        checkpoint = root.resolve("checkpoint");
        try (Stave open = Stave.open(store, Options.defaults().blobThreshold(100))) {
            open.put("key".getBytes(UTF_8), "value".getBytes(UTF_8));
            open.put("blob".getBytes(UTF_8), new byte[200]);
            StoreInternals.saveTables(open, table -> table < 2);
            open.checkpoint(checkpoint, CheckpointOptions.defaults().link(false));
        }
    }

    private static String run(int code, Object... arguments) {
        CommandResult result = CommandResult.of(arguments);
        assertEquals(code, result.code(), result::toString);
        return result.out() + result.err();
    }

    @Test
    void commandsThatOnlyReadChangeNothing() throws IOException {
        Path export = root.resolve("export.jsonl");
        Map<String, Integer> before = DirectoryContent.of(checkpoint);
        for (List<Object> command : List.<List<Object>>of(
                List.of("get", checkpoint, "key"),
                List.of("scan", checkpoint),
                List.of("export", checkpoint, export),
                List.of("import", "--dry-run", checkpoint, export),
                List.of("info", checkpoint),
                List.of("report", "--html=" + root.resolve("report.html"), checkpoint),
                List.of("stats", checkpoint),
                List.of("verify", checkpoint),
                List.of("manifest", checkpoint),
                List.of("merge", "--dry-run", checkpoint),
                List.of("repair", "--dry-run", checkpoint),
                List.of("repair", checkpoint),
                List.of("hint", "show", checkpoint),
                List.of("hint", "find", checkpoint, "key"),
                List.of("segment", "show", checkpoint, 1),
                List.of("restore", checkpoint, root.resolve("restored")),
                List.of("checkpoint", checkpoint, root.resolve("second")))) {
            run(ExitCode.OK, command.toArray());
            assertEquals(before, DirectoryContent.of(checkpoint), command::toString);
        }
    }

    @Test
    void checkpointOfACheckpointFollowsIt() {
        Path second = root.resolve("second");
        run(ExitCode.OK, "checkpoint", checkpoint, second);
        run(ExitCode.OK, "put", store, "key", "newer");
        run(ExitCode.OK, "checkpoint", store, checkpoint);
        assertTrue(run(ExitCode.OK, "checkpoint", checkpoint, second).contains("2 unchanged, 1 linked, 0 copied"));

        assertEquals("newer", run(ExitCode.OK, "get", second, "key").strip());
        run(ExitCode.OK, "verify", second);
        run(ExitCode.USAGE, "checkpoint", checkpoint, checkpoint);
    }

    @Test
    void refusedWritesChangeNothing() throws IOException {
        try (Stave open = Stave.open(store)) {
            open.put(new byte[] {(byte) 0xFF, 'f', 'o', 'r', 'm'}, new byte[1]); // as a server does
            open.checkpoint(root.resolve("of-server"));
        }
        run(ExitCode.FAILED, "put", root.resolve("of-server"), "key", "other");
        assertTrue(Files.exists(root.resolve("of-server").resolve(StoreFiles.CHECKPOINT)));

        Map<String, Integer> before = DirectoryContent.of(checkpoint);
        run(ExitCode.FAILED, "delete", checkpoint, "absent");
        run(ExitCode.FAILED, "delete", "--prefix=absent", checkpoint);
        run(ExitCode.FAILED, "drop", "--prefix=absent", checkpoint);
        assertEquals(before, DirectoryContent.of(checkpoint));
    }

    @Test
    void repairOfAHintKeepsTheCheckpoint() throws IOException {
        Files.write(checkpoint.resolve(HintFile.name(1)), new byte[100]);
        assertTrue(run(ExitCode.OK, "repair", checkpoint).contains("2 keys"));
        run(ExitCode.OK, "checkpoint", store, checkpoint);
    }

    @Test
    void writeSaysThatItHasMadeAStore() {
        assertTrue(run(ExitCode.OK, "delete", checkpoint, "key").contains("was a checkpoint"));
        assertFalse(run(ExitCode.OK, "delete", checkpoint, "blob").contains("was a checkpoint"));
    }
}
