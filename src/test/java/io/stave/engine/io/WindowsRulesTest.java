package io.stave.engine.io;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** A store on a simulated directory with Windows' rules. */
class WindowsRulesTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());
    private static final byte[] KEY = {1};
    private static final byte[] VALUE = {2};

    static {
        Silence.enable();
    }

    private final SimulatedDirectory disk = new SimulatedDirectory().windowsRules();

    private Stave open() {
        return Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE);
    }

    @Test
    void manifestHeldOpenByAnotherProcessFailsOnlyOneWrite() throws IOException {
        try (Stave store = open()) {
            ReadableFile scanner = disk.open(ManifestFile.NAME);
            StoreIOException failure = assertThrows(StoreIOException.class, () -> store.put(KEY, VALUE));
            assertInstanceOf(FileInUseException.class, failure.getCause());
            assertTrue(disk.refusals() > 1, "the rename is retried");
            scanner.close();
            store.put(KEY, VALUE);
        }
        try (Stave store = open()) {
            assertArrayEquals(VALUE, store.get(KEY));
        }
    }

    @Test
    void renameIsRetriedUntilFileIsClosedAndKeepsInterruptFlag() throws IOException {
        disk.create("old").close();
        disk.create("new").close();
        ReadableFile scanner = disk.open("old");
        AtomicInteger attempts = new AtomicInteger();
        Thread.currentThread().interrupt();
        try {
            FileInUseException.retry(() -> {
                if (attempts.incrementAndGet() == 3) {
                    scanner.close();
                }
                disk.rename("new", "old");
            });
        } finally {
            assertTrue(Thread.interrupted());
        }
        assertEquals(2, disk.refusals());
        assertFalse(disk.exists("new"));
    }

    @Test
    void recoveryFsyncsASegmentThatItCannotTruncate() throws IOException {
        SimulatedProcess killed = new SimulatedProcess(disk);
        Engine.open(killed, OPTIONS.durability(Durability.OS), INLINE).put(KEY, VALUE);
        killed.kill();
        for (String name : disk.list()) {
            if (name.endsWith(".seg")) {
                try (ReadableFile file = disk.open(name)) {
                    Mapping ofAnotherProcess = file.map(1);
                }
            }
        }

        Stave recovered = open();
        SimulatedDirectory afterPowerCut = disk.afterCrash(CrashState.syncedOnly());
        recovered.close();

        assertTrue(disk.refusals() > 0);
        try (Stave store = Engine.open(afterPowerCut, OPTIONS, INLINE)) {
            assertArrayEquals(VALUE, store.get(KEY));
        }
    }

    @Test
    void storeReopensWhileAReaderHasItMapped() {
        try (Stave store = open()) {
            store.put(KEY, VALUE);
        }
        try (ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(disk), OPTIONS, INLINE);
                Stave store = open()) {
            assertTrue(disk.refusals() > 0);
            store.put(VALUE, reader.get(KEY));
            reader.refresh();
            assertArrayEquals(VALUE, store.get(VALUE));
        }
    }
}
