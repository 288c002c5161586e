package io.stave.engine.repair;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Entry;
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
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Repairs copies of a running store that were taken file by file, in any order, during writes and merges. */
@ExtendWith(QuietLog.class)
class RunningCopyTest {

    private static final int KEYS = 60;
    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).durability(Durability.OS).mergePolicy(MergePolicy.manual());

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory files = new GateDirectory(disk);
    private final SimulatedDirectory copy = new SimulatedDirectory();

    /** The version of each key that is present. */
    private final Map<Integer, Long> versions = new HashMap<>();

    private final Map<Long, byte[]> values = new HashMap<>();
    private final Set<Integer> written = new HashSet<>();
    private final Set<Integer> deleted = new HashSet<>();

    /** The versions in each segment of the copy. */
    private final Map<String, Set<Long>> copied = new HashMap<>();

    static IntStream seeds() {
        return IntStream.range(0, TestDepth.of(40, 1000, 30_000));
    }

    @Tag("proof")
    @ParameterizedTest
    @MethodSource("seeds")
    void repairUsesEveryCopiedValueAndReportsWhatItCannotConfirm(int seed) throws IOException {
        Random random = new Random(seed * 0x9E37_79B9L);
        Map<Integer, Long> atStart;
        try (Stave store = Engine.open(files, OPTIONS, INLINE)) {
            for (int step = 10 + random.nextInt(15); step > 0; step--) {
                act(store, random, KEYS);
            }
            atStart = Map.copyOf(versions);
            written.clear();
            deleted.clear();
            copyWhileRunning(store, random);
        }
        readCopy();
        RepairPlan plan = SimulatedRepair.run(copy, new SimulatedDirectory());
        try (Stave store = Engine.open(copy.afterCrash(CrashState.syncedOnly()), OPTIONS, INLINE)) {
            for (int key = 0; key < KEYS; key++) {
                Entry entry = store.getEntry(key(key));
                Long version = atStart.get(key);
                String message = "key " + key + ", version " + version + ": " + plan;
                if (entry != null) {
                    assertArrayEquals(values.get(entry.version()), entry.value());
                }
                if (version == null) {
                    assertTrue(entry == null || written.contains(key) || mayBeBack(plan, entry), message);
                } else if (wasCopied(version) && !written.contains(key) && !deleted.contains(key)) {
                    assertEquals(version, entry == null ? null : entry.version(), message);
                } else if (wasCopied(version) && !deleted.contains(key)) {
                    assertTrue(entry == null ? isReportedAbsent(plan, key) : entry.version() >= version, message);
                }
            }
        }
        assertFalse(RepairInspection.plan(copy).changesSegments());
    }

    /** Copies files between any two file operations of the store. Some tools list the directory only once. */
    private void copyWhileRunning(Stave store, Random random) throws IOException {
        Set<String> listed = new HashSet<>();
        Deque<String> pending = new ArrayDeque<>(list(listed, random));
        int pace = 1 << random.nextInt(7);
        int[] listings = {random.nextInt(3)};
        GateDirectory.Rule tool = files.rule((operation, name, position, length) -> {
            if (!pending.isEmpty() && random.nextInt(pace) == 0) {
                copy(pending.remove());
                if (random.nextInt(4) == 0 && listings[0]-- > 0) {
                    pending.addAll(list(listed, random));
                }
            }
        });
        while (!pending.isEmpty()) {
            act(store, random, KEYS / 3);
        }
        files.remove(tool);
    }

    private List<String> list(Set<String> listed, Random random) throws IOException {
        List<String> names = new ArrayList<>(disk.list());
        names.removeIf(name -> name.equals("RESERVE") || !listed.add(name));
        if (random.nextBoolean()) {
            Collections.shuffle(names, random);
        }
        return names;
    }

    private void copy(String name) throws IOException {
        if (disk.exists(name)) {
            copy.damage(name, disk.content(name));
        }
    }

    private void act(Stave store, Random random, int keys) {
        switch (random.nextInt(8)) {
            case 0 -> store.merge();
            case 1, 2 ->
                store.merge(store.stats().segments().stream()
                        .map(SegmentStats::id)
                        .filter(id -> random.nextBoolean())
                        .toList());
            case 3 -> random.ints(4, 0, keys).forEach(key -> delete(store, key));
            default -> random.ints(12, 0, keys).forEach(key -> put(store, key));
        }
    }

    private void put(Stave store, int key) {
        byte[] value = Keys.value(values.size(), 200);
        long version = store.put(key(key), value);
        values.put(version, value);
        versions.put(key, version);
        written.add(key);
    }

    private void delete(Stave store, int key) {
        store.delete(key(key));
        versions.remove(key);
        deleted.add(key);
    }

    private void readCopy() throws IOException {
        for (FoundSegment segment : SegmentDiscovery.of(copy).segments().values()) {
            if (copy.exists(segment.name())) {
                Set<Long> found = copied.computeIfAbsent(segment.name(), name -> new HashSet<>());
                new Salvage(copy, Long.MAX_VALUE, segment.unsealed(), Salvage.WHOLE_FILE)
                        .walk(record -> found.add(record.sequence()));
            }
        }
    }

    private boolean wasCopied(long version) {
        return copied.values().stream().anyMatch(found -> found.contains(version));
    }

    /** A value from a spare must be named. Any other may only be back if its tombstone was in lost data. */
    private boolean mayBeBack(RepairPlan plan, Entry entry) {
        boolean named = plan.unconfirmed().stream().anyMatch(put -> put.version() == entry.version());
        boolean supplied = plan.damages().stream()
                .anyMatch(damage -> damage.isSupplier()
                        && copied.get(damage.file()).contains(entry.version())
                        && !damage.isDuplicate(entry.version()));
        boolean warned = plan.damages().stream().anyMatch(damage -> damage.records() == null)
                || (plan.rebuild() != null
                        && plan.rebuild().warnings().toString().contains("may be back"));
        return named || (warned && !supplied);
    }

    private static boolean isReportedAbsent(RepairPlan plan, int key) {
        return Stream.concat(
                        plan.lostRecords().stream().map(Damage.LostRecord::key),
                        plan.undecided().stream().map(KeyRecord::key))
                .anyMatch(reported -> Arrays.equals(key(key), reported));
    }

    /** With the hint, the repair knows what the output held. Without it, it has every write that the merge saw. */
    @ParameterizedTest
    @ValueSource(strings = {"missing", "missing but its hint", "partial", "partial with its hint"})
    void repairUsesTheInputsOfAMergeWhoseOutputIsIncomplete(String output) throws IOException {
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS.segmentLength(1 << 16), INLINE)) {
            IntStream.range(0, KEYS).forEach(key -> put(store, key));
            delete(store, 7);
        }
        for (String name : disk.list()) {
            copy(name);
        }
        SimulatedDirectory later = disk.afterCrash(CrashState.everything());
        String name;
        try (Stave store = Engine.open(later, OPTIONS.segmentLength(1 << 16), INLINE)) {
            store.merge();
            name = store.stats().segments().get(0).fileName();
        }
        SimulatedDirectory source = later.afterCrash(CrashState.everything());
        copy.damage(ManifestFile.NAME, source.content(ManifestFile.NAME));
        copy.damage(MergedFile.NAME, source.content(MergedFile.NAME));
        if (output.startsWith("partial")) {
            copy.damage(name, Arrays.copyOf(source.content(name), 5000));
        }
        if (output.endsWith("hint")) {
            String hint = name.replace(".seg", ".hint");
            copy.damage(hint, source.content(hint));
        }

        RepairPlan dryRun = Repair.plan(copy);
        RepairPlan plan = SimulatedRepair.run(copy, new SimulatedDirectory());

        try (Stave store = Engine.open(copy, OPTIONS, INLINE)) {
            assertEquals(versions.size(), store.stats().keys());
            versions.forEach((key, version) -> assertArrayEquals(values.get(version), store.get(key(key))));
        }
        assertEquals(plan.reasons(), dryRun.reasons());
        assertEquals(List.of(), plan.lostRecords());
        assertEquals(List.of(), plan.unconfirmed());
    }

    private static byte[] key(int number) {
        return new byte[] {(byte) number};
    }
}
