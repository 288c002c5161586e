package io.stave.engine.changes;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.NEVER_IDLE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.repair.Repair;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a follower either receives every durable change or gets an error saying that changes were lost. */
@ExtendWith(QuietLog.class)
class ChangesTest {

    private static final byte[] ALL = {};
    private static final Duration DAY = Duration.ofDays(1);
    private static final Duration LONG = Duration.ofMinutes(1);

    private final TestClock clock = new TestClock(DAY.toMillis() * 10_000);
    private final Options options = Options.defaults()
            .segmentLength(4096)
            .mergePolicy(MergePolicy.manual())
            .clock(clock);
    private final SimulatedDirectory directory = new SimulatedDirectory();

    private Stave open(SimulatedDirectory disk) {
        return Engine.open(disk, options, INLINE);
    }

    private static byte[] bytes(String text) {
        return text.getBytes();
    }

    /** Drains the available changes, as "key=value" or "-key". */
    private static List<String> take(Changes.Cursor changes) {
        List<String> taken = new ArrayList<>();
        for (Change change = changes.next(Duration.ZERO); change != null; change = changes.next(Duration.ZERO)) {
            taken.add(describe(change));
        }
        return taken;
    }

    private static String describe(Change change) {
        byte[] value = change.value();
        return (change.deleted() ? "-" : "")
                + new String(change.key())
                + (value == null ? "" : "=" + new String(value));
    }

    private static List<String> changesAfter(Stave store, long version) {
        try (Changes.Cursor changes = store.changes(ALL).after(version)) {
            return take(changes);
        }
    }

    @Test
    void lastChangeOfEachKeyArrivesInVersionOrder() {
        try (Stave store = open(directory)) {
            store.put(bytes("a"), bytes("1"));
            store.put(bytes("b"), bytes("1"));
            store.put(bytes("c"), bytes("1"));
            store.put(bytes("a"), bytes("2"));
            store.delete(bytes("b"));
            assertEquals(List.of("b=1", "c=1", "a=2", "-b"), changesAfter(store, 0));
            store.merge();
            assertEquals(List.of("c=1", "a=2", "-b"), changesAfter(store, 0));
        }
    }

    @Test
    void prefixCursorSkipsOtherKeysButItsVersionAdvances() {
        try (Stave store = open(directory);
                Changes.Cursor changes =
                        store.changes(bytes("user/")).keysOnly().after(0)) {
            store.put(bytes("user/1"), bytes("x"));
            long last = store.put(bytes("other"), bytes("x"));
            assertEquals(List.of("user/1"), take(changes));
            assertEquals(last, changes.version());
        }
    }

    @Test
    void putsOnlyCursorNeedsNoTombstoneRetention() {
        try (Stave store = open(directory)) {
            long first = store.put(bytes("a"), bytes("1"));
            store.put(bytes("b"), bytes("1"));
            store.delete(bytes("a"));
            store.put(bytes("c"), bytes("1"));
            store.merge();
            assertThrows(ChangesLostException.class, () -> changesAfter(store, first));
            try (Changes.Cursor changes = store.changes(ALL).putsOnly().after(first)) {
                assertEquals(List.of("b=1", "c=1"), take(changes));
                store.delete(bytes("c"));
                assertEquals(List.of(), take(changes));
            }
        }
    }

    @Test
    void changeCursorVersionNeverFallsInsideABatch() {
        try (Stave store = open(directory);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            long first = store.put(bytes("a"), bytes("1"));
            store.apply(new Batch().put(bytes("b"), bytes("2")).put(bytes("c"), bytes("2")));
            for (int i = 0; i < 3; i++) {
                assertNotNull(changes.next(Duration.ZERO));
                assertEquals(0, changes.version());
            }
            assertNull(changes.next(Duration.ZERO));
            assertEquals(first + 2, changes.version());
        }
    }

