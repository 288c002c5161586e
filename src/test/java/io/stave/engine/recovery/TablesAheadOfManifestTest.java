package io.stave.engine.recovery;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.ImageChecks;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.GateDirectory;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A merge changes the segments without using a sequence, so a table can be newer than the MANIFEST and still match its
 * history (I17). That happens to a reader that races a merge, and when a backup is copied over a store.
 */
class TablesAheadOfManifestTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory gate = new GateDirectory(new SimulatedProcess(disk));
    private final AtomicBoolean fired = new AtomicBoolean();
    private SimulatedDirectory backup;
    private Map<Integer, ModelValue> contents;

    @BeforeEach
    void createStore() {
        try (Stave store = open(disk)) {
            for (int i = 0; i < 6; i++) {
                store.put(Keys.key(i % 3), Keys.value(i, 100));
            }
            contents = Keys.contents(store);
        }
        backup = disk.afterCrash(CrashState.everything());
    }

    private static Stave open(SimulatedDirectory directory) {
        return Engine.open(new SimulatedProcess(directory), OPTIONS, INLINE);
    }

    private void addTablesToBackup() throws IOException {
        for (String table : KeydirImage.files(disk)) {
            backup.damage(table, disk.content(table));
        }
    }

    private void assertBackupIsIntact() {
        try (ReadOnlyStave reader = ReadOnlyEngine.open(backup.afterCrash(CrashState.everything()), OPTIONS, INLINE)) {
            assertEquals(contents, Keys.contents(reader));
            assertTrue(reader.recoveryReport().keydirRestored(), reader.recoveryReport()::describe);
        }
        try (Stave store = open(backup.afterCrash(CrashState.everything()))) {
            assertEquals(contents, Keys.contents(store));
        }
    }

    @Test
    void tableCopiedDuringAMergeLosesNoKeyOfItsInputs() throws IOException {
        try (Stave store = Engine.open(gate, OPTIONS, INLINE)) {
            gate.rule((operation, name, position, length) -> {
                if (operation == GateDirectory.FileOp.ALLOCATE && !fired.getAndSet(true)) {
                    store.merge(); // the save has noted the segments, and is about to copy the table
                }
            });
            ImageChecks.saveTablesOf(store, 0);
            assertFalse(disk.exists(SegmentNames.segment(1)));
        }
        addTablesToBackup();
        assertBackupIsIntact();
    }

    @Test
    void activeSegmentIsNotMistakenForAMergeOutputWithTheSameId() throws IOException {
        try (Stave store = open(disk)) {
            store.merge();
            ImageChecks.saveTablesOf(store, 0);
        }
        addTablesToBackup();
        try (Stave store = open(backup)) {
            store.put(Keys.key(5), Keys.value(9, 1000));
            contents = Keys.contents(store);
            assertBackupIsIntact();
        }
    }

    @Test
    void mergeOutputIsNotMistakenForAnEmptySegmentWithTheSameId() throws IOException {
        try (Stave store = Engine.open(gate, OPTIONS, INLINE)) {
            gate.rule((operation, name, position, length) -> {
                boolean append = operation == GateDirectory.FileOp.WRITE && length > 1000 && length < 1100;
                if (append && name.endsWith(".seg") && !fired.getAndSet(true)) {
                    throw new IOException("injected");
                }
            });
            assertThrows(StoreIOException.class, () -> store.put(Keys.key(5), Keys.value(9, 1000)));
            ImageChecks.saveTablesOf(store, 0);
        }
        addTablesToBackup();
        try (Stave store = open(backup)) {
            store.merge();
        }
        assertBackupIsIntact();
    }
}
