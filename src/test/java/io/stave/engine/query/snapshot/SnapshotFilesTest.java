package io.stave.engine.query.snapshot;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Allocations;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Rule;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests which files a snapshot pins, and how it reads them. */
class SnapshotFilesTest {

    private SimulatedDirectory disk = new SimulatedDirectory();
    private GateDirectory directory = new GateDirectory(disk);
    private Stave store = open(4096);

    private Stave open(int segmentLength) {
        return Engine.open(
                directory,
                Options.defaults()
                        .segmentLength(segmentLength)
                        .durability(Durability.OS)
                        .mergePolicy(MergePolicy.manual()),
                INLINE);
    }

    private void reopen(int segmentLength) {
        store.close();
        assertEquals(List.of(), disk.leaks());
        disk = disk.afterCrash(CrashState.everything());
        directory = new GateDirectory(disk);
        store = open(segmentLength);
    }

    @AfterEach
    void assertNoLeaks() {
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    private static byte[] key(int i) {
        return ("key " + i).getBytes(UTF_8);
    }

    private void fill(int keys, int length) {
        for (int i = 0; i < keys; i++) {
            store.put(key(i), new byte[length]);
        }
    }

    private static Set<String> keys(Snapshot snapshot) {
        Set<String> keys = new TreeSet<>();
        snapshot.keysInDiskOrder().forEachRemaining(key -> assertTrue(keys.add(new String(key, UTF_8))));
        return keys;
    }

    private static Set<String> entries(Snapshot snapshot) {
        Set<String> keys = new TreeSet<>();
        snapshot.entriesInDiskOrder().forEachRemaining(entry -> assertTrue(keys.add(new String(entry.key(), UTF_8))));
        return keys;
    }

    /** Returns the names of the segment and hint files. */
    private Set<String> files() throws IOException {
        Set<String> files = new TreeSet<>(directory.list());
        files.removeIf(name -> !name.endsWith(".seg") && !name.endsWith(".hint"));
        return files;
    }

    private Set<String> listed() {
        Set<String> files = new TreeSet<>();
        for (SegmentStats segment : store.stats().segments()) {
            files.add(segment.fileName());
            if (segment.state() == SegmentStats.State.SEALED) {
                files.add(segment.fileName().replace(".seg", ".hint"));
            }
        }
        return files;
    }

    @Test
    void mergedSegmentsAreKeptUntilLastSnapshotCloses() throws IOException {
        fill(20, 500);
        Snapshot first = store.snapshot();
        Snapshot second = store.snapshot();
        Set<String> then = listed();
        assertEquals(0, first.pinnedBytes());
        fill(20, 400);
        long length = lengthOf(then);
        int mappings = directory.mappings();
        store.merge();
        assertTrue(directory.mappings() < mappings, "only files are kept, no mappings");
        assertTrue(files().containsAll(then));
        assertEquals(length, first.pinnedBytes());
        Snapshot late = store.snapshot();
        assertEquals(0, late.pinnedBytes());
        fill(10, 300);
        store.merge();
        assertNotEquals(0, late.pinnedBytes());
        assertEquals(length, first.pinnedBytes(), "later segments are not pinned");
        first.close();
        assertTrue(files().containsAll(then));
        assertEquals(length, second.pinnedBytes());
        assertEquals(20, entries(second).size());
        second.close();
        then.forEach(name -> assertFalse(filesNow().contains(name), name));
        assertEquals(20, entries(late).size());
        late.close();
        fill(1, 10); // goes to the preallocated segment
        assertEquals(listed(), files());
    }

    private long lengthOf(Set<String> files) {
        return store.stats().segments().stream()
                .filter(segment -> files.contains(segment.fileName()))
                .mapToLong(SegmentStats::length)
                .sum();
    }

    private Set<String> filesNow() {
        try {
            return files();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    /** Even if no record on disk has that version any more. */
    @Test
    void snapshotVersionIsThatOfTheLastWrite() {
        fill(3, 10);
        for (int i = 0; i < 3; i++) {
            store.delete(key(i));
        }
        assertEquals(6, versionOfASnapshot());
        store.merge();
        assertEquals(List.of(), store.stats().segments());
        assertEquals(6, versionOfASnapshot());
        reopen(4096);
        assertEquals(6, versionOfASnapshot());
    }

    private long versionOfASnapshot() {
        try (Snapshot snapshot = store.snapshot()) {
            return snapshot.version();
        }
    }

    @Test
    void storeCloseDeletesFilesPinnedBySnapshots() throws IOException {
        fill(20, 500);
        Snapshot snapshot = store.snapshot();
        fill(20, 400);
        store.merge();
        assertNotEquals(0, snapshot.pinnedBytes());
        reopen(4096);
        assertEquals(listed(), files());
    }

    /** Deleting an open file frees no space, so a leaked cursor must not keep it open. */
    @Test
    void snapshotCloseClosesCursorFiles() {
        fill(20, 500);
        List<String> before = disk.leaks();
        Snapshot snapshot = store.snapshot();
        List<Snapshot.Cursor<?>> cursors =
                List.of(snapshot.entriesInDiskOrder(), snapshot.keysInDiskOrder(), snapshot.entriesInDiskOrder());
        cursors.forEach(Snapshot.Cursor::next);
        assertEquals(before.size() + 3, disk.leaks().size());
        snapshot.close();
        assertEquals(before, disk.leaks());
        cursors.forEach(Snapshot.Cursor::close);
    }

    @Test
    void snapshotScanReadsFilesOnceSequentiallyWithoutMmap() {
        reopen(4 << 20);
        fill(200, 64 * 1024);
        fill(50, 32 * 1024); // superseded records are skipped without reading the newer ones
        Map<String, Long> reached = new HashMap<>();
        List<String> order = new ArrayList<>();
        Snapshot snapshot = store.snapshot();
        Rule rule = directory.rule((act, name, position, length) -> {
            if (GateDirectory.segment(name)) {
                assertEquals(FileOp.READ, act == FileOp.OPEN ? FileOp.READ : act, name);
                if (act == FileOp.READ) {
                    if (!reached.containsKey(name)) {
                        order.add(name);
                    }
                    assertEquals(reached.getOrDefault(name, 64L), position, name);
                    reached.put(name, position + length);
                }
            }
        });
        assertEquals(200, entries(snapshot).size());
        directory.remove(rule);
        assertEquals(order.stream().sorted().toList(), order);
        store.stats().segments().forEach(segment -> assertEquals(segment.length(), reached.get(segment.fileName())));
        snapshot.close();
    }

    /** Including segments that were sealed or replaced after the snapshot was taken. */
    @Test
    void keyScanUsesHintsIfAvailable() {
        fill(20, 500);
        Snapshot snapshot = store.snapshot();
        String active = store.stats()
                .segments()
                .get(store.stats().segments().size() - 1)
                .fileName();
        assertEquals(Set.of(active), segmentsReadByKeys(snapshot));
        fill(1, 0);
        fill(10, 3500);
        assertEquals(
                Set.of(active),
                segmentsReadByKeys(snapshot),
                "the active segment is scanned, since its hint may omit older records");
        store.merge();
        assertEquals(Set.of(active), segmentsReadByKeys(snapshot));
        snapshot.close();
    }

    private Set<String> segmentsReadByKeys(Snapshot snapshot) {
        Set<String> read = new TreeSet<>();
        Rule rule = directory.rule((act, name, position, length) -> {
            if (act == FileOp.READ && GateDirectory.segment(name)) {
                read.add(name);
            }
        });
        assertEquals(20, keys(snapshot).size());
        directory.remove(rule);
        return read;
    }

    @Test
    void keyScanFallsBackToSegmentAtCorruptHintBlock() throws IOException {
        reopen(1 << 20);
        fill(40_000, 10);
        String hint = files().stream()
                .filter(name -> name.endsWith(".hint"))
                .findFirst()
                .orElseThrow();
        byte[] content = disk.content(hint);
        for (int at : new int[] {10, 1000, content.length / 2}) {
            byte[] damaged = content.clone();
            damaged[at] ^= 1;
            disk.damage(hint, damaged);
            try (Snapshot snapshot = store.snapshot()) {
                assertEquals(40_000, keys(snapshot).size());
            }
        }
        directory.delete(hint);
        try (Snapshot snapshot = store.snapshot()) {
            assertEquals(40_000, keys(snapshot).size());
        }
    }

    /** The next cursor reuses a closed cursor's window, so a paging client costs only one. */
    @Test
    void pagedScansShareOneReadBuffer() {
        reopen(1 << 20);
        fill(400, 1000);
        try (Snapshot snapshot = store.snapshot()) {
            assertEquals(400, pages(snapshot, 400));
            AtomicLong read = new AtomicLong(); // the simulated disk allocates as much as it returns
            directory.rule(
                    (act, name, position, length) -> read.addAndGet(act == GateDirectory.FileOp.READ ? length : 0));
            long before = Allocations.ofThisThread();
            assertEquals(400, pages(snapshot, 1));
            long allocated = Allocations.ofThisThread() - before - read.get();
            assertTrue(allocated < 40 * FileWindow.CAPACITY, allocated + " bytes for 400 pages");
        }
    }

    private static int pages(Snapshot snapshot, int length) {
        Set<String> keys = new TreeSet<>();
        Snapshot.Position at = Snapshot.Position.START;
        for (boolean more = true; more; ) {
            try (Snapshot.Cursor<Entry> page = snapshot.entriesInDiskOrder(new byte[0], at)) {
                for (int i = 0; i < length && page.hasNext(); i++) {
                    assertTrue(keys.add(new String(page.next().key(), UTF_8)));
                }
                at = page.position();
                more = page.hasNext();
            }
        }
        return keys.size();
    }
}
