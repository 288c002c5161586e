package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.MergeReport;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests what a round takes from the hints and what it reads, and that no hint can make it lose a record (I6, I7). */
class MergeJobTest extends MergeStores {

    private final SimulatedDirectory files = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(files);

    private ListedSegment listed(long id) throws IOException {
        return ManifestFile.read(files).segment(id).orElseThrow();
    }

    @Test
    void segmentWithoutLivePutsIsNotRead() {
        Stave store = Engine.open(directory, OPTIONS, INLINE);
        store.put(key("gone"), new byte[3980]);
        store.delete(key("gone")); // segment 2
        store.put(key("dead"), new byte[3000]);
        store.put(key("dead"), new byte[3000]); // segment 3
        directory.fail(FileOp.READ, SegmentNames.segment(2)::equals, new IOException("Input/output error"));
        MergeReport report = store.merge(List.of(2L));
        assertEquals(List.of(2L), report.inputs());
        assertEquals(1, report.tombstonesKept());
        try (Stave reopened = reopened(store, files)) {
            assertNull(reopened.get(key("gone")));
        }
    }

    @Test
    void recordsThatTheHintOmitsAreCounted() {
        try (Stave store = open(files)) {
            for (int i = 0; i < 100; i++) {
                store.put(Keys.key(i % 3), Keys.value(i, 100));
            }
            MergeReport report = store.merge();
            assertEquals(3, report.recordsCopied());
            assertEquals(97, report.recordsDropped());
        }
    }

    @Test
    void damageAnywhereInAHintChangesNothing() throws IOException {
        SimulatedDirectory intact = several();
        Map<Integer, ModelValue> expected;
        long written;
        try (Stave store = open(intact.afterCrash(CrashState.everything()))) {
            expected = Keys.contents(store);
            written = store.merge().bytesWritten();
        }
        String name = HintFile.name(3);
        for (int at = 0; at < intact.content(name).length; at += 13) {
            SimulatedDirectory damaged = intact.afterCrash(CrashState.everything());
            Stave store = open(damaged);
            byte[] hint = damaged.content(name);
            hint[at] ^= 1;
            damaged.damage(name, hint);
            assertEquals(written, store.merge().bytesWritten(), "offset " + at);
            try (Stave reopened = reopened(store, damaged)) {
                assertEquals(expected, Keys.contents(reopened), "offset " + at);
            }
        }
    }

    /** The first blocks are intact, and their records must not be copied twice. */
    @Test
    void scanTakesOverFromAHintThatFailsHalfway() throws IOException {
        try (Stave store = Engine.open(files, OPTIONS.segmentLength(1 << 20), INLINE)) {
            for (int i = 0; i < 600; i++) {
                store.put(key("key " + i % 500), Keys.value(i, 8));
            }
        }
        SimulatedDirectory damaged = files.afterCrash(CrashState.everything());
        try (Stave store = open(damaged)) {
            byte[] hint = damaged.content(HintFile.name(1));
            hint[10_000] ^= 1;
            damaged.damage(HintFile.name(1), hint);
            MergeReport report = store.merge();
            assertEquals(500, report.recordsCopied());
            assertEquals(100, report.recordsDropped());
        }
    }

    @Test
    void liveRecordThatAValidHintLacksIsCopied() throws IOException {
        try (Stave store = threeSegments(files)) {
            ListedSegment first = listed(1);
            try (HintWriter empty =
                    HintWriter.create(files, first.storeId(), 1, first.length(), first.digest(), false, 0)) {
                empty.finish();
            }
            assertEquals(1, store.merge(List.of(1L)).recordsCopied());
            assertArrayEquals(Keys.value(2, 1960), store.get(key("x1")));
        }
    }

    /** As if the disk had lost the write that replaced a failed append. */
    @Test
    void validRecordWithAnotherVersionThanItsEntryIsDamage() throws IOException {
        try (Stave store = threeSegments(files)) {
            store.delete(key("x2"));
            String name = SegmentNames.segment(2);
            byte[] content = files.content(name);
            ByteBuffer bytes = ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
            int at = SegmentHeader.LENGTH + SegmentLink.LENGTH;
            at += RecordFormat.kind(bytes, at) == RecordKind.SYNC_MARKER ? RecordFormat.SYNC_MARKER_LENGTH : 0;
            RecordFormat.putSequence(bytes, at, 1);
            int mask = RecordFormat.mask(listed(2).storeId(), 2, at);
            RecordFormat.writeChecksum(bytes, at, RecordFormat.length(4, 1960, false), mask);
            files.damage(name, content);
            assertEquals(List.of(2L), store.merge(List.of(2L)).damagedSegments());
        }
    }

