package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergeReport;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Replay;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.segments.SegmentVerifier;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests rounds whose keys take several batches (I6, I7). */
class MergeBatchesTest extends MergeStores {

    private static final int KEYS = 100;

    private final SimulatedDirectory files = new SimulatedDirectory().keepHistory();
    private final GateDirectory directory = new GateDirectory(files);
    private final Map<Integer, Long> versions = new HashMap<>();

    private static byte[] key(int number) {
        return key(number + " key".repeat(100));
    }

    private Stave fill(Stave store, int percentDeletes) {
        SplittableRandom random = new SplittableRandom(1);
        for (int i = 0; i < 2 * KEYS; i++) {
            int key = random.nextInt(KEYS);
            if (random.nextInt(100) < percentDeletes) {
                store.delete(key(key));
                versions.remove(key);
            } else {
                versions.put(key, store.put(key(key), new byte[i % 50]));
            }
        }
        return store;
    }

    private void check(Stave store) {
        for (int key = 0; key < KEYS; key++) {
            var entry = store.getEntry(key(key));
            assertEquals(versions.get(key), entry == null ? null : entry.version(), "key " + key);
        }
    }

    /** Checks that each hint lists exactly the newest record of each key, and returns the highest number of runs. */
    private int checkHints() throws IOException, BadHintException {
        Manifest manifest = ManifestFile.read(files);
        int runs = 0;
        for (ListedSegment segment :
                manifest.segments().stream().filter(ListedSegment::isSealed).toList()) {
            Map<String, Long> newest = new HashMap<>();
            try (var file = files.open(SegmentNames.segment(segment.id()))) {
                SegmentVerifier.scan(
                        file, segment, record -> newest.merge(new String(record.key()), record.sequence(), Math::max));
            }
            SegmentHint.verify(files, segment, manifest.secret().hash());
            try (HintReader hint = SegmentHint.open(files, segment);
                    SortedHint sorted = SortedHint.open(SegmentHint.open(files, segment), files)) {
                sorted.verify();
                runs = Math.max(runs, sorted.runs());
                assertEquals(newest.size(), hint.entries());
                hint.read(entry -> assertEquals(newest.get(new String(entry.key())), entry.sequence()));
            }
        }
        return runs;
    }

    @Test
    void outputThatSpansBatchesGetsARunFromEach() throws IOException, BadHintException {
        Stave store = fill(open(files), 10);
        MergeReport report = store.merge();
        assertEquals(versions.size(), report.recordsCopied());
        assertEquals(2, checkHints());
        check(store);
        fill(store, 10).merge();
        try (Stave reopened = reopened(store, files)) {
            check(reopened);
        }
    }

    @Test
    void copiesKeepTheOrderOfTheLog() throws IOException {
        try (Stave store = fill(open(files), 0)) {
            List<Long> sequences = new ArrayList<>();
            for (long id : store.merge().outputs()) {
                try (var file = files.open(SegmentNames.segment(id))) {
                    ListedSegment output = ManifestFile.read(files).segment(id).orElseThrow();
                    SegmentVerifier.scan(file, output, record -> sequences.add(record.sequence()));
                }
            }
            assertEquals(versions.values().stream().sorted().toList(), sequences);
        }
    }

    /** Every segment ends with a retained tombstone of the same key. */
    @Test
    void hintListsAKeyOnceAlthoughTwoBatchesKeepItsTombstones() throws IOException, BadHintException {
        try (Stave store = Engine.open(files, OPTIONS.keepChanges(Duration.ofDays(1)), INLINE)) {
            for (int key = 0; key < KEYS; key++) {
                versions.put(key, store.put(key(key), new byte[0]));
                store.put(key("k"), new byte[key % 7 * 40]);
                store.delete(key("k"));
            }
            assertTrue(store.merge().tombstonesKept() > 1);
            checkHints();
            check(store);
        }
    }

    /** After the commit a failure would have to stop the store, so the mapped outputs are the last resort. */
    @ParameterizedTest
    @ValueSource(strings = {"nothing", ".hint", ""})
    void keydirIsRepointedWhicheverFilesCannotBeOpened(String suffix) {
        Stave store = fill(Engine.open(directory, OPTIONS, INLINE), 10);
        store.put(key("last"), new byte[4000]);
        List<String> opened = new ArrayList<>();
        boolean[] committed = new boolean[1];
        GateDirectory.Rule rule = directory.rule((act, name, position, length) -> {
            committed[0] |= act == FileOp.RENAME && name.startsWith("MANIFEST");
            if (committed[0] && act == FileOp.OPEN) {
                opened.add(name);
                if (name.endsWith(suffix)) {
                    throw new IOException("Too many open files");
                }
            }
        });
        List<Long> outputs =
                store.merge(ids(store).subList(0, ids(store).size() - 1)).outputs();
        directory.remove(rule);
        assertTrue(opened.contains(HintFile.name(outputs.get(0))), opened::toString);
        check(store);
        store.close();
        assertEquals(List.of(), files.leaks());
    }

    @Test
    void crashWhileAHintIsWrittenBetweenCopiesLosesNothing() throws IOException {
        Stave store = fill(open(files), 10);
        int before = files.operations();
        store.merge();
        Replay replay = files.replay();
        store.close();
        int checked = 0;
        for (replay.to(before); replay.hasNext(); replay.step()) {
            if (replay.point() % 5 == 0) {
                SimulatedDirectory after = replay.afterCrash(CrashState.random(replay.point()));
                try (Stave recovered = open(after)) {
                    check(recovered);
                    assertTrue(after.list().stream().noneMatch(name -> name.endsWith(".hint.tmp")));
                }
                checked++;
            }
        }
        assertTrue(checked > 10);
    }
}
