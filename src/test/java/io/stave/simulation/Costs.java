package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.simulation.KeyUniverse.Span;
import java.time.Duration;
import java.util.List;

/** Bounds on the work of calls that programs repeat. Work is counted in reads of files and mappings, never timed. */
final class Costs {

    /** What a seek may read in each segment. */
    private static final int READS_PER_SEEK = 16;

    private static final int READS_PER_CLOSE = 4;
    private static final int SCANS = 100;

    /** After a pause during a fill, the next waits for 1.5 ms of misses, which may take a microsecond each. */
    private static final int MAX_ROUNDS = 20;

    private Costs() {}

    /** A segment without a hint may have to be sorted first. */
    private static long readsToSeek(Stats stats) {
        return stats.segments().stream()
                .mapToLong(segment -> segment.state() == SegmentStats.State.SEALED
                        ? READS_PER_SEEK
                        : READS_PER_SEEK + segment.length() / RecordFormat.HEADER_LENGTH)
                .sum();
    }

    /** Programs poll a size as a gauge, so a small write in between must not make it count all keys again. */
    static void pollSize(Simulation run, Dice dice) {
        Span span = dice.of(run.keys.all(), run.keys.spaceOf(run.anyKey(dice)));
        Runnable size = () -> run.check(store -> {
            Observation seen = new Observation("size of " + span);
            seen.count(span.first(), span.end(), span.of(store).count());
            return seen;
        });
        long first = run.hardware.readsOf(size);
        // The range index can answer any count without a read, but only those of a key space or the store are kept.
        byte[] prefix = span.prefix();
        boolean isKept = prefix == null || prefix.length != 1; // a space has a name before its zero byte
        boolean counted =
                run.hardware.readsOf(size) == 0 && isKept && run.store().stats().unfinishedDrops() == 0;
        Effect effect = dice.of(run.workload.any(dice), run.workload.drop(dice));
        Writes.make(run, dice, writes -> writes.apply(List.of(effect)));
        long seeks = readsToSeek(run.store().stats());
        long second = run.hardware.readsOf(size);
        long allowed = first / 2 + Math.max(seeks, readsToSeek(run.store().stats()));
        String reason = !counted
                ? "a size that is not kept"
                : effect.end() - effect.first() > 8 ? "a large drop" : run.host.faults.disturbance();
        run.ledger.makeUnless(
                reason,
                Check.SIZE_COST,
                () -> assertTrue(
                        second <= allowed,
                        () -> "a size takes " + second + " reads again, after " + first + " at first"));
    }

    /** A process that only gets a key must close without searching the segments. */
    static void shortProcess(Simulation run, Dice dice) {
        run.host.restart(dice);
        run.host.restartIfNeeded(dice);
        run.check(store -> run.reads.get(store, run.anyKey(dice)));
        Stats stats = run.store().stats();
        boolean hasWork =
                stats.unfinishedDrops() > 0 || run.host.options().mergePolicy().isAutomatic();
        String reason = hasWork ? "background work" : run.host.faults.disturbance();
        long reads = run.hardware.readsOf(() -> run.host.close(dice));
        run.ledger.makeUnless(
                reason,
                Check.CLOSE_COST,
                () -> assertTrue(
                        reads <= READS_PER_CLOSE,
                        () -> "a close takes " + reads + " reads, although nothing was written"));
        run.host.open(dice);
    }

    /** A range that keeps being scanned is indexed. */
    static void keepScanning(Simulation run, Dice dice) {
        IndexSettings index = run.host.settings().index();
        // A scan reads the record of a key that expires.
        boolean indexes = index.fillMisses() < SCANS
                && index.memory().limit() > 1 << 20
                && run.configuration.expiringPercent() == 0;
        int misses = scan(run, dice);
        run.ledger.makeUnless(indexes ? run.host.faults.disturbance() : "no index", Check.SCAN_COST, () -> {
            // Each fill may take only a multiple of the time that the scans have lost.
            for (int round = 1, left = misses; left >= SCANS / 4 && run.host.faults.disturbance() == null; round++) {
                assertTrue(round < MAX_ROUNDS, "scans keep missing the range index");
                run.idle(Duration.ofSeconds(1));
                left = scan(run, dice);
            }
        });
    }

    /** A large value whose condition has failed already is not written to the disk. */
    static void knownConflict(Simulation run, Dice dice) {
        Effect.Put put =
                run.workload.put(run.anyKey(dice), new byte[run.host.options().blobThreshold() + 1], Value.NO_EXPIRY);
        long before = run.hardware.blobsCreated();
        Writes.make(run, dice, writes -> writes.compareAndSet(put, Long.MAX_VALUE - 1));
        run.ledger.make(Check.BLOB_COST, () -> assertEquals(before, run.hardware.blobsCreated(), "blobs created"));
    }

    /** Returns the number of scans that have read a file. */
    private static int scan(Simulation run, Dice dice) {
        int misses = 0;
        for (int i = 0; i < SCANS; i++) {
            int key = run.anyKey(dice);
            Span span = run.keys.between(key, key + 2);
            misses += Long.signum(run.hardware.readsOf(() -> run.check(store -> run.reads.keys(store, span))));
        }
        return misses;
    }
}
