package io.stave.engine.query.snapshot;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.Silence;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests snapshots that are opened and used within narrow race windows of a merge. */
class SnapshotInMergeTest {

    private static final int KEYS = 30;
    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).durability(Durability.OS).mergePolicy(MergePolicy.manual());

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(disk);
    private final Stave store = Engine.open(directory, OPTIONS, THREADED);
    private final Map<String, Long> now = new TreeMap<>();
    private final List<Snapshot> snapshots = new ArrayList<>();
    private final List<Map<String, Long>> expected = new ArrayList<>();

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @AfterEach
    void assertNoLeaks() {
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    private void put(int key, int length) {
        now.put(name(key), store.put(name(key).getBytes(), Keys.value(key, length)));
    }

    /** The keys are too long for one batch, so a merge reads the hints of its outputs to repoint them. */
    private static String name(int key) {
        return key + " key".repeat(200);
    }

    private void delete(int key) {
        store.delete(name(key).getBytes());
        now.remove(name(key));
    }

    private void snapshot() {
        snapshots.add(store.snapshot());
        expected.add(new TreeMap<>(now));
    }

    private void compare() {
        for (int i = 0; i < snapshots.size(); i++) {
            Map<String, Long> seen = new TreeMap<>();
            snapshots
                    .get(i)
                    .entriesInDiskOrder()
                    .forEachRemaining((Entry e) -> assertEquals(
                            null, seen.put(new String(e.key()), e.version()), "each key is returned once"));
            assertEquals(expected.get(i), seen, "snapshot " + i);
            List<String> keys = new ArrayList<>();
            snapshots.get(i).keysInDiskOrder().forEachRemaining(key -> keys.add(new String(key)));
            assertEquals(
                    List.copyOf(expected.get(i).keySet()),
                    keys.stream().sorted().toList());
        }
    }

    /** Overwrites one key and deletes another in each third of the keys. */
    private void change(int from) {
        for (int third = 0; third < KEYS; third += KEYS / 3) {
            put(third + from, 450);
            delete(third + from + 1);
        }
    }

    /**
     * The merge is blocked before it repoints the keys of its second output. The first output's keys have moved, while
     * the others still point to the inputs, which are what a snapshot captures.
     */
    @Test
    void snapshotOpenedWhileMergeUpdatesKeydirSeesEachKeyOnce() throws Exception {
        for (int round = 0; round < 2; round++) {
            for (int i = 0; i < KEYS; i++) {
                put(i, 400);
            }
        }
        snapshot();
        change(0);
        snapshot();
        List<String> outputs = new CopyOnWriteArrayList<>();
        GateDirectory.Rule created = directory.rule((act, name, position, length) -> {
            if (act == FileOp.CREATE && GateDirectory.segment(name)) {
                outputs.add(name);
            }
        });
        // Repointing an output is the first access to its hint.
        Gate gate = directory.hold(
                FileOp.OPEN, name -> name.endsWith(".hint") && outputs.indexOf(name.replace(".hint", ".seg")) == 1);
        Background<MergeReport> merge = Background.run(store::merge);
        gate.awaitArrivals(1);
        directory.remove(created);
        snapshot();
        compare();
        change(2);
        snapshot();
        compare();
        directory.open(gate);
        assertTrue(merge.join().outputs().size() >= 3, merge.join()::toString);
        snapshot();
        compare();
        change(4);
        compare();
        store.merge();
        change(6);
        snapshot();
        compare();
        for (int i = 0; i < KEYS; i++) {
            delete(i);
        }
        store.merge();
        compare();
        put(0, 10); // goes to the preallocated segment, if there is one
        snapshots.forEach(Snapshot::close);
        Background.await(() -> segmentsOnDisk() == store.stats().segments().size());
    }

    /**
     * Listing the segments and pinning them must be atomic. The clock, which is read in between, runs a merge until it
     * completes or blocks.
     */
    @Test
    void segmentReplacedDuringSnapshotOpenIsPinned() throws Exception {
        SimulatedDirectory other = new SimulatedDirectory();
        AtomicReference<Runnable> meanwhile = new AtomicReference<>(() -> {});
        InstantSource clock = () -> {
            meanwhile.getAndSet(() -> {}).run();
            return Instant.EPOCH;
        };
        try (Stave inline = Engine.open(other, OPTIONS.clock(clock), INLINE)) {
            for (int i = 0; i < KEYS; i++) {
                inline.put(Keys.key(i % 5), Keys.value(i, 900));
            }
            AtomicReference<Background<MergeReport>> merge = new AtomicReference<>();
            meanwhile.set(() -> {
                merge.set(Background.run(() -> inline.merge(List.of(1L))));
                Thread thread = merge.get().thread();
                Background.await(() -> merge.get().done() || Background.isBlocked(thread));
            });
            try (Snapshot snapshot = inline.snapshot()) {
                assertEquals(List.of(1L), merge.get().join().inputs());
                List<Entry> entries = new ArrayList<>();
                snapshot.entriesInDiskOrder().forEachRemaining(entries::add);
                assertEquals(5, entries.size());
            }
        }
        assertEquals(List.of(), other.leaks());
    }

    private long segmentsOnDisk() {
        try {
            return directory.list().stream().filter(GateDirectory::segment).count();
        } catch (java.io.IOException e) {
            throw new AssertionError(e);
        }
    }

    /** Covers both the copy phase and the repoint phase. */
    @Test
    void snapshotOpenDoesNotWaitForAMerge() throws Exception {
        for (int i = 0; i < KEYS; i++) {
            put(i % 10, 400);
        }
        Gate copying = directory.hold(FileOp.FORCE_NAMES, name -> true);
        Background<MergeReport> merge = Background.run(store::merge);
        copying.awaitArrivals(1);
        snapshot();
        compare();
        directory.open(copying);
        merge.join();
        compare();
        snapshots.forEach(Snapshot::close);
    }
}
