package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryProgress;
import io.stave.RecoveryProgress.Phase;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.blob.UploadJournal;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** An open reports its progress and its changes exactly, makes those durable, and holds nothing if it fails. */
final class OpenDrill {

    private static final int KEYS = 24;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private OpenDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            OpenDrill drill = new OpenDrill(run, dice, side);
            side.open();
            side.putAll(300);
            run.ledger.make(
                    Check.EXACT_RECOVERY,
                    run.inTurn(
                            dice,
                            drill::abortInCallback,
                            drill::reportProgress,
                            drill::reportDeletions,
                            drill::reportUnusableCaches,
                            drill::syncMappedLog,
                            drill::refuseNewerJournal,
                            drill::refuseTearBeforeSyncedSegment,
                            drill::leaveSegmentsAlone));
        }
    }

    private Stave open(ProcessDirectory process, RecoveryProgress progress) {
        return Engine.open(process, side.options.recoveryProgress(progress), side.settings);
    }

    /** The exception of a progress callback reaches the caller. The store holds nothing, and can be opened again. */
    private void abortInCallback() {
        side.kill();
        side.files.damage(TableFile.name(0), new byte[100]);
        List<Phase> phases = new ArrayList<>();
        open(run.host.access(side.copy()), (phase, done, total) -> phases.add(phase))
                .close();
        for (Phase aborted : Phase.values()) {
            SimulatedDirectory files = side.copy();
            ProcessDirectory process = run.host.access(files);
            AtomicInteger callsLeft = new AtomicInteger(phases.lastIndexOf(aborted));
            RuntimeException cancel = new IllegalStateException("cancelled");
            RecoveryProgress failing = (phase, done, total) -> {
                if (callsLeft.getAndDecrement() == 0) {
                    throw cancel;
                }
            };
            assertSame(cancel, assertThrows(RuntimeException.class, () -> open(process, failing)));
            assertEquals(List.of(), process.held(), aborted::toString);
            try (Stave store = side.open(files)) {
                side.assertHolds(store, side.versions);
            }
        }
    }

    /** Leaves a log of several unsealed segments, and returns its records. */
    private List<Stored> killWithLongLog() {
        side.reopen();
        side.stallSeals();
        side.putAll(400);
        side.putAll(400);
        side.kill();
        return side.records(side.files).stream()
                .filter(record -> record.sequence() > 0 && !Disks.isSealed(side.files, record.file()))
                .toList();
    }

    /** Each phase has a call after its work. The load advances through the log, and ends even if that is cut. */
    private void reportProgress() {
        List<Stored> log = killWithLongLog();
        ProcessDirectory process = run.host.access(side.copy());
        Set<String> opened = new HashSet<>();
        process.onOpen = opened::add;
        Map<Phase, Set<String>> openedBy = new EnumMap<>(Phase.class);
        List<Long> loaded = new ArrayList<>();
        Set<String> mapped = new HashSet<>();
        open(process, (phase, done, total) -> {
                    openedBy.put(phase, Set.copyOf(opened));
                    mapped.addAll(process.held());
                    if (phase == Phase.LOAD) {
                        loaded.add(done);
                    }
                })
                .close();
        assertTrue(openedBy.get(Phase.INSPECT).contains(log.get(0).file()), "the inspection ends before its work");
        assertTrue(mapped.contains("mapping of " + log.get(0).file()), "the last phase ends before its work");
        IntStream.range(1, loaded.size())
                .forEach(i -> assertTrue(
                        loaded.get(i) - loaded.get(i - 1) <= 2 * SideStore.SEGMENT_LENGTH, loaded::toString));

        log.get(0).damageIn(side.files);
        Map<Phase, Long> remaining = new EnumMap<>(Phase.class);
        RecoveryProgress progress = (phase, done, total) -> remaining.put(phase, total - done);
        try (Stave store = open(run.host.access(side.files), progress)) {
            assertEquals(0, remaining.get(Phase.LOAD));
            assertFalse(store.recoveryReport().cuts().isEmpty());
        } catch (CorruptionException e) { // the writer has stalled for long enough to sync that record
            assertEquals(log.get(0).file(), e.file());
        }
    }

    /** The report names exactly the leftovers that are gone. A blob with a torn header is one of them. */
    private void reportDeletions() {
        for (int key = 0; key < 3; key++) {
            side.store().openWriter(side.keys.key(key)).write(ByteBuffer.allocate(4 * BLOB_LENGTH));
        }
        side.kill();
        List<String> blobs = Disks.list(side.files, ".blob");
        String torn = blobs.get(0);
        side.files.damage(torn, new byte[10]);
        side.files.damage("MERGED.tmp", new byte[10]);
        List<String> leftovers =
                Stream.concat(blobs.stream(), Stream.of("MERGED.tmp")).toList();
        List<String> undeletable = List.of(blobs.get(1), "MERGED.tmp");
        side.atOpen = process -> process.refusesToDelete = undeletable::contains;
        assertEquals(List.of(torn, blobs.get(2)), reportedAmong(leftovers));
        assertEquals(undeletable, leftovers.stream().filter(side.files::has).toList());
        side.close();
        side.atOpen = process -> {};
        assertEquals(undeletable, reportedAmong(leftovers));
    }

    private List<String> reportedAmong(List<String> names) {
        return names.stream()
                .filter(side.open().recoveryReport().strayFilesDeleted()::contains)
                .toList();
    }

    /** The report counts the unusable tables, which the open deletes. It names a hint that may exist. */
    private void reportUnusableCaches() {
        side.seal();
        side.close();
        int tables = 2 + dice.below(3);
        IntStream.range(0, tables).forEach(i -> side.files.damage(TableFile.name(i), new byte[100]));
        String hint = DamagedFiles.hint(side.newest(0).file());
        long length = Disks.manifest(side.files).segments().get(0).length();
        Set<Thread> failing = new HashSet<>();
        side.atOpen = process -> {
            process.unreadable.add(hint);
            process.onOpen = name -> {
                if (process.unreadable.contains(name)) { // the next call of this thread fails too
                    failing.add(Thread.currentThread());
                }
            };
            process.failsCall = () -> failing.remove(Thread.currentThread());
        };
        side.options = side.options.recoveryProgress(
                (phase, done, total) -> side.process().unreadable.removeIf(name -> phase == Phase.ACT));
        RecoveryReport report = side.open().recoveryReport();
        assertEquals(List.of(), Disks.list(side.files, ".table"));
        assertFalse(report.keydirRestored());
        assertTrue(
                String.valueOf(report.keydirRejected())
                        .startsWith(TableFile.name(0) + " and " + (tables - 1) + " more: "),
                report::toString);
        assertEquals(
                List.of(hint),
                report.hintsRejected().stream()
                        .map(RecoveryReport.RejectedHint::fileName)
                        .toList());
        assertEquals(length, report.bytesScanned(), "the segment is scanned once");
        side.check();
    }

    /** The open makes the log durable, even if Windows refuses to truncate it because a reader has mapped it. */
    private void syncMappedLog() {
        side.files.windowsRules();
        side.seal();
        side.put(0, side.value(10), SideStore.SYNC);
        run.idle(Duration.ofSeconds(2));
        try (ReadOnlyStave reader = run.host.openReadOnly(side.files)) {
            side.assertHolds(reader, side.versions);
            side.put(1, 10);
            side.kill();
            side.open();
            side.assertHolds(side.files.afterCrash(CrashState.syncedOnly()), side.versions);
        }
    }

    /** The journal of a newer release fails the open before that has changed a file (I10). */
    private void refuseNewerJournal() {
        long id = side.store().beginUpload(side.keys.key(0)).id();
        side.kill();
        ByteBuffer header = FileHeader.begin(
                UploadJournal.MAGIC,
                UploadJournal.VERSION + 1,
                Disks.manifest(side.files).storeId(),
                id);
        FileHeader.writeChecksum(header);
        side.files.damage(Disks.list(side.files, ".upload").get(0), header.array());
        Map<String, ByteBuffer> before = Disks.contents(side.files);
        assertThrows(FormatVersionException.class, side::open);
        assertEquals(before, Disks.contents(side.files));
    }

    /** Segments are fsynced in order. So if the MANIFEST vouches for a later one, damage is no torn tail (I4). */
    private void refuseTearBeforeSyncedSegment() {
        List<Stored> log = killWithLongLog();
        Stored last = log.get(log.size() - 1);
        Disks.editManifest(side.files, manifest -> manifest.withForced(Map.of(last.segmentId(), (long) last.end())));
        try (Stave store = side.open(side.copy())) {
            side.assertHolds(store, side.versions);
        }
        log.get(0).damageIn(side.files);
        assertEquals(
                log.get(0).file(), RecoveryDrill.refusal(run, side, side.files).file());
    }

    /** A clean open changes and fsyncs no segment. It deletes the summary, which may name keys that a merge erases. */
    private void leaveSegmentsAlone() {
        side.reopen();
        side.store().size();
        side.close();
        assertTrue(side.files.has("SUMMARY"));
        Manifest manifest = Disks.manifest(side.files);
        int before = side.files.operations();
        long start = run.scheduler.nanos();
        Duration duration = side.open().recoveryReport().duration();
        assertTrue(duration.toNanos() > 0 && duration.toNanos() <= run.scheduler.nanos() - start, duration::toString);
        assertFalse(side.files.has("SUMMARY"));
        assertEquals(
                List.of(),
                side.files.log().stream()
                        .filter(operation -> operation.index() >= before)
                        .filter(operation -> manifest.segment(
                                        SegmentNames.parse(operation.name()).orElse(0))
                                .isPresent())
                        .toList());
    }
}
