package io.stave.engine.drop;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.SimulatedRepair;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How drops are stored, and what survives damage. */
class DropFormatTest extends DropStores {

    @Test
    void firstDropChangesTheFormatForGood() throws IOException {
        try (Stave store = open()) {
            fill(store, "a", 10, 300); // so that the next segment has been created
            store.deletePrefix(key("a", 1));
            assertNull(ManifestFile.read(disk).drops());

            store.dropPrefix(bytes("a"));
            assertEquals(List.of(), ManifestFile.read(disk).drops());
        }
        Drop drop = ManifestFile.read(disk).unfinishedDrops().get(0);
        try (ReadableFile home = disk.open(SegmentNames.segment(drop.segmentId()))) {
            assertTrue(SegmentHeader.read(home).allowsDrops());
        }
        try (Stave store = open()) {
            store.merge();
        }
        assertNotNull(ManifestFile.read(disk).drops());
    }

    @Test
    void repairKeepsADropWhoseRecordIsDamaged() throws IOException {
        try (Stave store = open()) {
            store.dropPrefix(bytes("z"));
            fill(store, "a", 35, 200);
            store.dropPrefix(bytes("a"));
            store.put(key("a", 33), new byte[1]);
        }
        Drop drop = ManifestFile.read(disk).unfinishedDrops().get(1);
        byte[] home = disk.content(SegmentNames.segment(drop.segmentId()));
        home[(int) drop.offset() + 1] ^= 1;
        disk.damage(SegmentNames.segment(drop.segmentId()), home);

        SimulatedRepair.run(disk, new SimulatedDirectory());
        SimulatedDirectory withoutManifest = disk.afterCrash(CrashState.everything());
        withoutManifest.delete(ManifestFile.NAME);
        withoutManifest.delete("MERGED");
        SimulatedRepair.run(withoutManifest, new SimulatedDirectory());

        for (SimulatedDirectory repaired : List.of(disk, withoutManifest)) {
            try (Stave store = open(repaired, OPTIONS)) {
                assertEquals(List.of("a00033"), keys(store));
                store.merge();
                assertEquals(1, store.stats().keys());
            }
        }
    }

    @Test
    void restoreDoesNotMissTheBlobsOfDroppedKeys(@TempDir Path path) throws IOException {
        try (Stave store = Engine.open(
                RealDirectory.open(Files.createDirectory(path.resolve("store"))),
                OPTIONS.blobThreshold(100),
                SETTINGS)) {
            for (int i = 0; i < 20; i++) {
                store.put(key("a", i), new byte[200]);
            }
            store.put(bytes("b"), new byte[200]);
            store.dropPrefix(bytes("a"));
            for (int step = 0; step < 3; step++) {
                StoreInternals.purge(store);
            }
            assertEquals(1, store.stats().unfinishedDrops());
            assertEquals(1, store.stats().blobs().count());
            store.checkpoint(path.resolve("checkpoint"));
        }
        Stave.restore(path.resolve("checkpoint"), path.resolve("restored"));
        try (Stave store = Stave.open(path.resolve("restored"), OPTIONS)) {
            assertEquals(List.of("b"), keys(store));
        }
    }

    @Test
    void unusedSegmentOfTheOldFormatIsUnmappedEvenIfItCannotBeRemoved() {
        for (int failing = 1; failing < 12; failing++) {
            SimulatedDirectory files = new SimulatedDirectory();
            Stave store = Engine.open(files, Options.defaults().segmentLength(4096), INLINE);
            store.put(new byte[] {1}, new byte[3000]);
            store.put(new byte[] {2}, new byte[1]); // so that the next segment is created
            files.failFrom(failing, Fault.ENOSPC.on(Fault.Call.CREATE));
            try (store) {
                store.dropPrefix(new byte[] {1});
            } catch (StoreFullException e) {
                // The disk was full before the drop was written.
            }
            assertEquals(List.of(), files.leaks());
        }
    }
}
