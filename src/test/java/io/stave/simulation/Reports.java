package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointFile;
import io.stave.CheckpointReport;
import io.stave.MergeReport;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoredRecord;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.ImageInspection;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/** Compares the numbers that the store reports with the model and with its files. */
final class Reports {

    /** Without transactions, which write only the last put of a key. */
    private static final List<Writes.Kind> COUNTED = List.of(
            Writes::put,
            Writes::load,
            Writes::conditional,
            Writes::batch,
            Writes::update,
            Writes::stream,
            Writes::asynchronous);

    private final Simulation run;

    Reports(Simulation run) {
        this.run = run;
    }

    // ---- counters

    void counters(Dice dice) {
        countWrites(dice);
        countReads(dice);
    }

    private void countWrites(Dice dice) {
        long version = run.history.lastVersion();
        Stats before = run.store().stats();
        Writes.make(run, dice, dice.among(COUNTED));
        Stats after = run.store().stats();
        run.ledger.makeUnless(run.host.faults.hindrance(), Check.COUNTERS, () -> {
            assertEquals(
                    effects(version, Effect.Put.class).count(),
                    growth(before, after, stats -> stats.operations().puts()),
                    "puts");
            long deletes = growth(before, after, stats -> stats.operations().deletes());
            // The tombstones that finish drops and expiry count too.
            boolean alone = before.unfinishedDrops() == 0
                    && effects(version, Effect.Drop.class).findAny().isEmpty()
                    && run.configuration.expiringPercent() == 0;
            assertTrue(
                    !alone || deletes <= effects(version, Effect.Delete.class).count(), "deletes");
            assertTrue(after.lastVersion() >= run.history.lastVersion(), "the last version");
            assertEquals(0, after.operations().asyncBytesInFlight());
            long inRecords = effects(version, Effect.Put.class)
                    .mapToLong(put -> put.bytes().length)
                    .filter(length ->
                            length <= Math.min(512, run.host.settings().largeBytes()))
                    .sum();
            assertTrue(growth(before, after, stats -> stats.commits().bytesWritten()) >= inRecords, "bytes written");
        });
    }

    private <T extends Effect> Stream<T> effects(long after, Class<T> kind) {
        return run.history.after(after).stream()
                .flatMap(commit -> commit.effects().stream())
                .filter(kind::isInstance)
                .map(kind::cast);
    }

    private void countReads(Dice dice) {
        byte[] key = run.keys.key(run.workload.key(dice));
        Stave store = run.store();
        Stats before = store.stats();
        boolean inTransaction = dice.oneIn(2);
        boolean[] found = new boolean[1];
        if (inTransaction) {
            store.runInTransaction(transaction -> found[0] = transaction.get(key) != null);
        } else {
            found[0] = dice.oneIn(2) ? store.contains(key) : store.get(key) != null;
        }
        Stats after = store.stats();
        long attempts = 1 + growth(before, after, stats -> stats.transactions().conflicts());
        run.ledger.makeUnless(attempts > 1 ? "a retry" : null, Check.COUNTERS, () -> {
            assertEquals(
                    found[0] ? 1 : 0,
                    growth(before, after, stats -> stats.operations().hits()),
                    "hits");
            assertEquals(
                    found[0] ? 0 : 1,
                    growth(before, after, stats -> stats.operations().misses()),
                    "misses");
            assertEquals(
                    inTransaction ? 1 : 0,
                    growth(before, after, stats -> stats.transactions().commits()));
        });
    }

    private static long growth(Stats before, Stats after, ToLongFunction<Stats> counter) {
        return counter.applyAsLong(after) - counter.applyAsLong(before);
    }

    // ---- segments

    /** Merges are planned from these numbers, which the writer keeps without reading its files. */
    void segments() {
        run.promises.makeDurable();
        Stats stats = run.store().stats();
        SimulatedDirectory files = run.host.copy();
        String reason = stats.merges().running()
                        || !stats.segments().equals(run.store().stats().segments())
                ? "background work"
                : run.host.faults.disturbance();
        run.ledger.makeUnless(reason, Check.SEGMENT_STATS, () -> {
            stats.segments().forEach(segment -> compareWithFile(segment, files));
            assertEquals(sum(stats, SegmentStats::liveBytes), stats.space().liveBytes(), "live bytes");
            assertEquals(sum(stats, SegmentStats::deadBytes), stats.space().deadBytes(), "dead bytes");
            if (run.configuration.expiringPercent() == 0 && stats.unfinishedDrops() == 0) {
                compareWithWalk(stats, files);
            }
        });
    }

    private static long sum(Stats stats, ToLongFunction<SegmentStats> property) {
        return stats.segments().stream().mapToLong(property).sum();
    }

