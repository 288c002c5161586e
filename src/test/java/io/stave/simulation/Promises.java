package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.Durability;
import io.stave.MergePlan;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreHealth;
import io.stave.StoredRecord;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.KeyUniverse.Span;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Checks what the store promises beyond values: progress, bounds on space and work, and its reports. */
final class Promises {

    /** The headers and sync markers that a merge may leave or add per segment. */
    private static final int SEGMENT_OVERHEAD = 200;

    private final Simulation run;

    Promises(Simulation run) {
        this.run = run;
    }

    void sync() {
        run.log("sync");
        run.store().sync();
        run.history.durableUpTo(run.history.lastVersion());
    }

    /** The interval is shorter than the store's check for idle writers, which syncs too. */
    void interval(Dice dice) {
        Duration interval = Duration.ofMillis(dice.upTo(20));
        Effect.Put put = run.workload.put(dice);
        Write write = Writes.one(run, dice, writes -> writes.putOne(put, Durability.interval(interval)));
        run.idle(interval.plusNanos(15L * run.configuration.fsyncNanos()).plusMillis(20));
        String reason = run.configuration.stallRate() > 0 ? "stalled threads" : run.host.faults.hindrance();
        run.ledger.makeUnless(reason, Check.INTERVAL, () -> {
            SimulatedDirectory files = run.host.disk().afterCrash(CrashState.syncedOnly());
            try (ReadOnlyStave copy = run.host.openBeforeAnyExpiry(files)) {
                assertTrue(copy.version() >= write.last, "a write is not durable after its interval");
            }
            run.history.durableUpTo(write.last);
        });
    }

    /** Leaves the store no time to work if it can. */
    void makeDurable() {
        if (run.history.durable() < run.history.lastVersion()) {
            sync();
        }
    }

    private LongStream views() {
        return LongStream.concat(run.views.versions(), run.handles.versions());
    }

    /** Names what can have kept the store from its background work, or returns null. */
    @Nullable
    String hindrance() {
        // A segment in which damage was found is merged only on its own, also after a restart.
        boolean marked = run.includes(Operation.DAMAGE_RECORD)
                && run.store().peekStats().damage().segments() > 0;
        return marked ? "a damaged file" : run.host.faults.hindrance();
    }

    /** A count must equal a scan, even where the model allows several results. */
    void countsAgree(Dice dice) {
        Span span = dice.of(run.keys.all(), run.keys.spaceOf(run.anyKey(dice)));
        long before = scan(span);
        long count = span.of(run.store()).count();
        long after = scan(span);
        run.log("count " + span + " -> " + count);
        run.ledger.make(
                Check.COUNT,
                () -> assertTrue(
                        after <= count && count <= before,
                        () -> "the count is " + count + ", and a scan finds " + after));
    }

    private long scan(Span span) {
        try (Stream<byte[]> keys = span.of(run.store()).keys().stream()) {
            return keys.count();
        }
    }

    // ---- merges

    void mergeSome(Dice dice) {
        List<Long> chosen = run.store().stats().segments().stream()
                .map(SegmentStats::id)
                .filter(id -> dice.oneIn(2))
                .toList();
        run.log("merge "
                + chosen.stream().map(id -> Long.toHexString(id) + ".seg").toList());
        Writes.make(run, dice, writes -> {
            try {
                run.store().merge(run.store().planMerge(chosen).segmentIds());
            } catch (IllegalArgumentException e) {
                assertTrue(run.host.options().mergePolicy().isAutomatic(), e::toString); // it was merged meanwhile
            }
        });
    }

