package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointFile;
import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.SegmentStats;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.backup.RunningStore;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * A backup in another process reads a view of the store's files. Each view holds one state, whatever the writer does. A
 * whole backup would hide a bad view, since it starts again.
 */
final class BackupViewDrill {

    private static final int KEYS = 12;
    private static final int MAX_HELD_BLOBS = 512;
    private static final Duration SETTLE = Duration.ofSeconds(3);

    private final Simulation run;
    private final SideStore side;
    private final ProcessDirectory other;

    private interface Case {
        void run() throws IOException;
    }

    private BackupViewDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
        this.other = run.host.access(side.files);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            BackupViewDrill drill = new BackupViewDrill(run, side);
            side.open();
            side.putAll(400);
            side.put(0, BLOB_LENGTH);
            side.seal();
            List<Case> cases = List.of(
                    drill::outliveFiles,
                    drill::missSegment,
                    drill::missBlobs,
                    drill::limitOpenBlobs,
                    drill::loseFiles,
                    drill::followAppends,
                    drill::rollMeanwhile,
                    drill::failToOpen,
                    drill::omitExpiredBlob);
            Case chosen = cases.get(run.inTurn(cases.size(), dice));
            run.ledger.make(Check.GENERATION, () -> {
                try {
                    chosen.run();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
                assertEquals(List.of(), drill.other.held());
            });
        }
    }

    /** Also adds them to the files of the view. */
    private static void findBlobs(CheckpointView view) throws IOException {
        view.blobs(Set.copyOf(view.list()));
    }

    private static byte[] read(CheckpointView view, String name) throws IOException {
        try (ReadableFile file = view.open(name)) {
            ByteBuffer content = ByteBuffer.allocate((int) file.length());
            file.read(content, 0);
            return content.array();
        }
    }

    private static SimulatedDirectory download(CheckpointView view) throws IOException {
        findBlobs(view);
        SimulatedDirectory copy = new SimulatedDirectory();
        for (String name : view.list()) {
            copy.damage(name, read(view, name));
        }
        return copy;
    }

    private void assertViewIsCurrent(ProcessDirectory process) throws IOException {
        try (CheckpointView view = RunningStore.of(process).open()) {
            side.assertHolds(download(view), side.versions);
        }
    }

    private CheckpointView.Source ownViews() {
        return ((CheckpointView.OpenStore) side.store()).views();
    }

    private void rewriteAll() {
        side.putAll(300);
        side.store().merge();
        run.idle(SETTLE);
    }

    /** The log then stays in one segment. */
    private void useLongSegments() {
        side.options = side.options.segmentLength(64 << 10);
        side.reopen();
    }

    private List<String> heldBlobs() {
        return other.held().stream().filter(name -> name.endsWith(".blob")).toList();
    }

    /** It holds its files open until it has released them, and has no file that the writer creates later. */
    private void outliveFiles() throws IOException {
        IntStream.range(1, KEYS).forEach(key -> side.put(key, 10));
        side.put(0, BLOB_LENGTH);
        side.put(1, 10);
        side.put(1, 10);
        side.reopen();
        side.store()
                .merge(side.stats().segments().stream().map(SegmentStats::id).toList());
        run.idle(SETTLE);
        long[] state = side.versions.clone();
        String blob = side.newest(0).blob();
        RunningStore source = RunningStore.of(other);
        try (CheckpointView view = source.open()) {
            assertEquals(List.of(other.path(), other.path()), List.of(source.path(), view.path()));
            rewriteAll();
            side.assertHolds(download(view), state);
            String later = side.newest(0).file();
            assertFalse(view.exists(later));
            assertThrows(NoSuchFileException.class, () -> view.open(later));
            assertEquals(List.of(blob), heldBlobs());
            view.release(blob);
            assertEquals(List.of(), heldBlobs());
        }
    }

    /** A segment that a merge has just replaced is not lost. If that happens at every attempt, the backup gives up. */
    private void missSegment() throws IOException {
        SimulatedDirectory earlier = side.copy();
        String input = side.newest(1).file();
        other.onOpen = name -> {
            if (name.equals(input) && side.files.has(input)) {
                rewriteAll();
            }
        };
        assertViewIsCurrent(other);

        SimulatedDirectory files = side.copy();
        ProcessDirectory process = run.host.access(files);
        RunningStore source = RunningStore.of(process);
        AtomicInteger reads = new AtomicInteger();
        process.onOpen = name -> {
            if (name.equals("MANIFEST")) {
                assertTrue(reads.incrementAndGet() < 1_000, "the backup never gives up");
                Disks.copy(reads.get() % 2 == 1 ? earlier : side.files, files, name);
            }
        };
        String message = assertThrows(IOException.class, source::open).getMessage();
        assertTrue(message.contains("its files were replaced"), message);
        assertEquals(List.of(), process.held());
    }

    /** A blob that is gone was replaced, so the view follows the log to the record that has replaced it. */
    private void missBlobs() throws IOException {
        useLongSegments();
        side.put(0, BLOB_LENGTH);
        AtomicInteger left = new AtomicInteger(4);
        other.onOpen = name -> {
            if (name.endsWith(".blob") && side.files.has(name) && left.getAndDecrement() > 0) {
                side.put(0, side.value(BLOB_LENGTH), SideStore.SYNC);
                run.idle(SETTLE);
            }
        };
        try (CheckpointView view = RunningStore.of(other).open()) {
            other.onOpen = name -> {};
            side.assertHolds(download(view), side.versions);
        }
    }

    /** It holds the newest 512. If an older one is replaced, it is not lost: the backup needs a newer view. */
    private void limitOpenBlobs() throws IOException {
        String oldest = side.newest(0).blob();
        useLongSegments();
        byte[] value = new byte[BLOB_LENGTH];
        for (int i = 0; i < MAX_HELD_BLOBS; i++) {
            side.store().put(ByteBuffer.allocate(Integer.BYTES).putInt(i).array(), value);
        }
        try (CheckpointView view = RunningStore.of(other).open()) {
            assertEquals(MAX_HELD_BLOBS, heldBlobs().size());
            Disks.delete(side.files, oldest); // as the writer does after it has replaced the value
            findBlobs(view);
            assertThrows(NoSuchFileException.class, () -> view.open(oldest));
        }
    }

    /** A lost segment or blob reads as empty, so that an earlier backup can supply it. None has the log or MANIFEST. */
    private void loseFiles() throws IOException {
        side.put(2, 10);
        SimulatedDirectory files = side.copy();
        ProcessDirectory process = run.host.access(files);
        RunningStore source = RunningStore.of(process);
        String sealed = side.newest(1).file();
        Disks.delete(files, sealed);
        try (CheckpointView view = source.open()) {
            assertEquals(0, read(view, sealed).length);
        }
        for (String name : List.of(side.newest(2).file(), "MANIFEST")) {
            Disks.delete(files, name);
            assertEquals(
                    name, assertThrows(CorruptionException.class, source::open).file());
        }
        assertEquals(List.of(), process.held());
        assertThrows(IllegalArgumentException.class, () -> RunningStore.of(run.host.access(new SimulatedDirectory())));

        String blob = side.newest(0).blob();
        Disks.delete(side.files, blob);
        try (CheckpointView view = ownViews().open()) {
            findBlobs(view);
            assertEquals(0, read(view, blob).length);
        }
    }

    private Set<String> identities() throws IOException {
        try (CheckpointView view = RunningStore.of(other).open()) {
            return view.filesWithoutBlobs().stream()
                    .filter(file ->
                            file.name().matches("MANIFEST|" + side.newest(1).file()))
                    .map(CheckpointFile::identity)
                    .collect(Collectors.toSet());
        }
    }

    /** An append changes the identities of its segment and of the MANIFEST. If it is undone, no view has it. */
    private void followAppends() throws IOException {
        useLongSegments();
        side.put(1, 100);
        Set<String> before = identities();
        side.put(2, 100);
        assertTrue(Collections.disjoint(before, identities()), "other content has the same identity");

        SimulatedDirectory undone = side.copy();
        long[] state = side.versions.clone();
        side.put(3, 100);
        SimulatedDirectory files = side.copy();
        ProcessDirectory process = run.host.access(files);
        RunningStore source = RunningStore.of(process);
        AtomicInteger reads = new AtomicInteger();
        process.onOpen = name -> {
            if (name.equals("MANIFEST") && reads.incrementAndGet() == 2) { // after the log
                Disks.copy(undone, files, side.newest(3).file());
            }
        };
        try (CheckpointView view = source.open()) {
            side.assertHolds(download(view), state);
        }
    }

    /** The log moves on to its prepared segment just before each read of that. No view has a gap in its writes (I4). */
    private void rollMeanwhile() throws IOException {
        AtomicInteger left = new AtomicInteger();
        for (int read = 1; left.get() <= 0; read++) {
            side.checkpoint(run.host.access(new SimulatedDirectory()), CheckpointOptions.defaults());
            side.putBatch(0, KEYS, 200);
            side.put(0, side.value(10), SideStore.SYNC);
            run.idle(Duration.ofSeconds(2));
            String active = side.newest(0).file();
            List<long[]> states = new ArrayList<>(List.of(side.versions.clone()));
            left.set(read);
            other.onRead = name -> {
                if (name.endsWith(".seg") && name.compareTo(active) > 0 && left.decrementAndGet() == 0) {
                    for (int key = 0; key < 6; key++) {
                        side.put(key, 400);
                        states.add(side.versions.clone());
                    }
                }
            };
            try (CheckpointView view = RunningStore.of(other).open()) {
                other.onRead = name -> {};
                assertTrue(
                        view.manifest().segments().stream()
                                .allMatch(segment -> segment.length() > SegmentHeader.LENGTH),
                        "a backup has an empty segment");
                long[] state = states.stream()
                        .filter(one -> Arrays.stream(one).max().orElseThrow() == view.version())
                        .findAny()
                        .orElseThrow();
                side.assertHolds(download(view), state);
            }
        }
    }

    /** A view that cannot be opened holds up no checkpoint, and a file that cannot be opened is closed again. */
    private void failToOpen() throws IOException {
        side.put(1, 10);
        side.process().refusesToCreate = name -> name.startsWith("MANIFEST") && runsOn("stave-seal");
        assertThrows(StoreIOException.class, ownViews()::open);
        side.process().refusesToCreate = name -> false;
        side.seal();

        failAfterOpen(ownViews(), side.process());
        RunningStore outside = RunningStore.of(other);
        try (CheckpointView view = outside.open()) {
            findBlobs(view); // so the next view does not hold them
        }
        failAfterOpen(outside, other);
    }

    private void failAfterOpen(CheckpointView.Source source, ProcessDirectory process) throws IOException {
        String blob = side.newest(0).blob();
        Thread caller = Thread.currentThread();
        try (CheckpointView view = source.open()) {
            findBlobs(view);
            process.failsCall =
                    () -> Thread.currentThread() == caller && process.held().contains(blob);
            assertThrows(IOException.class, () -> view.open(blob));
            process.failsCall = () -> false;
            assertFalse(process.held().contains(blob));
        }
    }

    /** The store deletes an expired blob before a merge has removed its record. */
    private void omitExpiredBlob() {
        side.put(1, side.value(BLOB_LENGTH), WriteOptions.defaults().timeToLive(Duration.ofMinutes(1)));
        side.close();
        Disks.delete(side.files, side.newest(1).blob());
        run.scheduler.shiftClock(Duration.ofMinutes(2).toMillis());
        side.versions[1] = 0;
        side.assertHolds(BackupDrill.backUpAndRestore(run, other, new SimulatedTree()), side.versions);
    }
}
