package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ForeignStoreException;
import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.terminal.ExitCode;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** No call or command creates a store in the directory of a RocksDB or LevelDB database. */
class ForeignStoreTest {

    private static final byte[] KEY = {1};

    @TempDir
    Path foreign;

    @TempDir
    Path store;

    @BeforeEach
    void create() throws IOException {
        addDatabase(foreign);
        try (Stave open = Stave.open(store)) {
            open.put(KEY, KEY);
        }
    }

    private static void addDatabase(Path directory) throws IOException {
        for (String name : List.of("CURRENT", "MANIFEST-000005", "000009.sst")) {
            Files.writeString(directory.resolve(name), "MANIFEST-000005\n");
        }
    }

    @Test
    void callsAreRefusedAndChangeNothing() throws IOException {
        Map<String, Integer> before = DirectoryContent.of(foreign);
        assertThrows(ForeignStoreException.class, () -> Stave.open(foreign).close());
        assertThrows(
                ForeignStoreException.class,
                () -> Stave.open(foreign, Options.defaults().createIfMissing(false)));
        assertThrows(ForeignStoreException.class, () -> Stave.openReadOnly(foreign));
        assertThrows(ForeignStoreException.class, () -> Stave.restore(store, foreign));
        try (Stave open = Stave.open(store)) {
            assertThrows(ForeignStoreException.class, () -> open.checkpoint(foreign));
            open.put(KEY, KEY);
        }
        assertEquals(before, DirectoryContent.of(foreign));
    }

    @Test
    void lockOfAnOpenDatabaseIsNotTried() throws IOException {
        try (FileChannel lock =
                FileChannel.open(foreign.resolve("LOCK"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            lock.lock();
            assertThrows(ForeignStoreException.class, () -> Stave.open(foreign).close());
        }
    }

    @Test
    void commandsPointToThePageOnPorting() throws IOException {
        Map<String, Integer> before = DirectoryContent.of(foreign);
        for (CommandResult result : List.of(
                CommandResult.of("put", "--create", foreign, "key", "value"),
                CommandResult.of("checkpoint", store, foreign),
                CommandResult.of("restore", store, foreign),
                CommandResult.of("repair", foreign),
                CommandResult.of("info", foreign))) {
            assertNotEquals(ExitCode.OK, result.code(), result::toString);
            assertTrue(result.err().contains("docs/manual/ROCKSDB.md"), result::toString);
        }
        assertEquals(before, DirectoryContent.of(foreign));
    }

    @Test
    void existingStoreNextToADatabaseOpensAndCanBeRepaired() throws IOException {
        addDatabase(store);
        Stave.open(store).close();
        Files.delete(store.resolve("MANIFEST"));
        assertEquals(ExitCode.OK, CommandResult.of("repair", store).code());
        try (Stave open = Stave.open(store)) {
            assertArrayEquals(KEY, open.get(KEY));
        }
    }

    @Test
    void oneOfTheNamesIsNoDatabase() throws IOException {
        Files.delete(foreign.resolve("MANIFEST-000005"));
        Stave.open(foreign).close();
    }
}