    /** A merge must free about what was forecast, and leave only the garbage that snapshots may delay. */
    void mergeAll(Dice dice) {
        run.log("merge");
        Stave store = run.store();
        long errors = run.host.disk().failures();
        long from = run.millis();
        Stats before = store.stats();
        MergePlan plan = store.planMerge();
        long purgedMeanwhile =
                store.stats().space().diskBytes() - before.space().diskBytes();
        MergeReport[] report = new MergeReport[1];
        Writes.make(run, dice, writes -> report[0] = store.merge());
        Stats after = store.stats();
        run.reports.merged(report[0], before, after);
        long oldestView = views().min().orElse(0);
        boolean dropsWait = views().anyMatch(version -> run.history.hasDroppedKeysOf(oldestView, version));
        long overhead = (long) SEGMENT_OVERHEAD * (before.segments().size() + 1);
        boolean failing = run.host.disk().failures() > errors || run.host.needsRestart();
        boolean leftOut = after.damage().segments() > 0
                || after.segments().stream()
                        .anyMatch(segment -> segment.state() == SegmentStats.State.ACTIVE && segment.deadBytes() > 0);
        boolean noRoom = leftOut && run.host.faults.shortage() != null;
        String obstacle = failing ? "a fault during the merge" : noRoom ? "no room to mend or seal a segment" : null;
        run.ledger.makeUnless(obstacle, Check.MERGE_GARBAGE, () -> {
            assertTrue(dropsWait || after.unfinishedDrops() == 0, "a merge has left a drop unfinished");
            long delayed = dropsWait ? 5 * longestSegment(after) + after.space().liveBytes() / 4 : 0;
            // Values may have expired since. The copy of one that a sweep has found meanwhile counts only as dead.
            long garbage = after.space().deadBytes() - after.space().expiredBytes() - bytesExpiredSince(from);
            assertTrue(
                    garbage <= delayed + overhead,
                    () -> "a merge has left " + garbage + " dead bytes: " + after.segments());
        });
        run.ledger.makeUnless(dropsWait ? "a delayed drop" : hindrance(), Check.ENCODING, () -> checkEncoding(after));
        // A forecast leaves out a damaged segment, which the merge may be able to mend.
        String unpredictable = before.damage().segments() > 0 ? "a damaged file" : whyUnpredictable();
        run.ledger.makeUnless(dropsWait ? "a delayed drop" : unpredictable, Check.MERGE_FORECAST, () -> {
            run.reachIf(before.unfinishedDrops() > 0, Milestone.FORECAST_WITH_DROP);
            long freed = before.space().liveBytes()
                    + before.space().deadBytes()
                    - after.space().liveBytes()
                    - after.space().deadBytes();
            long tolerance = overhead
                    + Math.max(0, purgedMeanwhile)
                    + before.space().tombstoneBytes()
                    + plan.inputs().stream()
                            .mapToLong(SegmentStats::tombstoneBytes)
                            .sum();
            assertEquals(freed, plan.reclaimableBytes(), tolerance, "the forecast of the merge");
        });
    }

    /** Reopens the store with the other compression, and lets a merge or the background convert it. */
    void convert(Dice dice) {
        if (!Operation.CONVERT.suits(run.configuration)) {
            return;
        }
        endFaultsAndViews(dice);
        run.host.close(dice);
        run.host.switchCompression();
        run.host.open(dice);
        if (run.host.options().mergePolicy().isAutomatic() && dice.oneIn(2)) {
            settle(dice);
        } else {
            mergeAll(dice);
        }
    }

    private void checkEncoding(Stats stats) {
        boolean compresses = run.host.options().compression() == Compression.ZSTD;
        SimulatedDirectory files = run.host.copy();
        for (SegmentStats segment : stats.segments()) {
            boolean merged = Disks.list(files, segment.fileName()).isEmpty();
            if (segment.state() == SegmentStats.State.SEALED && segment.liveBytes() > 0 && !merged) {
                assertEquals(compresses, Disks.header(files, segment.fileName()).compressed(), segment::toString);
            }
        }
    }

    private long bytesExpiredSince(long millis) {
        Value[] state = run.history.current();
        return IntStream.range(0, state.length)
                .filter(key ->
                        state[key] != null && !state[key].isExpiredAt(millis) && state[key].isExpiredAt(run.millis()))
                .mapToLong(key -> RecordFormat.length(run.keys.key(key).length, state[key].bytes.length, true))
                .sum();
    }

    private @Nullable String whyUnpredictable() {
        if (run.host.options().mergePolicy().isAutomatic()) {
            return "background merges";
        } else if (run.configuration.expiringPercent() > 0) {
            return "expiry";
        }
        return run.configuration.content() == Configuration.Content.COMPRESSIBLE ? "compression" : hindrance();
    }

