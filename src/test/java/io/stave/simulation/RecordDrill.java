package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Changes;
import io.stave.CorruptionException;
import io.stave.KeyCollisionException;
import io.stave.MergePlan;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StoredRecord;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.WritableFile;
import io.stave.engine.support.GateDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.function.Executable;

/** A read finds its record quickly, tells a damaged one from that of another key, and keeps its memory mapped. */
final class RecordDrill {

    private static final int KEYS = 12;
    private static final int LONG_VALUE = 5_000;
    private static final WriteOptions FOR_AN_HOUR = WriteOptions.defaults().timeToLive(Duration.ofHours(1));

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    /** Runs at the next read of the clock by a client. */
    private Runnable atClockRead = () -> {};

    private RecordDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            RecordDrill drill = new RecordDrill(run, dice, side);
            side.options = side.options.segmentLength(4 << 20).blobThreshold(1 << 20);
            run.ledger.make(
                    Check.READ,
                    run.inTurn(
                            dice,
                            drill::collide,
                            drill::damageHeads,
                            drill::walkPastDamage,
                            drill::planWithExpiredValues,
                            drill::cache,
                            drill::followLongSegment,
                            drill::overlapReads));
        }
    }

    /** Changes the record of a key in its file, and returns the new bytes. */
    private ByteBuffer rewrite(Stored stored, Consumer<ByteBuffer> change) {
        ByteBuffer record = SegmentRecord.content(side.files, stored.file())
                .slice(stored.record().offset(), stored.record().length())
                .order(ByteOrder.LITTLE_ENDIAN);
        change.accept(record);
        try (WritableFile file = side.files.reopen(stored.file())) {
            file.write(record.duplicate(), stored.record().offset());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return record;
    }

    /** An intact record of another key, of any length, is a collision of fingerprints. It is no damage. */
    private void collide() {
        Stave store = side.open();
        IntStream.range(0, 4).forEach(key -> side.put(key, side.value(key < 2 ? 100 : LONG_VALUE), FOR_AN_HOUR));
        side.check();
        for (Stored stored : IntStream.range(0, 4).mapToObj(side::newest).toList()) {
            int number = stored.record().first();
            int offset = stored.record().offset();
            byte[] key = side.keys.key(number);
            rewrite(stored, record -> {
                int moved = number % 2; // bytes of the value that become a part of the key
                int valueLength = RecordFormat.valueLength(record, 0) - moved;
                int flags = RecordFormat.flags(record, 0);
                RecordFormat.putHeader(
                        record, 0, RecordKind.PUT, flags, stored.sequence(), key.length + moved, valueLength);
                record.put(RecordFormat.keyPosition(record, 0), (byte) ~key[0]);
                int mask = RecordFormat.mask(Disks.manifest(side.files).storeId(), stored.segmentId(), offset);
                RecordFormat.writeChecksum(record, 0, record.limit(), mask);
            });
            for (Executable read : List.<Executable>of(
                    () -> store.get(key), () -> store.contains(key), () -> store.read(key, (value, version) -> 0))) {
                KeyCollisionException collision = assertThrows(KeyCollisionException.class, read);
                assertEquals(stored.file() + offset, collision.file() + collision.offset());
            }
        }
        assertEquals(0, side.stats().damage().found());
    }

    /** A damaged length is no collision, and a damaged expiry hides no key. The exception shows the checksum. */
    private void damageHeads() {
        Stave store = side.open();
        side.put(0, side.value(LONG_VALUE), FOR_AN_HOUR);
        side.put(1, 100);
        ByteBuffer expired = rewrite(side.newest(0), record -> RecordFormat.putExpiry(record, 0, 1_000));
        CorruptionException damage = assertThrows(CorruptionException.class, () -> store.contains(side.keys.key(0)));
        assertEquals("checksum %08x".formatted(RecordFormat.storedChecksum(expired, 0)), damage.expected());
        byte[] key = side.keys.key(1);
        rewrite(
                side.newest(1),
                record -> RecordFormat.putHeader(record, 0, RecordKind.PUT, 0, side.versions[1], key.length + 1, 99));
        assertThrows(CorruptionException.class, () -> store.get(key));
    }

    /** A walk resumes at the next record that the hint lists. Without one, it leaves out the rest of the segment. */
    private void walkPastDamage() {
        side.open();
        side.putAll(50);
        side.seal();
        List<Stored> damaged = List.of(side.newest(3), side.newest(KEYS - 1));
        long length = side.stats().segments().get(0).length();
        side.close();
        damaged.forEach(record -> record.damageIn(side.files));
        try (ReadOnlyStave reader = run.host.openReadOnly(side.files)) {
            assertEquals(KEYS, reader.stats().keys());
            Stored last = damaged.get(1);
            long third =
                    side.newest(4).record().offset() - damaged.get(0).record().offset();
            assertEquals(List.of(third, length - last.record().offset()), walk(reader, KEYS - 2));
            side.files.flip(DamagedFiles.hint(last.file()), 0);
            assertEquals(List.of(length - damaged.get(0).record().offset()), walk(reader, 3));
        }
    }

    /** Returns the lengths of the ranges that are left out. */
    private static List<Long> walk(ReadOnlyStave reader, int expectedRecords) {
        List<Long> versions = new ArrayList<>();
        List<Long> leftOut = new ArrayList<>();
        reader.walk(new StoredRecord.Visitor() {
            @Override
            public void record(StoredRecord record) {
                versions.add(record.version());
            }

            @Override
            public void damaged(CorruptionException damage, long bytesLeftOut) {
                assertTrue(bytesLeftOut > 0, damage::toString);
                leftOut.add(bytesLeftOut);
            }
        });
        assertEquals(expectedRecords, versions.size());
        return leftOut;
    }

    /** No writer has swept the values that expire while a reader is open. Its plan counts them as garbage. */
    private void planWithExpiredValues() {
        side.open();
        side.putAll(100);
        IntStream.range(0, 4).forEach(key -> side.put(key, side.value(200), FOR_AN_HOUR));
        side.close();
        try (ReadOnlyStave reader = run.host.openReadOnly(side.files)) {
            reader.stats();
            run.scheduler.shiftClock(Duration.ofHours(2).toMillis());
            MergePlan plan = reader.planMerge();
            assertEquals(
                    IntStream.range(4, KEYS).map(side::recordLength).sum(),
                    plan.inputs().stream().mapToLong(SegmentStats::liveBytes).sum());
            assertEquals(
                    IntStream.range(0, 4)
                            .map(key -> RecordFormat.length(side.keys.key(key).length, 200, true))
                            .sum(),
                    plan.inputs().stream().mapToLong(SegmentStats::expiredBytes).sum());
        }
    }

    /** Where the page cache cannot be asked, as on Windows, repeated reads of short and long records hit the cache. */
    private void cache() {
        side.open();
        IntStream.range(0, KEYS).forEach(key -> side.put(key, key % 2 == 0 ? 600 : LONG_VALUE));
        side.close();
        GateDirectory directory = new GateDirectory(run.host.access(side.files));
        directory.hideResidency();
        try (Stave store = Engine.open(directory, side.options.cacheBytes(4 << 20), side.settings)) {
            side.assertHolds(store, side.versions);
            side.assertHolds(store, side.versions);
            long hits = store.stats().cache().hits();
            side.assertHolds(store, side.versions);
            assertEquals(KEYS, store.stats().cache().hits() - hits);
        }
    }

    /** A cursor starts near its position, since catching up takes time proportional to the number of changes. */
    private void followLongSegment() {
        side.options = side.options.keepChanges(Duration.ofDays(1));
        Stave store = side.open();
        long first = side.put(0, 10);
        IntStream.range(0, 200).forEach(i -> store.put(new byte[] {(byte) i}, new byte[12_000]));
        long last = side.put(0, side.value(10), SideStore.SYNC);
        run.idle(Duration.ofSeconds(1));
        assertStartsNearby(store.changes(new byte[0]), last);
        try (ReadOnlyStave reader = run.host.openReadOnly(side.files)) {
            Changes feed = reader.changes(new byte[0]);
            follow(feed, first, last); // it has not seen the appends, and learns the offsets from this cursor
            assertStartsNearby(feed, last);
            follow(feed, first + 1 + dice.below(150), last);
        }
    }

    private void assertStartsNearby(Changes feed, long last) {
        long reads = run.hardware.readsOf(() -> follow(feed, last - 1, last));
        assertTrue(reads <= 4, () -> reads + " reads for one change");
    }

    private static void follow(Changes feed, long after, long last) {
        try (Changes.Cursor cursor = feed.after(after)) {
            for (long version = after + 1; version <= last; version++) {
                assertEquals(version, cursor.next(Duration.ZERO).version());
            }
            assertNull(cursor.next(Duration.ZERO));
        }
    }

    /** A replaced mapping stays until the earlier reads end, but not for later ones. A close waits for all (I9). */
    private void overlapReads() {
        side.options = side.options.clock(this::now);
        Stave store = side.open();
        side.put(0, side.value(10), FOR_AN_HOUR);
        String mapping = "mapping of " + side.newest(0).file();
        AtomicBoolean firstEnds = new AtomicBoolean();
        AtomicBoolean secondEnds = new AtomicBoolean();
        try {
            CompletableFuture<?> first = startRead(firstEnds);
            side.put(1, 100_000);
            run.idle(Duration.ofMillis(10));
            assertEquals(2, count(mapping), "mappings during the read");
            CompletableFuture<?> second = startRead(secondEnds);
            firstEnds.set(true);
            Simulation.join(first);
            run.idle(Duration.ofMillis(10));
            assertEquals(1, count(mapping), "mappings after the read");

            CompletableFuture<?> close = run.scheduler.start(store::close);
            run.idle(Duration.ofMillis(150));
            assertFalse(close.isDone() || count(mapping) == 0, "the close does not wait");
            secondEnds.set(true);
            Simulation.join(second);
            run.idle(Duration.ofSeconds(2));
            assertTrue(close.isDone(), "the close waits on");
            Simulation.join(close);
        } finally {
            firstEnds.set(true);
            secondEnds.set(true);
        }
    }

    private long count(String resource) {
        return side.process().held().stream().filter(resource::equals).count();
    }

    /** Returns a read that has stopped where it checks the expiry of its record. */
    private CompletableFuture<?> startRead(AtomicBoolean ends) {
        AtomicBoolean stopped = new AtomicBoolean();
        atClockRead = () -> {
            stopped.set(true);
            run.scheduler.await(ends::get);
        };
        CompletableFuture<?> read =
                run.scheduler.start(() -> assertEquals(side.versions[0], side.read(side.store(), 0)));
        run.scheduler.await(stopped::get);
        return read;
    }

    private Instant now() {
        if (VirtualScheduler.runsOn("client")) {
            Runnable action = atClockRead;
            atClockRead = () -> {};
            action.run();
        }
        return Instant.ofEpochMilli(run.millis());
    }
}
