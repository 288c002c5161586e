package io.stave.engine.backup;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.CheckpointReport;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.model.Keys;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;

/** Test fixture: a store with several segments, and target directories for its checkpoints. */
abstract class CheckpointStores {

    /** Manual merges only. */
    static final Options OPTIONS = Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    final SimulatedDirectory disk = new SimulatedDirectory();
    final Stave store = open(disk);

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @AfterEach
    void assertNothingIsLeftOpen() {
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    static Stave open(StoreDirectory directory) {
        return Engine.open(directory, OPTIONS, INLINE);
    }

    static SimulatedDirectory copyOf(SimulatedDirectory directory) {
        return directory.afterCrash(CrashState.everything());
    }

    CheckpointReport checkpoint(StoreDirectory target) {
        return StoreInternals.checkpoint(store, target);
    }

    /** Writes keys starting at {@code first}, and deletes some of them. */
    static void write(Stave store, int first, int count) {
        for (int i = first; i < first + count; i++) {
            store.put(key(i), Keys.value(i, 700));
            if (i % 5 == 4) {
                store.delete(key(i - 2));
            }
        }
    }

    void write(int first, int count) {
        write(store, first, count);
    }

    static byte[] key(int i) {
        return ("key" + i).getBytes();
    }

    /** Returns a store's keys with their versions and the number in each value. */
    static Map<String, String> content(Stave store) {
        Map<String, String> content = new TreeMap<>();
        try (Snapshot snapshot = store.snapshot()) {
            snapshot.entriesInDiskOrder()
                    .forEachRemaining(entry -> content.put(
                            new String(entry.key()),
                            entry.version() + ": " + java.util.Arrays.hashCode(entry.value())));
        }
        return content;
    }

    /** Opens a copy of the directory for writing and returns its contents. */
    static Map<String, String> content(SimulatedDirectory directory) {
        try (Stave opened = open(copyOf(directory))) {
            return content(opened);
        }
    }

    static ReadOnlyStave openReadOnly(StoreDirectory directory) {
        return ReadOnlyEngine.open(directory, OPTIONS, INLINE);
    }

    /** Returns an unrelated, closed store. */
    static SimulatedDirectory another() {
        SimulatedDirectory directory = new SimulatedDirectory();
        try (Stave other = open(directory)) {
            write(other, 0, 5);
        }
        return copyOf(directory);
    }

    /** Follows the advice for an interrupted update that has lost its MANIFEST. */
    static void copyMarkerToManifest(SimulatedDirectory directory) throws IOException {
        try (WritableFile manifest = directory.create(ManifestFile.NAME)) {
            manifest.write(ByteBuffer.wrap(directory.content(StoreFiles.CHECKPOINT_UPDATE)), 0);
        }
    }

    static long segments(SimulatedDirectory directory) throws IOException {
        return directory.list().stream()
                .filter(name -> SegmentNames.parse(name).isPresent())
                .count();
    }
}