    private void compareWithFile(SegmentStats segment, SimulatedDirectory files) {
        List<SegmentRecord> records = SegmentRecord.list(run.keys, files, segment.fileName()).stream()
                .filter(record -> record.offset() < segment.length())
                .toList();
        assertTrue(segment.liveBytes() <= bytes(records, RecordKind::isPut), segment::toString);
        assertTrue(segment.liveBytes() >= 0 && segment.expiredBytes() <= segment.deadBytes(), segment::toString);
        assertTrue(segment.tombstoneBytes() <= bytes(records, kind -> !kind.isPut()), segment::toString);
        for (SegmentRecord record : records) {
            assertTrue(
                    record.kind().scope() != RecordKind.Scope.KEY
                            || (segment.minVersion() <= record.sequence() && record.sequence() <= segment.maxVersion()),
                    () -> record + " in " + segment);
        }
    }

    private static long bytes(List<SegmentRecord> records, Predicate<RecordKind> kinds) {
        return records.stream()
                .filter(record -> kinds.test(record.kind()))
                .mapToLong(SegmentRecord::length)
                .sum();
    }

    private void compareWithWalk(Stats stats, SimulatedDirectory files) {
        Map<Long, Long> live = new HashMap<>();
        long[] blobs = new long[2];
        try (ReadOnlyStave copy = run.host.openReadOnly(files)) {
            copy.walk(record -> {
                if (record.fate() == StoredRecord.Fate.LIVE) {
                    live.merge(record.segmentId(), (long) record.length(), Long::sum);
                    blobs[0] += record.inBlob() ? 1 : 0;
                    blobs[1] += record.inBlob() ? record.valueLength() : 0;
                }
            });
        }
        stats.segments()
                .forEach(segment ->
                        assertEquals(live.getOrDefault(segment.id(), 0L), segment.liveBytes(), segment::toString));
        assertEquals(blobs[0], stats.blobs().count(), "live blobs");
        assertEquals(blobs[1], stats.blobs().bytes(), "bytes of live blobs");
    }

    // ---- merges, checkpoints and opens

    /** For a store, or a copy of it, whose files are complete. */
    void hasOldestFormat(SimulatedDirectory files) {
        if (!run.hasReached(Milestone.DROP_ATTEMPTED)) {
            run.ledger.make(Check.FORMAT, () -> assertNull(Disks.manifest(files).drops(), "the format allows drops"));
        }
    }

    /** A checkpoint has the hints and the keydir image that the store had before and after it. */
    void hasCaches(SimulatedDirectory checkpoint, List<String> before, boolean linked) {
        List<String> after = Disks.list(run.host.copy(), "");
        boolean keepsImage =
                before.stream().filter(name -> name.endsWith(".table")).allMatch(after::contains);
        run.ledger.make(Check.CHECKPOINT_REPORT, () -> {
            for (String name : before) {
                boolean needed = (name.endsWith(".table") && keepsImage)
                        || (name.endsWith(".hint")
                                && !Disks.list(checkpoint, name.replace(".hint", ".seg"))
                                        .isEmpty());
                if (needed && after.contains(name) && !run.repairs.hasDamagedCache(name)) {
                    assertEquals(List.of(name), Disks.list(checkpoint, name));
                    assertTrue(!linked || run.hardware.wasLinked(checkpoint, name), () -> name + " is a copy");
                }
            }
        });
    }