    /** Their checksums are derived from the originals', although the batch flag is cleared. */
    @Test
    void copiesOfBatchedRecordsAndTheirHintMatchAScan() throws IOException, BadHintException {
        try (Stave store = open(files)) {
            for (int round = 0; round < 4; round++) {
                Batch batch = new Batch();
                for (int i = 0; i < 30; i++) {
                    batch.put(key("key " + (round * 23 + i) * 7 % 100), Keys.value(i, 40 + i / 8));
                }
                store.apply(batch);
            }
            List<Long> outputs = store.merge().outputs();
            assertEquals(2, outputs.size());
            Manifest manifest = ManifestFile.read(files);
            for (long id : outputs) {
                byte[] written = files.content(HintFile.name(id));
                new HintBuilder(files, manifest.secret().hash()).build(listed(id));
                assertArrayEquals(files.content(HintFile.name(id)), written);
            }
        }
    }

    @Test
    void onlyTheNewestTombstoneOfAKeyIsKept() throws IOException, BadHintException {
        Stave store = open(files);
        store.put(key("k"), new byte[3980]);
        for (int i = 0; i < 2; i++) {
            store.delete(key("k"));
            store.put(key("dead"), new byte[3970]); // keeps the records of the key in separate segments
            store.put(key("k"), new byte[100]);
            store.put(key("dead"), new byte[3970]);
        }
        long version = store.delete(key("k"));
        store.put(key("dead"), new byte[3980]);
        MergeReport report = store.merge(ids(store).subList(1, ids(store).size() - 1));
        assertEquals(1, report.tombstonesKept());
        assertEquals(version, listed(report.outputs().get(0)).minSequence());
        try (HintReader hint = SegmentHint.open(files, listed(report.outputs().get(0)))) {
            assertEquals(1, hint.entries());
        }
        try (Stave reopened = reopened(store, files)) {
            assertNull(reopened.get(key("k")));
        }
    }

    @Test
    void keydirIsRepointedFromMemory() {
        Stave store = Engine.open(directory, OPTIONS, INLINE);
        for (int i = 0; i < 120; i++) {
            store.put(key("key " + i % 60), Keys.value(i, 150));
        }
        store.put(key("last"), new byte[4000]);
        List<String> opened = new ArrayList<>();
        boolean[] committed = new boolean[1];
        GateDirectory.Rule rule = directory.rule((act, name, position, length) -> {
            committed[0] |= act == FileOp.RENAME && name.startsWith("MANIFEST");
            if (committed[0] && act == FileOp.OPEN && !name.equals(MergedFile.NAME)) {
                opened.add(name);
            }
        });
        assertFalse(store.merge(ids(store).subList(0, ids(store).size() - 1)).isEmpty());
        directory.remove(rule);
        assertTrue(committed[0]);
        assertEquals(List.of(), opened);
        for (int i = 60; i < 120; i++) {
            assertArrayEquals(Keys.value(i, 150), store.get(key("key " + i % 60)));
        }
        store.close();
    }

    @Test
    void failedHintDoesNotFailTheMerge() throws IOException {
        SimulatedDirectory several = several();
        GateDirectory gated = new GateDirectory(several);
        try (Stave store = Engine.open(gated, OPTIONS, INLINE)) {
            Map<Integer, ModelValue> expected = Keys.contents(store);
            gated.fail(FileOp.WRITE, name -> name.endsWith(".hint.tmp"), new IOException("Input/output error"));
            assertFalse(store.merge().outputs().isEmpty());
            assertEquals(expected, Keys.contents(store));
            assertTrue(several.list().stream().noneMatch(name -> name.endsWith(".tmp")));
        }
        assertEquals(List.of(), several.leaks());
    }
}
