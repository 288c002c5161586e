package io.stave.cli;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobUpload;
import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.Operation;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@link StoreFiles} knows every name that a store uses, and no command writes its output to one. */
class StoreFileNamesTest {

    private static final Pattern CONSTANT = Pattern.compile("static final String (?:\\w+_)?NAME = \"([^\"]+)\";");

    /** The names that a store and its checkpoint have had at any time. */
    private static Set<String> createdNames() throws IOException {
        SimulatedDirectory disk = new SimulatedDirectory().keepHistory();
        SimulatedDirectory checkpoint = new SimulatedDirectory().keepHistory();
        Options options = Options.defaults().segmentLength(4096).blobThreshold(1000);
        try (Stave store = Engine.open(new SimulatedProcess(disk), options, INLINE)) {
            for (int i = 0; i < 20; i++) {
                store.space("a").put(new byte[] {(byte) (i % 10)}, new byte[i == 19 ? 2000 : 500]);
            }
            try (BlobUpload upload = store.beginUpload(new byte[] {1})) {
                upload.write(0, ByteBuffer.allocate(2000));
            }
            store.dropPrefix(new byte[] {2});
            store.merge();
            assertEquals(10, store.space("a").size());
            StoreInternals.saveTables(store, table -> table == 0);
            checkpoint.refuseLinks();
            StoreInternals.checkpoint(store, checkpoint);
        }
        Set<String> names = new TreeSet<>();
        for (SimulatedDirectory directory : List.of(disk, checkpoint)) {
            for (Operation operation : directory.log()) {
                if (operation.kind().ofNames()) {
                    names.add(operation.kind() == Operation.Kind.RENAME ? operation.target() : operation.name());
                }
            }
        }
        return names;
    }

    @Test
    void everyFileThatAStoreCreatesIsListed() throws IOException {
        Set<String> names = createdNames();
        names.forEach(name -> assertNotNull(StoreFiles.kindOf(name), name));
        for (StoreFiles.Kind kind : StoreFiles.Kind.values()) {
            assertTrue(
                    kind == StoreFiles.Kind.UNUSED || names.stream().anyMatch(name -> StoreFiles.kindOf(name) == kind),
                    "the workload creates no file of kind " + kind);
        }
    }

    /** Covers the files that only background threads write. */
    @Test
    void everyNameThatTheEngineDeclaresIsListed() throws IOException {
        Set<String> names = new TreeSet<>();
        try (Stream<Path> sources = Files.walk(Path.of("src/main/java/io/stave/engine"))) {
            for (Path source : sources.filter(Files::isRegularFile).toList()) {
                CONSTANT.matcher(Files.readString(source)).results().forEach(match -> names.add(match.group(1)));
            }
        }
        assertTrue(names.contains("BACKLOG"), names::toString);
        names.forEach(name -> assertNotNull(StoreFiles.kindOf(name), name));
    }

    @Test
    void outputToANameOfTheStoreIsRefused(@TempDir Path store) {
        Stave.open(store).close();
        for (String name :
                List.of("SUMMARY", "KEYDIR", "MANIFEST.tmp", "CHECKPOINT.tmp", "memory-1.tmp", "quarantine")) {
            Path file = store.resolve(name);
            assertEquals(ExitCode.USAGE, CommandResult.of("export", store, file).code(), name);
            assertFalse(Files.exists(file), name);
        }
        assertEquals(
                ExitCode.USAGE,
                CommandResult.of("report", "--html=" + store.resolve("SUMMARY"), store)
                        .code());

        Path other = store.resolve("export.tmp");
        assertEquals(ExitCode.OK, CommandResult.of("export", store, other).code());
        Stave.open(store).close();
        assertTrue(Files.exists(other));
    }
}