    /** {@code damaged} names the tables that were altered since a close. */
    void image(SimulatedDirectory files, Set<String> damaged) {
        run.ledger.make(Check.IMAGE_REPORT, () -> {
            ImageInspection image;
            try {
                image = ImageInspection.of(run.host.access(files));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            List<String> tables = Disks.list(files, ".table");
            assertTrue(image.unusable().keySet().containsAll(damaged), image::toString);
            assertEquals(tables.size(), image.usable() + image.unusable().size(), image::toString);
            assertEquals(
                    tables.stream()
                            .mapToLong(name -> Disks.read(files, name).length)
                            .sum(),
                    image.bytes());
            long records = Disks.list(files, ".seg").stream()
                    .mapToLong(name -> Disks.read(files, name).length / RecordFormat.HEADER_LENGTH)
                    .sum();
            assertTrue(image.recordsBehind() >= 0 && (run.repairs.hasLostCaches() || image.recordsBehind() <= records));
        });
    }

    void merged(MergeReport report, Stats before, Stats after) {
        String reason = run.host.options().mergePolicy().isAutomatic() ? "background merges" : null;
        run.ledger.makeUnless(reason == null ? run.host.faults.disturbance() : reason, Check.MERGE_REPORT, () -> {
            assertEquals(growth(before, after, stats -> stats.merges().bytesRead()), report.bytesRead());
            assertEquals(growth(before, after, stats -> stats.merges().bytesWritten()), report.bytesWritten());
            assertEquals(List.of(), report.unreadableSegments());
            assertFalse(after.merges().running());
            List<SegmentStats> outputs = among(after, report.outputs());
            if (outputs.size() == report.outputs().size()
                    && report.damagedSegments().isEmpty()) {
                assertEquals(List.of(), among(after, report.inputs()), "inputs that stay");
                assertEquals(outputs.stream().mapToLong(SegmentStats::length).sum(), report.bytesWritten());
                SimulatedDirectory files = run.host.copy();
                outputs.forEach(output -> checkLength(output, files, before));
                List<RecordKind> kinds = outputs.stream()
                        .flatMap(output -> SegmentRecord.list(run.keys, files, output.fileName()).stream())
                        .map(SegmentRecord::kind)
                        .toList();
                assertEquals(kinds.stream().filter(RecordKind::isPut).count(), report.recordsCopied(), "puts");
                assertEquals(kinds.stream().filter(RecordKind.TOMBSTONE::equals).count(), report.tombstonesKept());
            }
        });
    }

    /**
     * An output is no longer than a segment or an input, unless a single record or its dictionary is. The tombstones
     * that the merge writes for a drop are an input too.
     */
    private void checkLength(SegmentStats output, SimulatedDirectory files, Stats before) {
        long records = SegmentRecord.list(run.keys, files, output.fileName()).stream()
                .filter(record -> record.kind().scope() == RecordKind.Scope.KEY)
                .count();
        assertTrue(
                records <= 1
                        || (before.unfinishedDrops() > 0 && output.tombstoneBytes() > 0)
                        || Disks.header(files, output.fileName()).compressed()
                        || output.length() <= run.promises.longestSegment(before),
                () -> "too long: " + output);
    }

    private static List<SegmentStats> among(Stats stats, List<Long> ids) {
        return stats.segments().stream()
                .filter(segment -> ids.contains(segment.id()))
                .toList();
    }

    void checkpointed(CheckpointReport report, SimulatedDirectory files, boolean update, boolean link) {
        run.ledger.make(Check.CHECKPOINT_REPORT, () -> {
            List<String> listed =
                    report.files().stream().map(CheckpointFile::name).toList();
            assertEquals("MANIFEST", listed.get(listed.size() - 1));
            for (String suffix : List.of(".seg", ".blob", ".hint", ".table")) {
                assertEquals(
                        Disks.list(files, suffix).stream().sorted().toList(),
                        listed.stream()
                                .filter(name -> name.endsWith(suffix))
                                .sorted()
                                .toList());
            }
            assertEquals(Disks.list(files, ".seg").size(), report.segments());
            assertEquals(Disks.list(files, ".blob").size(), report.blobs());
            assertEquals(report.segments() + report.blobs(), report.kept() + report.linked() + report.copied());
            assertTrue(update || report.kept() == 0, "files are kept in a new directory");
            assertTrue((link ? report.copied() : report.linked()) == 0, "links");
            assertTrue(report.bytesCopied() <= report.bytes() && report.bytesCopied() >= report.copied());
            assertTrue(report.kept() + report.linked() > 0 || report.bytesCopied() == report.bytes(), "bytes copied");
        });
    }

    /** An update keeps the files that it has, and preserves the earlier checkpoint only if that has others (I20). */
    void updated(CheckpointReport report, CheckpointReport earlier, boolean link) {
        run.ledger.make(Check.CHECKPOINT_REPORT, () -> {
            long common = dataFiles(earlier).stream()
                    .filter(dataFiles(report)::contains)
                    .count();
            assertTrue(!link || report.kept() >= common, "an update transfers files again");
            boolean removes = common < dataFiles(earlier).size();
            assertTrue(report.preserved() == null || (removes && run.hasReached(Milestone.REPAIRED)), "preserved");
        });
    }

    private static List<String> dataFiles(CheckpointReport report) {
        return report.files().stream()
                .map(CheckpointFile::name)
                .filter(name -> name.endsWith(".seg") || name.endsWith(".blob"))
                .toList();
    }

    /**
     * Checks the report of an open that has loaded its keydir.
     *
     * @param files what it has found
     * @param clean whether a close without any fault has left them
     */
    void opened(RecoveryReport report, SimulatedDirectory files, boolean clean) {
        run.ledger.makeUnless(run.host.faults.disturbance(), Check.RECOVERY_REPORT, () -> {
            assertEquals(Disks.list(files, "MANIFEST").isEmpty(), report.created());
            for (RecoveryReport.RejectedHint hint : report.hintsRejected()) {
                assertTrue(
                        Disks.list(files, hint.fileName()).isEmpty() || run.repairs.hasDamagedCache(hint.fileName()),
                        () -> "an intact hint is rejected: " + hint);
            }
            if (clean) {
                assertTrue(report.clean(), "a clean close is not recognized");
                assertEquals(List.of(), report.cuts());
                assertEquals(List.of(), report.droppedSegments());
                assertEquals(0, report.segmentsSealed());
                long withoutHint = Disks.list(files, ".seg").stream()
                        .filter(name ->
                                Disks.list(files, name.replace(".seg", ".hint")).isEmpty())
                        .count();
                assertTrue(
                        report.segmentsScanned()
                                <= withoutHint + report.hintsRejected().size(),
                        report::toString);
                List<String> tables = Disks.list(files, ".table");
                if (!run.repairs.hasLostCaches() && !run.hasReached(Milestone.FORKED)) {
                    assertNull(report.keydirRejected());
                    assertEquals(!tables.isEmpty(), report.keydirRestored(), "the image is used");
                }
            }
        });
    }
}