    @Test
    void changeFeedDoesNotDeliverUnsyncedWrites() {
        try (Stave store = open(directory);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            store.put(bytes("a"), bytes("1"), WriteOptions.defaults().durability(Durability.OS));
            assertEquals(List.of(), take(changes));
            store.sync();
            assertEquals(List.of("a=1"), take(changes));
        }
    }

    @Test
    void waitingCursorIsWokenByWrite(@TempDir Path path) throws IOException {
        try (Stave store = Engine.open(RealDirectory.create(path), Options.defaults(), NEVER_IDLE);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            for (int i = 0; i < 50; i++) {
                CompletableFuture<Change> next = CompletableFuture.supplyAsync(() -> changes.next(LONG));
                store.put(bytes("a"), bytes("" + i));
                assertEquals("a=" + i, describe(next.join()));
            }
        }
    }

    @Test
    void waitingCursorIsWokenByLaterFsync(@TempDir Path path) {
        try (Stave store = Stave.open(path);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            CompletableFuture<Change> next = CompletableFuture.supplyAsync(() -> changes.next(LONG));
            store.put(bytes("a"), bytes("1"), WriteOptions.defaults().durability(Durability.OS));
            assertEquals("a=1", describe(next.join()));
        }
    }

    @Test
    void readOnlyCursorWaitsForChanges(@TempDir Path path) {
        try (Stave store = Stave.open(path);
                ReadOnlyStave reader = Stave.openReadOnly(path);
                Changes.Cursor changes = reader.changes(ALL).after(reader.version())) {
            CompletableFuture<Change> next = CompletableFuture.supplyAsync(() -> changes.next(LONG));
            store.put(bytes("a"), bytes("1"));
            assertEquals("a=1", describe(next.join()));
        }
    }

    @Test
    void closingTheStoreWakesAWaitingChangeCursor(@TempDir Path path) {
        Stave store = Stave.open(path);
        Changes.Cursor changes = store.changes(ALL).after(0);
        CompletableFuture<Throwable> thrown =
                CompletableFuture.supplyAsync(() -> assertThrows(StoreClosedException.class, () -> changes.next(LONG)));
        store.close();
        assertNotNull(thrown.join());
        assertThrows(StoreClosedException.class, () -> changes.next(Duration.ZERO));
    }

    @Test
    void interruptWakesAWaitingChangeCursorAndStaysSet(@TempDir Path path) {
        try (Stave store = Stave.open(path);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            Thread.currentThread().interrupt();
            assertNull(changes.next(LONG));
            assertTrue(Thread.interrupted());
        }
    }

    @Test
    void changeFeedRetainsDeletesForADayThenThrowsChangesLost() {
        try (Stave store = open(directory)) {
            long version = store.put(bytes("a"), bytes("1"));
            assertEquals(List.of(), changesAfter(store, version));
            store.delete(bytes("a"));
            store.merge();
            clock.advance(DAY.toMillis() / 10);
            assertEquals(List.of("-a"), changesAfter(store, version));
            clock.advance(DAY.toMillis() * 8 / 10);
            store.merge();
            assertEquals(List.of("-a"), changesAfter(store, version));
            clock.advance(DAY.toMillis() * 2 / 10);
            store.put(bytes("b"), bytes("1"));
            store.merge();
            assertEquals(0, store.stats().space().tombstoneBytes());
            ChangesLostException lost = assertThrows(ChangesLostException.class, () -> changesAfter(store, version));
            assertEquals(version, lost.version());
        }
    }

