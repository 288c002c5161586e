package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Changes;
import io.stave.Durability;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.StoreIOException;
import io.stave.StoreListener;
import io.stave.WriteOptions;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** The log fills its segments, makes writes durable in time, undoes a failed append, and gets over failed seals. */
final class LogDrill implements StoreListener {

    private static final int KEYS = 30;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final List<Roll> rolls = new ArrayList<>();
    private int fsyncs;

    private LogDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            LogDrill drill = new LogDrill(run, dice, side);
            side.options = side.options.listener(drill);
            side.atOpen = process -> process.beforeSegmentSync = () -> drill.fsyncs++;
            run.ledger.make(
                    Check.LOG_SEGMENTS,
                    run.inTurn(
                            dice,
                            drill::fill,
                            drill::endEarly,
                            drill::syncInTime,
                            drill::undo,
                            drill::refuseBesideFailure,
                            drill::failSeals,
                            drill::useUpVersions,
                            drill::failBackgroundFsync,
                            drill::overwriteFewKeys,
                            drill::replaceAbsentKey));
        }
    }

    @Override
    public void rolled(Roll roll) {
        rolls.add(roll);
    }

    private Stave openWithLongSegments() {
        side.options = side.options.segmentLength(256 << 10);
        return side.open();
    }

    private SimulatedDirectory durable() {
        return side.files.afterCrash(CrashState.syncedOnly());
    }

    /** Each segment is full, has one hint entry per key, and is reported to the listener. */
    private void fill() {
        side.open();
        boolean deletes = run.either(dice);
        for (int i = 0; i < 120; i++) {
            if (deletes && dice.oneIn(4)) {
                side.delete(side.anyKey());
            } else {
                side.put(side.anyKey(), dice.upTo(400));
            }
        }
        run.idle(Duration.ofSeconds(3));
        Stats stats = side.stats();
        List<SegmentStats> sealed = stats.segments().stream()
                .filter(one -> one.state() == SegmentStats.State.SEALED)
                .toList();
        assertEquals(
                sealed.stream()
                        .map(one -> one.fileName() + one.length())
                        .limit(rolls.size())
                        .toList(),
                rolls.stream()
                        .map(roll -> roll.previous() + roll.previousLength())
                        .toList());
        assertEquals(stats.segments().size() - 1, rolls.size());
        rolls.forEach(roll -> assertTrue(roll.nanos() >= 0 && roll.nanos() < 5e9, roll::toString));
        for (SegmentStats segment : sealed) {
            assertEquals(SideStore.SEGMENT_LENGTH - 240, segment.length(), 240, segment::toString);
            long keys = side.records(side.files, segment.fileName()).stream()
                    .filter(record -> record.sequence() > 0)
                    .map(SegmentRecord::first)
                    .distinct()
                    .count();
            assertEquals(keys, hintEntries(DamagedFiles.hint(segment.fileName())), segment::toString);
        }
        long framing = stats.segments().size() * (long) SegmentHeader.LENGTH + rolls.size() * (long) SegmentLink.LENGTH;
        assertEquals(stats.space().diskBytes() - framing, stats.commits().bytesWritten());
    }

    private long hintEntries(String name) {
        try (HintReader hint = HintReader.openStandalone(side.files, name)) {
            return hint.entries();
        } catch (BadHintException e) {
            throw new AssertionError(e);
        }
    }

    /** A checkpoint ends a segment early, whose preallocated zeros must not stay. */
    private void endEarly() {
        openWithLongSegments();
        for (int i = 0; i < 3; i++) {
            side.putAll(dice.upTo(400));
            side.seal();
            Stored record = side.newest(0);
            long length = Disks.manifest(side.files)
                    .segment(record.segmentId())
                    .orElseThrow()
                    .length();
            assertEquals(length, Disks.read(side.files, record.file()).length);
        }
        side.check();
    }

    /** Within their interval, a second after the writers pause, or every six seconds. No sooner, and not again. */
    private void syncInTime() {
        Stave store = openWithLongSegments();
        side.put(0, 10);
        run.idle(Duration.ofSeconds(2));
        for (int seconds : new int[] {1, 6}) {
            WriteOptions how = WriteOptions.defaults()
                    .durability(seconds == 1 ? Durability.interval(Duration.ofSeconds(1)) : Durability.OS);
            fsyncs = 0;
            side.put(0, side.value(10), how);
            long first = side.versions[0];
            for (int tenth = 1; tenth <= 10 * seconds + 1; tenth++) {
                assertTrue(fsyncs == 0 || tenth > 6 * seconds, "an fsync is early");
                side.put(1, side.value(10), how);
                run.idle(Duration.ofMillis(100));
            }
            try (ReadOnlyStave copy = run.host.openReadOnly(durable())) {
                assertEquals(first, side.read(copy, 0), "a write is not durable after " + seconds + " s");
            }
            run.idle(Duration.ofSeconds(2));
            side.assertHolds(durable(), side.versions);
            assertTrue(fsyncs <= 5, () -> fsyncs + " fsyncs");
        }
        fsyncs = 0;
        long counted = side.stats().commits().forces();
        store.sync();
        run.idle(Duration.ofSeconds(10));
        store.sync();
        assertTrue(fsyncs <= 1, "an idle log is synced again");
        Stats.Commits commits = side.stats().commits();
        assertEquals(counted + fsyncs, commits.forces());
        assertTrue(commits.forceNanos().max() < Duration.ofSeconds(1).toNanos(), commits::toString);
        awaitChange(store);
    }

    /** The feed wakes as soon as a write is durable, however that comes about. */
    private void awaitChange(Stave store) {
        for (int way = 0; way < 3; way++) {
            try (Changes.Cursor cursor =
                    store.changes(new byte[0]).after(store.stats().lastVersion())) {
                CompletableFuture<?> follower =
                        run.scheduler.start(() -> assertNotNull(cursor.next(Duration.ofMinutes(1))));
                run.idle(Duration.ofMillis(100));
                side.put(
                        0,
                        side.value(10),
                        WriteOptions.defaults()
                                .durability(List.of(
                                                Durability.SYNC,
                                                Durability.interval(Duration.ofMillis(5)),
                                                Durability.OS)
                                        .get(way)));
                if (way == 2) {
                    store.sync();
                    side.assertHolds(durable(), side.versions);
                }
                run.idle(Duration.ofMillis(60));
                assertTrue(follower.isDone(), "the follower sleeps on in case " + way);
                Simulation.join(follower);
                run.idle(Duration.ofSeconds(2));
            }
        }
    }

    /** The bytes of a failed append have reached the file. No crash brings them back, or else the store stops. */
    private void undo() {
        side.options = side.options.blobThreshold(32 << 10).durability(Durability.SYNC);
        openWithLongSegments();
        side.putAll(dice.upTo(300));
        run.idle(Duration.ofSeconds(2));
        side.files.failAt(1, Fault.EIO_LATE.on(Fault.Call.WRITE));
        assertThrows(StoreIOException.class, () -> side.putBatch(0, 4, dice.of(10, 3_000)));
        for (int i = 0; i < 4; i++) {
            SimulatedDirectory crashed =
                    side.files.afterCrash(i == 0 ? CrashState.everything() : CrashState.random(dice.seed()));
            try (Stave store = side.open(crashed)) {
                side.assertHolds(store, side.versions);
                assertEquals(List.of(), store.recoveryReport().cuts());
            }
        }
        side.put(0, 10);
        side.files.failAt(1, Fault.EIO.on(Fault.Call.WRITE)); // the sync marker
        run.idle(Duration.ofSeconds(2));
        List<Stored> records = side.records(side.files);
        assertEquals(RecordKind.SYNC_MARKER, records.get(records.size() - 1).kind(), "a failed marker is not retried");

        side.failed = true;
        side.files.failFrom(1, Fault.EIO_LATE.on(Fault.Call.WRITE));
        assertThrows(StoreFailedException.class, () -> side.put(0, 10));
        side.files.heal();
    }

    /** Writes go on meanwhile. Health says what fails, and the work is made up for without a call. */
    private void failSeals() {
        String refused = run.either(dice) ? "MANIFEST.tmp" : ".hint.tmp";
        side.open();
        side.put(0, 10);
        AtomicInteger attempts = new AtomicInteger();
        side.process().refusesToCreate =
                name -> name.endsWith(refused) && runsOn("stave-seal") && attempts.incrementAndGet() > 0;
        side.putAll(400);
        run.idle(Duration.ofSeconds(5));
        attempts.set(0);
        run.idle(Duration.ofSeconds(100));
        assertEquals(1, side.store().health().problems().size(), side.store().health()::describe);
        assertTrue(attempts.get() > 0 && attempts.get() <= 10, () -> attempts + " attempts");
        if (refused.startsWith("MANIFEST")) {
            assertThrows(StoreIOException.class, side::checkpoint);
        }
        side.process().refusesToCreate = name -> false;
        run.idle(Duration.ofSeconds(70));
        assertEquals(List.of(), side.store().health().problems());
        for (int key = 0; key < KEYS - 10; key += 9) {
            assertTrue(durable().has(DamagedFiles.hint(side.newest(key).file())), "a hint is missing");
        }
        side.check();
    }

    /** More are reserved well in advance, so that no crash lets a version be used twice (I3). */
    private void useUpVersions() {
        openWithLongSegments();
        side.kill(); // which skips millions of versions
        Stave store = openWithLongSegments();
        long last = side.put(0, 10);
        StoreInternals.reserveVersionsUpTo(store, last + (3 << 20));
        side.process().refusesToCreate = "MANIFEST.tmp"::equals;
        last = side.put(0, 10); // the reservation can wait
        side.process().refusesToCreate = name -> false;
        StoreInternals.reserveVersionsUpTo(store, last + 2);
        side.process().refusesToCreate = "MANIFEST.tmp"::equals;
        assertThrows(StoreIOException.class, () -> side.put(0, 10));
        side.process().refusesToCreate = name -> false;
        side.putAll(10);
        long ceiling = Disks.manifest(durable()).sequenceCeiling();
        assertTrue(ceiling > side.versions[KEYS - 1] + (1 << 23), "versions are reserved up to " + ceiling);
        side.kill();
        for (int open = 0; open < 2; open++) {
            side.files = durable();
            side.open();
            long reserved = Disks.manifest(durable()).sequenceCeiling();
            long version = side.put(0, 10);
            assertTrue(version > ceiling && version <= reserved, "a version is not reserved by the open");
            ceiling = reserved;
            side.kill();
        }
    }

    /** Whichever thread meets a failed fsync, the store stops (I8). */
    private void failBackgroundFsync() {
        side.open();
        side.put(0, 10);
        run.idle(Duration.ofSeconds(2));
        String thread = run.either(dice) ? "stave-seal" : "stave-roll";
        side.process().beforeSegmentSync = () -> {
            if (runsOn(thread)) {
                side.files.failAt(1, Fault.EIO.on(Fault.Call.FORCE));
            }
        };
        side.failed = true;
        assertThrows(StoreFailedException.class, () -> {
            IntStream.range(0, 12).forEach(key -> side.put(key, 400));
            run.idle(Duration.ofMillis(100));
            side.put(0, 1);
        });
    }

    /** A condition that has seen a pending write is evaluated again if that write fails. */
    private void refuseBesideFailure() {
        Stave store = openWithLongSegments();
        long version = side.put(0, 10);
        run.idle(Duration.ofSeconds(2));
        AtomicBoolean delayed = new AtomicBoolean();
        side.process().refusesToWrite = name -> {
            if (!delayed.getAndSet(true)) {
                run.idle(Duration.ofMillis(200));
                side.files.failAt(1, Fault.EIO.on(Fault.Call.WRITE));
            }
            return false;
        };
        CompletableFuture<?> failing =
                run.scheduler.start(() -> assertThrows(StoreIOException.class, () -> side.put(0, 10)));
        run.idle(Duration.ofMillis(100));
        assertTrue(store.apply(new Batch().require(side.keys.key(0), version).delete(side.keys.key(1)))
                .applied());
        Simulation.join(failing);
        side.check();
    }

    /** A hint grows with the keys of its segment, not with its records. */
    private void overwriteFewKeys() {
        openWithLongSegments();
        IntStream.range(0, 2_000).forEach(i -> side.put(i % 4, 1));
        side.seal();
        int length = Disks.read(side.files, DamagedFiles.hint(side.newest(0).file())).length;
        assertTrue(length < 600, () -> length + " bytes");
    }

    /** A hint has one entry for a key that has expired, or was dropped, between two puts. */
    private void replaceAbsentKey() {
        boolean expires = run.either(dice);
        openWithLongSegments();
        side.drop(5, 6); // the first one starts a segment
        side.put(0, side.value(10), WriteOptions.defaults().timeToLive(Duration.ofSeconds(expires ? 1 : 1_000)));
        if (!expires) {
            side.drop(0, 1);
        }
        run.idle(Duration.ofSeconds(10));
        side.put(0, 10);
        side.seal();
        assertEquals(1, hintEntries(DamagedFiles.hint(side.newest(0).file())));
    }
}
