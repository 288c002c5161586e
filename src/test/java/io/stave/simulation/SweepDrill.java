package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Snapshot;
import io.stave.WriteOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** Expired blobs go in batches, whatever is wrong with one of them, and each segment is swept on schedule. */
final class SweepDrill {

    private static final int KEYS = 320;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private SweepDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            SweepDrill drill = new SweepDrill(run, dice, side);
            side.open();
            run.ledger.make(
                    Check.SWEEP,
                    run.inTurn(
                            dice,
                            drill::manyBlobs,
                            drill::corruptReference,
                            drill::unreadable,
                            drill::schedule,
                            drill::underSnapshot));
            side.check();
        }
    }

    private static WriteOptions living(Duration time) {
        return WriteOptions.defaults().timeToLive(time);
    }

    private long keys() {
        return side.store().peekStats().keys();
    }

    private void putBlobs(int count) {
        WriteOptions until = WriteOptions.defaults().expiry(Instant.ofEpochMilli(run.millis() + 60_000));
        side.options = side.options.segmentLength(1 << 20);
        side.reopen();
        IntStream.range(0, count).forEach(key -> side.store().put(side.keys.key(key), new byte[BLOB_LENGTH], until));
        side.reopen();
    }

    /** Their tombstones share a few fsyncs, and keep them deleted if the clock is set back. */
    private void manyBlobs() {
        putBlobs(300);
        if (run.either(dice)) { // they expire while the store is closed
            side.close();
            run.scheduler.shiftClock(Duration.ofMinutes(1).toMillis());
            side.open();
        }
        run.idle(Duration.ofSeconds(70));
        assertEquals(List.of(), Disks.list(side.files, ".blob"));
        assertEquals(2, side.stats().commits().groups());
        assertEquals(
                IntStream.range(0, 300).map(key -> side.recordLength(key, 0)).sum(),
                side.stats().space().tombstoneBytes());
        side.close();
        run.scheduler.shiftClock(-Duration.ofHours(1).toMillis());
        side.open();
    }

    /** Its key goes without a tombstone. It keeps no blob from being deleted, and a merge removes it (I23). */
    private void corruptReference() {
        putBlobs(4);
        dice.among(side.records(side.files).stream()
                        .filter(record -> record.kind().isPut())
                        .toList())
                .damageIn(side.files);
        run.idle(Duration.ofSeconds(70));
        assertEquals(0, keys());
        assertEquals(List.of(), Disks.list(side.files, ".blob"));
        assertEquals(3 * side.recordLength(0, 0), side.stats().space().tombstoneBytes(), 3);
        side.store().merge();
        assertEquals(List.of(), side.store().health().problems());
    }

    /** A snapshot keeps the values that expire after it, also if a merge has moved them before or after the sweep. */
    private void underSnapshot() {
        for (int key = 0; key < 30; key++) {
            side.put(key, side.value(dice.of(10, 200, BLOB_LENGTH)), living(Duration.ofSeconds(30)));
            side.put(KEYS - 1, 10);
        }
        if (dice.oneIn(2)) {
            side.seal();
        }
        long[] before = side.versions.clone();
        try (Snapshot snapshot = side.store().snapshot()) {
            if (run.either(dice)) {
                side.store().merge();
            }
            run.idle(Duration.ofSeconds(40));
            assertEquals(1, keys());
            Arrays.fill(side.versions, 0, 30, 0);
            side.assertHolds(snapshot, before);
            side.put(dice.below(30), 10);
            side.store().merge();
            side.assertHolds(snapshot, before);
        }
    }

    /** A sweep that cannot read its segment is repeated after an hour. */
    private void unreadable() {
        side.put(0, side.value(10), living(Duration.ofSeconds(10)));
        side.seal();
        String segment = side.newest(0).file();
        side.versions[0] = 0;
        side.process().unreadable.addAll(List.of(segment, DamagedFiles.hint(segment)));
        run.idle(Duration.ofSeconds(20));
        side.process().unreadable.clear();
        for (int half = 0; half < 2; half++) {
            assertEquals(1, keys());
            run.scheduler.shiftClock(Duration.ofMinutes(31).toMillis());
            run.idle(Duration.ofMinutes(2));
        }
        assertEquals(0, keys());
    }

    /** A sealed segment is read when a sixteenth of it has expired, and not for each key. */
    private void schedule() {
        side.options = side.options.segmentLength(1 << 20);
        side.reopen();
        long start = run.millis();
        Batch batch = new Batch();
        IntStream.range(0, KEYS)
                .forEach(key ->
                        batch.put(side.keys.key(key), new byte[20], living(Duration.ofMillis(5_000 + 250L * key))));
        side.store().apply(batch);
        side.seal();
        AtomicInteger sweeps = new AtomicInteger();
        side.process().onOpen = name -> sweeps.addAndGet(name.endsWith(".hint") ? 1 : 0);
        while (keys() > 0) {
            run.idle(Duration.ofSeconds(1));
            long live = Math.max(0, KEYS - (run.millis() - start - 5_000) / 250);
            assertTrue(keys() <= live + KEYS / 16 + 8, () -> keys() + " keys, of which " + live + " are live");
        }
        assertTrue(sweeps.get() >= 12 && sweeps.get() <= 18, () -> sweeps + " sweeps");
    }
}