    /** The dropped deletes only concern keys that this reader never had. */
    @Test
    void cursorFromVersionZeroGetsAllKeysAfterTombstonesAreDropped() {
        try (Stave store = open(directory)) {
            store.put(bytes("a"), bytes("1"));
            store.put(bytes("b"), bytes("1"));
            store.delete(bytes("a"));
            store.merge();
            try (Changes.Cursor changes = store.changes(ALL).after(0)) {
                assertEquals(List.of("b=1"), take(changes));
                long version = changes.version();
                store.delete(bytes("b"));
                assertEquals(List.of("-b"), changesAfter(store, version));
                clock.advance(DAY.toMillis() * 2);
                store.put(bytes("c"), bytes("1"));
                store.merge();
                assertThrows(
                        ChangesLostException.class,
                        () -> changes.next(Duration.ZERO),
                        "the cursor has missed a delete");
            }
        }
    }

    @Test
    void tombstonesAreNotRetainedIfChangeFeedIsUnused() throws IOException {
        try (Stave store = open(directory)) {
            long version = store.put(bytes("a"), bytes("1"));
            store.delete(bytes("a"));
            store.merge();
            assertEquals(0, store.stats().space().tombstoneBytes());
            assertEquals(List.of(), ManifestFile.read(directory).retention().marks());
            assertThrows(ChangesLostException.class, () -> changesAfter(store, version));
            try (Snapshot snapshot = store.snapshot()) {
                assertEquals(List.of(), changesAfter(store, snapshot.version()));
            }
            assertFalse(ManifestFile.read(directory).retention().marks().isEmpty());
            clock.advance(DAY.toMillis() * 2);
            store.put(bytes("b"), bytes("1"));
            store.merge();
            assertEquals(List.of(), ManifestFile.read(directory).retention().marks());
        }
    }

    /** This can happen while a server opens its store. */
    @Test
    void briefClockJumpDropsNoTombstones() {
        long now = clock.millis();
        long version;
        try (Stave store = open(directory)) {
            version = store.put(bytes("a"), bytes("1"));
            assertEquals(List.of(), changesAfter(store, version));
            store.delete(bytes("a"));
        }
        clock.set(0);
        try (Stave store = open(directory.afterCrash(CrashState.everything()))) {
            store.merge();
            clock.set(now);
            store.put(bytes("b"), bytes("1"));
            store.merge();
            assertEquals(List.of("-a", "b=1"), changesAfter(store, version));
        }
    }

    @Test
    void changeFeedReportsReclaimedExpiredValueAsDelete() {
        try (Stave store = open(directory)) {
            long version = store.put(bytes("a"), bytes("1"));
            assertEquals(List.of(), changesAfter(store, version));
            store.put(bytes("a"), bytes("2"), WriteOptions.defaults().timeToLive(Duration.ofMinutes(1)));
            try (Changes.Cursor changes = store.changes(ALL).after(version)) {
                Change put = changes.next(Duration.ZERO);
                assertNotNull(put);
                assertEquals(Instant.ofEpochMilli(clock.millis()).plusSeconds(60), put.expiry());
            }
            clock.advance(Duration.ofMinutes(2).toMillis());
            store.merge();
            assertEquals(List.of("-a"), changesAfter(store, version));
        }
    }

    @Test
    void changeFeedCanBeResumedAfterACrash() {
        long version;
        try (Stave store = open(directory)) {
            version = store.put(bytes("a"), bytes("1"));
            assertEquals(List.of(), changesAfter(store, version));
            store.delete(bytes("a"));
            store.merge();
            try (Stave after = open(directory.afterCrash(CrashState.syncedOnly()))) {
                assertEquals(List.of("-a"), changesAfter(after, version));
            }
        }
    }

    /**
     * An older release preserves unknown MANIFEST entries as if they were other stores', and its merges retain no
     * deletes.
     */
    @Test
    void changeFeedThrowsChangesLostAfterOlderReleaseOpenedStore() throws IOException {
        long version;
        try (Stave store = open(directory)) {
            version = store.put(bytes("a"), bytes("1"));
            assertEquals(List.of(), changesAfter(store, version));
            store.delete(bytes("a"));
        }
        SimulatedDirectory disk = directory.afterCrash(CrashState.everything());
        assertNotNull(ManifestFile.read(disk).retention());
        disk.damage(ManifestFile.NAME, nextOfOlderRelease(disk.content(ManifestFile.NAME)));
        assertNull(ManifestFile.read(disk).retention());
        assertEquals(List.of(), ManifestFile.read(disk).origins());
        try (Stave store = open(disk)) {
            assertThrows(ChangesLostException.class, () -> changesAfter(store, version));
        }
    }