    long longestSegment(Stats stats) {
        return stats.segments().stream()
                .mapToLong(SegmentStats::length)
                .reduce(run.host.options().segmentLength(), Math::max);
    }

    // ---- once the faults have stopped

    void endFaultsAndViews(Dice dice) {
        run.host.heal();
        run.host.restartIfNeeded(dice);
        run.views.closeAll();
        run.handles.closeAll();
        run.backups.awaitAll();
        run.uploads.abortAll();
    }

    /** Left alone, a store makes everything durable, finishes its work, and agrees with the model. */
    void settle(Dice dice) {
        endFaultsAndViews(dice);
        run.idle(Duration.ofSeconds(10));
        awaitDrops();
        if (run.host.needsRestart()) {
            return;
        }
        String hindrance = hindrance();
        if (hindrance == null) {
            checkIdleStore(dice);
        } else {
            Stream.of(Check.IDLE_STORE, Check.IDLE_FILES, Check.IDLE_COST, Check.CATCH_UP)
                    .forEach(check -> run.ledger.skip(check, hindrance));
        }
        run.check(store -> run.reads.all("read all", store));
        countsAgree(dice);
    }

    void awaitDrops() {
        for (int i = 0; i < 20 && run.store().stats().unfinishedDrops() > 0; i++) {
            run.idle(Duration.ofSeconds(10));
        }
    }

    /** After a long load, paced merges may need more time. They get it only while the store shrinks. */
    private void awaitMerges() {
        Stats before;
        Stats after = run.store().peekStats();
        do {
            before = after;
            run.idle(Duration.ofSeconds(3));
            after = run.store().peekStats();
        } while (run.host.options().mergePolicy().isAutomatic()
                && after.space().diskBytes() < before.space().diskBytes());
    }

    private void checkIdleStore(Dice dice) {
        run.history.durableUpTo(run.history.lastVersion());
        awaitMerges();
        // On a slow disk, the image may still be saved after the last merge.
        for (int i = 0; i < 20 && !Disks.list(run.host.copy(), ".table.tmp").isEmpty(); i++) {
            run.idle(Duration.ofSeconds(1));
        }
        Stats stats = run.store().stats();
        run.ledger.make(Check.IDLE_STORE, () -> checkWorkIsDone(stats));
        if (run.host.options().mergePolicy().isAutomatic() && !stats.merges().running()) {
            run.ledger.make(Check.ENCODING, () -> checkEncoding(stats));
        }
        // After a lossy repair, the store cannot tell its own leftovers from files that were put back.
        boolean strays = run.hasReached(Milestone.REPAIRED)
                && run.store().health().describe().contains("not part of the store");
        run.ledger.makeUnless(
                run.configuration.expiringPercent() > 0 ? "expiry" : strays ? "stray files" : null,
                Check.IDLE_FILES,
                () -> checkFiles(stats));
        run.reports.segments();
        long changes = run.hardware.changes();
        run.idle(Duration.ofSeconds(1));
        run.ledger.makeUnless(
                run.configuration.expiringPercent() > 0 ? "expiry" : null,
                Check.IDLE_COST,
                () -> assertEquals(changes, run.hardware.changes(), "an idle store changes files"));
        if (run.includes(Operation.READER)) {
            run.reader.catchUp();
        }
        run.followers.catchUp(dice);
    }

    void checkWorkIsDone(Stats stats) {
        StoreHealth health = run.store().health();
        assertTrue(health.ready(), health::describe);
        assertEquals(0, stats.unfinishedDrops(), "unfinished drops");
        assertEquals(0, stats.snapshots().open());
        Observation seen = new Observation("Stats.keys");
        seen.count(0, run.keys.count(), stats.keys());
        seen.check(Window.of(run.history.current(), 0, run.millis())); // with expired keys that wait for a sweep
        MergePolicy policy = run.host.options().mergePolicy();
        long kept = stats.space().diskBytes() - stats.space().deadBytes();
        // Merges may wait for records to expire, and a sweep may just have found another segment of them.
        boolean expires = run.configuration.expiringPercent() > 0;
        double ratio = expires ? policy.maxDeadRatio() : policy.deadRatio();
        long allowed = (long) (kept * ratio / (1 - ratio)) + (expires ? 3 : 1) * longestSegment(stats);
        if (policy.isAutomatic() && !(expires && stats.merges().running())) {
            assertTrue(
                    stats.space().deadBytes() <= allowed, () -> "garbage stays: " + stats.space() + stats.segments());
        }
    }

