package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.Engine;
import io.stave.engine.common.Delays;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** Opens copies of a closed or killed store to which something was done, and knows what each open must report. */
final class RecoveryDrill {

    private static final int KEYS = 24;
    private static final int CASES = 8;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final List<long[]> progress = new ArrayList<>();

    /** The directory from before the last merge and the last writes. */
    private SimulatedDirectory earlier;

    private boolean killed;

    private RecoveryDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.earlier = side.files;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            RecoveryDrill drill = new RecoveryDrill(run, dice, side);
            drill.writeHistory();
            for (int i = 0; i < CASES; i++) {
                Consumer<SimulatedDirectory> next = dice.of(
                        drill::loseCaches,
                        drill::loseCaches,
                        drill::tearTail,
                        drill::leaveFiles,
                        drill::putBackManifest,
                        drill::addForeignSegment,
                        drill::addFilesOfACopy,
                        drill::addNewerBlob);
                run.ledger.make(Check.EXACT_RECOVERY, () -> next.accept(side.copy()));
            }
        }
    }

    private void writeHistory() {
        side.blobs = dice.oneIn(2);
        side.settings = side.settings.withImageKeys(dice.oneIn(4) ? 2 : side.settings.imageKeys());
        Delays delays = side.settings.delays();
        side.settings = side.settings.withDelays(
                new Delays(delays.idleNanos(), 0, delays.deletionPauseFactor(), delays.closeNanos()));
        side.open();
        side.work(20 + dice.below(40));
        side.close();
        earlier = side.copy();
        side.open();
        side.work(10);
        if (!dice.oneIn(3)) {
            side.store().merge();
        }
        side.work(dice.upTo(40));
        side.put(side.anyKey(), 100);
        killed = dice.oneIn(2);
        run.idle(Duration.ofSeconds(5));
        if (killed) {
            side.kill();
        }
        side.close();
        side.options = side.options.recoveryProgress(
                (phase, done, total) -> progress.add(new long[] {phase.ordinal(), done, total}));
    }

    /** Returns the report, after checking the values, the progress and the files that are left. */
    private RecoveryReport open(SimulatedDirectory files, List<String> strays) {
        progress.clear();
        long bytes = Disks.manifest(files).segments().stream()
                .mapToLong(segment -> segment.isSealed()
                        ? segment.length()
                        : Disks.read(files, SegmentNames.segment(segment.id())).length)
                .sum();
        RecoveryReport report;
        long longest = Disks.list(files, ".seg").stream()
                .mapToLong(name -> Disks.read(files, name).length)
                .max()
                .orElse(0);
        try (Stave store = side.open(files)) {
            int calls = progress.size();
            side.assertHolds(store, side.versions);
            report = store.recoveryReport();
            run.idle(Duration.ofSeconds(2));
            assertEquals(calls, progress.size(), "progress is reported after the open");
            String problems = store.health().problems().toString();
            assertEquals(!strays.isEmpty(), problems.contains("not part of the store"), problems);
            assertTrue(!strays.isEmpty() || problems.equals("[]"), problems);
        }
        assertEquals(!killed, report.clean());
        assertFalse(report.created());
        checkProgress(bytes, longest);
        assertEquals(List.of(), new RepairReport(run).dryRun(files).hints(), "damaged hints stay");
        for (ListedSegment segment : Disks.manifest(files).segments()) {
            long length = Disks.read(files, SegmentNames.segment(segment.id())).length;
            assertTrue(
                    length <= segment.length() + segment.length() / 16, () -> segment + " keeps " + length + " bytes");
            assertTrue(files.has(HintFile.name(segment.id())), () -> segment + " has no hint");
        }
        assertEquals(
                Disks.manifest(files).segments().size() + strays.size(),
                Disks.list(files, ".seg").size());
        assertTrue(!strays.isEmpty() || side.liveBlobs(files).equals(Disks.list(files, ".blob")), "blobs stay");
        return report;
    }

    /** The phases come in order, and each ends at its total. The load advances segment by segment. */
    private void checkProgress(long bytes, long longestSegment) {
        progress.stream()
                .filter(call -> call[0] == 1)
                .forEach(call -> assertEquals(bytes, call[2], "the bytes to load"));
        assertEquals(
                List.of(0L, 1L, 2L),
                progress.stream().map(call -> call[0]).distinct().toList());
        for (int i = 0; i < progress.size(); i++) {
            long[] call = progress.get(i);
            boolean ends = i + 1 == progress.size() || progress.get(i + 1)[0] != call[0];
            assertTrue(
                    call[1] >= 0 && (ends ? call[1] == call[2] : call[1] <= progress.get(i + 1)[1]),
                    Arrays.toString(call));
            assertTrue(
                    ends || call[0] != 1 || progress.get(i + 1)[1] - call[1] <= longestSegment, "the progress jumps");
        }
    }

    private void loseCaches(SimulatedDirectory files) {
        List<String> hints = new ArrayList<>(Disks.list(files, ".hint"));
        List<String> tables = Disks.list(files, ".table");
        List<String> damaged = new ArrayList<>();
        int missing = 0;
        for (int i = dice.below(3); i > 0 && !hints.isEmpty(); i--) {
            String hint = hints.remove(dice.below(hints.size()));
            if (dice.oneIn(2)) {
                Disks.delete(files, hint);
                missing++;
            } else {
                files.flip(hint, dice.below(dice.of(FileHeader.LENGTH, FileHeader.LENGTH + 20)));
                damaged.add(hint);
            }
        }
        if (!hints.isEmpty() && dice.oneIn(3)) { // its entries are still used, and then it is rebuilt
            String hint = dice.among(hints);
            files.flip(hint, Disks.read(files, hint).length - 1);
        }
        String table = tables.isEmpty() || dice.oneIn(3) ? "" : dice.among(tables);
        if (!table.isEmpty()) {
            run.repairs.flip(files, table, dice);
        }
        run.log("open without " + missing + " hints, and with damage in " + damaged + table);
        long logged = Disks.manifest(files).segments().stream()
                .filter(segment -> !segment.isSealed())
                .filter(segment -> side.records(files, SegmentNames.segment(segment.id())).stream()
                        .anyMatch(record -> record.sequence() > 0))
                .count();
        long reached = Disks.manifest(files).segments().stream()
                .filter(segment -> !segment.isSealed()
                        && !side.records(files, SegmentNames.segment(segment.id()))
                                .isEmpty())
                .count();
        RecoveryReport report = open(files, List.of());
        assertEquals(List.of(), report.cuts());
        assertEquals(logged, report.segmentsSealed());
        assertEquals(Disks.manifest(files).segments().size(), report.segments());
        if (tables.isEmpty()) {
            assertEquals(hints.size(), report.segmentsFromHints());
            assertEquals(missing + damaged.size() + reached, report.segmentsScanned());
            assertEquals(
                    Set.copyOf(damaged),
                    report.hintsRejected().stream()
                            .map(RecoveryReport.RejectedHint::fileName)
                            .collect(Collectors.toSet()));
            assertEquals(report.segmentsScanned() > 0, report.bytesScanned() > 0);
            long live =
                    LongStream.of(side.versions).filter(version -> version > 0).count();
            assertTrue(live <= report.recordsRecovered()
                    && report.recordsRecovered() <= side.records(files).size());
        } else {
            assertEquals(
                    !table.isEmpty(), String.valueOf(report.keydirRejected()).contains(".table"), report::toString);
            assertTrue(table.isEmpty() || report.keydirRejected().startsWith(table + ": "), report::toString);
        }
    }

    /** Appends a part of a record to the log. */
    private void tearTail(SimulatedDirectory files) {
        Stored last = side.records(files).stream()
                .filter(record -> record.sequence() > 0)
                .max(Comparator.comparingLong(Stored::sequence))
                .orElseThrow();
        List<SegmentRecord> records = side.records(files, last.file());
        int end = records.get(records.size() - 1).offset()
                + records.get(records.size() - 1).length();
        byte[] content = Disks.read(files, last.file());
        int torn = Math.min(content.length - end, dice.upTo(60));
        if (torn > 0 && !Disks.isSealed(files, last.file())) {
            run.log("append " + torn + " bytes to " + last.file());
            Arrays.fill(content, end, end + torn, (byte) 1);
            files.damage(last.file(), content);
            List<RecoveryReport.Cut> cuts = open(files, List.of()).cuts();
            assertEquals(1, cuts.size());
            assertEquals(
                    List.of(last.file(), (long) end, (long) torn),
                    List.of(
                            cuts.get(0).fileName(),
                            cuts.get(0).offset(),
                            cuts.get(0).bytesDropped()));
            assertEquals(end, Disks.read(files, last.file()).length);
        }
    }

    /** A crash may leave the inputs of a merge. After a clean close, only the operator can have put them there. */
    private void leaveFiles(SimulatedDirectory files) {
        List<String> added = Disks.list(earlier, "").stream()
                .filter(name -> name.matches(".*[.](seg|blob)") && !files.has(name) && dice.oneIn(2))
                .toList();
        run.log("put back " + added);
        added.forEach(name -> Disks.copy(earlier, files, name));
        files.damage("MANIFEST.tmp", new byte[10]);
        files.damage("notes.txt", new byte[10]);
        files.damage("KEYDIR", new byte[10]);
        List<String> segments =
                added.stream().filter(name -> name.endsWith(".seg")).toList();
        RecoveryReport report = open(files, killed ? List.of() : segments);
        assertTrue(files.has("notes.txt") && !files.has("MANIFEST.tmp") && !files.has("KEYDIR"));
        boolean kept = !killed && !segments.isEmpty();
        added.forEach(name -> assertEquals(kept, files.has(name), name));
        assertTrue(
                kept || report.strayFilesDeleted().containsAll(report.keydirRestored() ? segments : added),
                report::toString);
        if (kept) { // also after a crash
            ProcessDirectory process = run.host.access(files);
            try (Stave store = Engine.open(process, side.options, side.settings)) {
                process.dieAfter(0);
            } catch (StaveException e) {
                assertTrue(process.isDead(), e::toString);
            }
            side.open(files).close();
            added.forEach(name -> assertTrue(files.has(name), name));
        }
    }

    /** With the segments that it lists, the store would seem to be intact. */
    private void putBackManifest(SimulatedDirectory files) {
        run.log("copy an earlier state over the store");
        for (String name : Disks.list(earlier, "")) {
            if (name.equals("MANIFEST") || (!files.has(name) && name.matches(".*[.](seg|hint|blob)"))) {
                Disks.copy(earlier, files, name);
            }
        }
        List<String> newer = Disks.list(files, ".seg").stream()
                .filter(name -> !earlier.has(name))
                .toList();
        if (dice.oneIn(3)) { // the records still show that they are newer
            newer.forEach(name -> files.flip(name, dice.below(FileHeader.LENGTH)));
            Disks.list(files, ".blob").stream()
                    .filter(name -> !earlier.has(name))
                    .forEach(name -> Disks.delete(files, name));
            assertRefused(files, "MANIFEST");
            return;
        }
        assertRefused(files, "MANIFEST");
        try {
            RepairPlan plan = SimulatedRepair.run(run.host.access(files), run.host.access(new SimulatedDirectory()));
            assertNotNull(plan.rebuild());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        side.assertHolds(files, side.versions);
    }

    private void addForeignSegment(SimulatedDirectory files) {
        SimulatedDirectory other = new SimulatedDirectory();
        try (Stave store = side.open(other)) {
            store.put(new byte[1], new byte[1]);
        }
        String name = SegmentNames.segment(1 << 20);
        run.log("add a segment of another store");
        files.damage(name, Disks.read(other, Disks.list(other, ".seg").get(0)));
        assertRefused(files, name);
    }

    /** A copy of the store has gone another way. Its segment is refused or kept, since it may be the only one. */
    private void addFilesOfACopy(SimulatedDirectory files) {
        SimulatedDirectory other = Disks.copy(earlier);
        try (Stave store = side.open(other)) {
            IntStream.range(0, dice.of(1, 40)).forEach(i -> store.put(side.keys.key(0), new byte[300]));
        }
        List<String> added = Disks.list(other, ".seg").stream()
                .filter(name -> !files.has(name) && !earlier.has(name))
                .toList();
        run.log("add " + added + " of a diverged copy");
        added.forEach(name -> Disks.copy(other, files, name));
        try (Stave store = side.open(files)) {
            side.assertHolds(store, side.versions);
            assertEquals(!added.isEmpty(), store.health().describe().contains("not part of the store"));
        } catch (CorruptionException e) {
            assertFalse(added.isEmpty(), e::toString);
        }
        added.forEach(name -> assertTrue(files.has(name), name));
    }

    /** It shows that the MANIFEST is stale, as if the segments that refer to it had been lost. */
    private void addNewerBlob(SimulatedDirectory files) {
        SimulatedDirectory later = side.copy();
        for (int i = 0; i < 2; i++) {
            ProcessDirectory process = run.host.access(later);
            try (Stave store = Engine.open(process, side.options, side.settings)) {
                store.put(new byte[1], new byte[BLOB_LENGTH]);
            }
        }
        List<String> blobs = Disks.list(later, ".blob");
        String newest = blobs.get(blobs.size() - 1);
        run.log("add " + newest + " from a later state");
        Disks.copy(later, files, newest);
        assertRefused(files, "MANIFEST");
    }

    private void assertRefused(SimulatedDirectory files, String culprit) {
        assertEquals(culprit, refusal(run, side, files).file());
    }

    /** Returns the exception of an open that must fail, change no file, and hold nothing. */
    static CorruptionException refusal(Simulation run, SideStore side, SimulatedDirectory files) {
        Map<String, ByteBuffer> before = Disks.contents(files);
        ProcessDirectory process = run.host.access(files);
        CorruptionException refusal = assertThrows(
                CorruptionException.class,
                () -> Engine.open(process, side.options, side.settings).close());
        assertEquals(before, Disks.contents(files));
        assertEquals(List.of(), process.held());
        return refusal;
    }
}