    /** Returns the same MANIFEST with the next generation and without a keydir. */
    private static byte[] nextOfOlderRelease(byte[] manifest) {
        ByteBuffer file = ByteBuffer.wrap(manifest).order(ByteOrder.LITTLE_ENDIAN);
        int end = manifest.length - 4;
        file.putLong(28, file.getLong(28) + 1).putInt(60, crc(manifest, 60));
        file.putInt(end - 4, 0).putInt(end, crc(manifest, end));
        return manifest;
    }

    private static int crc(byte[] bytes, int length) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, length);
        return (int) crc.getValue();
    }

    @Test
    void readOnlyChangeCursorFailsIfWriterDroppedATombstone() {
        try (Stave store = open(directory);
                ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(directory), options, INLINE)) {
            long version = store.put(bytes("a"), bytes("1"));
            StoreInternals.periodicSync(store).mark();
            reader.refresh();
            try (Changes.Cursor changes = reader.changes(ALL).after(version)) {
                assertEquals(List.of(), take(changes));
                store.delete(bytes("a"));
                store.put(bytes("b"), bytes("1"));
                store.merge();
                reader.refresh();
                assertThrows(ChangesLostException.class, () -> changes.next(Duration.ZERO));
            }
        }
    }

    @Test
    void changeFeedDeliversBlobValuesInFull(@TempDir Path path) {
        byte[] large = new byte[100_000];
        try (Stave store = Stave.open(path, Options.defaults().blobThreshold(1024));
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            store.put(bytes("a"), large);
            Change change = changes.next(Duration.ZERO);
            assertNotNull(change);
            assertArrayEquals(large, change.value());
            assertFalse(change.deleted());
        }
    }

    @Test
    void changeCursorContinuesAfterMergeRemovesItsSegment() {
        try (Stave store = open(directory);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            for (int i = 0; i < 40; i++) {
                store.put(bytes("key" + i % 20), new byte[300]);
            }
            List<String> seen = new ArrayList<>();
            Change first = changes.next(Duration.ZERO);
            assertNotNull(first);
            seen.add(new String(first.key()));
            store.merge();
            for (Change c = changes.next(Duration.ZERO); c != null; c = changes.next(Duration.ZERO)) {
                seen.add(new String(c.key()));
            }
            assertEquals(20, seen.size());
            assertEquals("key19", seen.get(19));
        }
    }

    @Test
    void changeFeedThrowsChangesLostAfterRepair(@TempDir Path path) throws IOException {
        Path segment = path.resolve("0000000000000001.seg");
        long version;
        try (Stave store = Stave.open(path, options)) {
            version = store.put(bytes("a"), new byte[1000]);
            store.put(bytes("b"), new byte[1000]);
            assertEquals(2, changesAfter(store, 0).size());
        }
        byte[] damaged = Files.readAllBytes(segment);
        damaged[500]++;
        Files.write(segment, damaged);
        assertFalse(Repair.run(path, plan -> {}).isEmpty());
        try (Stave store = Stave.open(path, options)) {
            assertThrows(ChangesLostException.class, () -> changesAfter(store, version));
        }
    }

    @Test
    void changeFeedRejectsAFutureStartVersion() {
        try (Stave store = open(directory)) {
            long version = store.put(bytes("a"), bytes("1"));
            assertThrows(ChangesLostException.class, () -> store.changes(ALL).after(version + 1));
            assertThrows(
                    IllegalArgumentException.class, () -> store.changes(ALL).after(-1));
        }
    }
}