    /** The history forgets an open of which no write has survived, so a blob that it has left looks like a copy's. */
    private static boolean isOfUnusedEpoch(SimulatedDirectory files, String blob) {
        long epoch = SegmentRecord.content(files, blob).getLong(BlobFile.EPOCH_OFFSET);
        return Disks.manifest(files).history().epochs().stream().noneMatch(known -> known.id() == epoch);
    }

    private void checkFiles(Stats stats) {
        SimulatedDirectory files = run.host.copy();
        String health = run.store().health().describe();
        List<String> blobs = new ArrayList<>(Disks.list(files, ".blob"));
        blobs.removeIf(name ->
                health.contains("not part of the store") && health.contains(name) && isOfUnusedEpoch(files, name));
        assertEquals(stats.blobs().count(), blobs.size(), "blob files");
        assertEquals(List.of(), Disks.list(files, ".tmp"));
        List<String> listed =
                stats.segments().stream().map(SegmentStats::fileName).toList();
        List<String> segments = Disks.list(files, ".seg");
        assertTrue(
                segments.containsAll(listed) && segments.size() <= listed.size() + 1,
                () -> segments + " for " + listed);
        stats.segments().stream()
                .filter(segment -> segment.state() == SegmentStats.State.SEALED)
                .map(segment -> segment.fileName().replace(".seg", ".hint"))
                .forEach(hint -> assertEquals(List.of(hint), Disks.list(files, hint)));
        if (stats.keys() >= run.host.settings().imageKeys()) {
            assertFalse(Disks.list(files, ".table").isEmpty(), "no keydir image is saved");
        }
    }

    /** A read-only store's statistics and its walk must agree with the model, also while drops are unfinished. */
    void readOnlyReports(Dice dice) {
        makeDurable();
        run.ledger.make(Check.READ_ONLY_REPORTS, this::compareReadOnlyReports);
    }

    private void compareReadOnlyReports() {
        long from = run.millis();
        try (ReadOnlyStave copy = run.host.openReadOnly(run.host.copy())) {
            Observation seen = new Observation("the reports of a read-only copy");
            run.log(seen.toString());
            Stats stats = ((ReadOnlyEngine) copy).visibleStats();
            long[] live = new long[2];
            copy.walk(record -> {
                if (record.fate() == StoredRecord.Fate.LIVE) {
                    live[0]++;
                    live[1] += record.length();
                }
            });
            seen.count(0, run.keys.count(), stats.keys());
            seen.count(0, run.keys.count(), live[0]);
            assertEquals(stats.segments().size(), copy.recoveryReport().segments());
            assertEquals(copy.stats().keys(), copy.peekStats().keys());
            seen.check(Window.of(run.history.current(), from, run.millis()));
            if (run.configuration.expiringPercent() == 0) {
                assertEquals(live[1], stats.space().liveBytes(), "live bytes");
                long reclaimable = copy.planMerge().reclaimableBytes();
                long garbage = stats.segments().stream()
                        .filter(segment -> !segment.damaged())
                        .mapToLong(SegmentStats::deadBytes)
                        .sum();
                assertTrue(reclaimable >= garbage, "the forecast leaves out garbage");
            }
        }
    }

    void atTheEnd(Dice dice) {
        if (views().findAny().isPresent()) {
            run.tolerating(() -> mergeAll(dice));
        }
        settle(dice);
        run.host.restartIfNeeded(dice);
        run.host.heal();
        run.host.restart(dice);
        run.host.heal();
        run.host.restartIfNeeded(dice);
        run.check(store -> run.reads.all("read all", store));
        run.host.heal();
        run.host.close(dice);
        run.reader.close();
    }
}
