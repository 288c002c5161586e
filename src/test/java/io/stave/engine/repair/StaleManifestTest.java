package io.stave.engine.repair;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.TestDepth;
import io.stave.engine.Engine;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Puts every earlier MANIFEST of a random history back. The store must open with all its data, or refuse without
 * deleting anything until it is repaired (I16).
 */
@Tag("proof")
class StaleManifestTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).blobThreshold(1500).mergePolicy(MergePolicy.manual());

    static IntStream seeds() {
        return IntStream.range(0, TestDepth.of(10, 100, 10_000));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void noEarlierManifestLosesOrResurrectsData(int seed) throws IOException {
        Silence.enable();
        Random random = new Random(seed);
        Set<ByteBuffer> manifests = new LinkedHashSet<>();
        SimulatedDirectory disk = new SimulatedDirectory();
        Map<Integer, ModelValue> expected = Map.of();
        for (int open = 0; open < 3; open++) {
            SimulatedDirectory crashed;
            try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
                for (int step = random.nextInt(30); step >= 0; step--) {
                    manifests.add(ByteBuffer.wrap(disk.content(ManifestFile.NAME)));
                    act(store, random);
                }
                expected = Keys.contents(store);
                crashed = disk.afterCrash(CrashState.random(seed));
            }
            disk = random.nextBoolean() ? crashed : disk.afterCrash(CrashState.everything());
            manifests.add(ByteBuffer.wrap(disk.content(ManifestFile.NAME)));
        }
        for (ByteBuffer manifest : manifests) {
            SimulatedDirectory stale = disk.afterCrash(CrashState.everything());
            stale.damage(ManifestFile.NAME, manifest.array());
            assertEquals(expected, openOrRepair(stale));
        }
    }

    @Test
    void mergeThatHasDroppedAllNewerRecordsStillShowsTheManifestToBeStale() throws IOException {
        Silence.enable();
        SimulatedDirectory disk = new SimulatedDirectory();
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            store.put(Keys.key(0), Keys.value(0, 10));
            store.put(Keys.key(1), Keys.value(1, 10));
        }
        SimulatedDirectory earlier = disk.afterCrash(CrashState.everything());
        disk = disk.afterCrash(CrashState.everything());
        Map<Integer, ModelValue> expected;
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            store.delete(Keys.key(0));
            store.merge();
            expected = Keys.contents(store);
        }
        SimulatedDirectory stale = disk.afterCrash(CrashState.everything());
        for (String name : earlier.list()) {
            stale.damage(name, earlier.content(name));
        }
        // As if the MANIFEST were that of a running store, which has reserved the id of the merge's output.
        ManifestFile.install(stale, ManifestFile.read(stale).copyWithIdCeiling(100));

        assertEquals(expected, openOrRepair(stale));
    }

    @Test
    void segmentWithNothingButADropShowsTheManifestToBeStale() throws IOException {
        Silence.enable();
        SimulatedDirectory disk = new SimulatedDirectory();
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            store.put(Keys.key(0), Keys.value(0, 10));
            byte[] earlier = disk.content(ManifestFile.NAME);
            store.dropPrefix(Keys.key(0)); // the first drop rolls the log
            SimulatedDirectory stale = disk.afterCrash(CrashState.everything());
            stale.damage(ManifestFile.NAME, earlier);

            assertEquals(Map.of(), openOrRepair(stale));
        }
    }

    private static void act(Stave store, Random random) {
        byte[] key = Keys.key(random.nextInt(8));
        switch (random.nextInt(12)) {
            case 0 -> store.merge();
            case 1, 2 ->
                store.merge(store.stats().segments().stream()
                        .map(SegmentStats::id)
                        .filter(id -> random.nextBoolean())
                        .toList());
            case 3 -> store.snapshot(); // keeps the inputs of later merges until the store is closed
            case 4, 5, 6 -> store.delete(key);
            default -> store.put(key, Keys.value(random.nextInt(), random.nextInt(1800)));
        }
    }

    private static Map<Integer, ModelValue> openOrRepair(SimulatedDirectory disk) throws IOException {
        List<String> before = dataFiles(disk);
        Stave opened;
        try {
            opened = Engine.open(disk, OPTIONS, INLINE);
        } catch (CorruptionException refusal) {
            SimulatedDirectory refused = disk.afterCrash(CrashState.everything());
            assertEquals(before, dataFiles(refused));
            SimulatedRepair.run(refused, new SimulatedDirectory());
            opened = Engine.open(refused, OPTIONS, INLINE);
        }
        try (Stave store = opened) {
            return Keys.contents(store);
        }
    }

    private static List<String> dataFiles(SimulatedDirectory disk) throws IOException {
        return disk.list().stream()
                .filter(name -> name.matches(".*\\.(seg|blob)"))
                .toList();
    }
}
