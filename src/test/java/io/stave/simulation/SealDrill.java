package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** At the end of a segment, groups fit, sync markers state only what is true, and missing hints are written later. */
final class SealDrill {

    private static final int KEYS = 60;
    private static final int FIRST_MAPPING = 64 << 10;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private SealDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            SealDrill drill = new SealDrill(run, dice, side);
            run.ledger.make(
                    Check.LOG_SEGMENTS,
                    run.inTurn(
                            dice,
                            drill::withholdMarker,
                            () -> drill.markAtEndOfMapping(FIRST_MAPPING),
                            () -> drill.markAtEndOfMapping(4 * FIRST_MAPPING),
                            drill::dropEmptySegment,
                            drill::refuseHints,
                            drill::rebuildHints,
                            drill::closeDuringRebuild,
                            drill::failRebuild,
                            drill::gatherLongGroups));
        }
    }

    private SimulatedDirectory durable() {
        return side.files.afterCrash(CrashState.syncedOnly());
    }

    private long markersIn(String segment) {
        return side.records(side.files, segment).stream()
                .filter(record -> record.kind() == RecordKind.SYNC_MARKER)
                .count();
    }

    /** A marker vouches for the earlier segments, so it waits until they are synced, but not until sealed (I4). */
    private void withholdMarker() {
        side.open();
        side.put(0, 10);
        side.process().beforeSegmentSync = () -> {
            if (runsOn("stave-seal")) {
                run.scheduler.sleep(Duration.ofSeconds(1).toNanos());
            }
        };
        side.process().refusesToCreate = name -> name.equals("MANIFEST.tmp") && runsOn("stave-seal");
        IntStream.range(1, 14).forEach(key -> side.put(key, 400));
        assertEquals(0, markersIn(side.newest(13).file()), "markers after a segment that is not synced");
        run.idle(Duration.ofSeconds(3));
        side.assertHolds(side.files, side.versions);
        side.process().refusesToCreate = name -> false;
    }

    /** Readers see the last write even if its marker fits neither into the mapping nor into the segment. */
    private void markAtEndOfMapping(int segmentLength) {
        side.options = side.options.segmentLength(segmentLength).blobThreshold(1 << 20);
        Stave store = side.open();
        side.put(0, 10);
        run.idle(Duration.ofSeconds(2));
        store.sync(); // so that the next group carries a marker
        int used = (int) side.stats().segments().get(0).length() + RecordFormat.SYNC_MARKER_LENGTH;
        side.put(1, FIRST_MAPPING - 5 - used - side.recordLength(1, 0));
        run.idle(Duration.ofSeconds(2));
        side.assertHolds(side.files, side.versions);
        side.stats().segments().forEach(segment -> assertTrue(segment.length() <= segmentLength, segment::toString));
        long disk = side.stats().space().diskBytes();
        assertTrue(side.stats().space().mappedBytes() >= disk, side.stats().space()::toString);
    }

    /** Writes that queue up behind an fsync form groups that fit into a segment. Conditions see all of them. */
    private void gatherLongGroups() {
        Stave store = side.open();
        side.put(0, 10);
        side.slowDownFsyncs(Duration.ofMillis(200));
        List<CompletableFuture<?>> pending = new ArrayList<>(List.of(side.putAsync(0, 10, SideStore.SYNC)));
        run.idle(Duration.ofMillis(50));
        IntStream.range(1, KEYS).forEach(key -> pending.add(side.putAsync(key, key < 40 ? 1 : 400, SideStore.SYNC)));
        assertEquals(0, store.compareAndSet(side.keys.key(1 + dice.below(16)), 0, new byte[1]));
        pending.forEach(Simulation::join);
        side.slowDownFsyncs(Duration.ZERO);
        for (SegmentStats segment : side.stats().segments()) {
            assertTrue(segment.length() <= SideStore.SEGMENT_LENGTH, segment::toString);
        }
        assertTrue(side.stats().commits().groups() <= 8, side.stats().commits()::toString);
        side.check();
    }

    /** A segment that could not be listed, or whose first append has failed, leaves no trace. */
    private void dropEmptySegment() {
        side.open();
        side.process().refusesToCreate = "MANIFEST.tmp"::equals;
        assertThrows(StoreIOException.class, () -> side.put(0, 10));
        assertEquals(List.of(), Disks.list(side.files, ".seg"));
        side.process().refusesToCreate = name -> false;
        side.process().beforeSegmentSync = () -> side.process().refusesToWrite = name -> name.endsWith(".seg");
        assertThrows(StoreFullException.class, () -> side.put(0, 10));
        side.process().beforeSegmentSync = () -> {};
        side.process().refusesToWrite = name -> false;
        side.seal();
        assertEquals(List.of(), side.stats().segments());
        assertEquals(List.of(), Disks.list(side.files, ".seg"));
        side.put(0, 10);
        side.reopen();
        side.check();
    }

    /** Health reports a refused hint until a later one succeeds, or a merge has removed its segment. */
    private void refuseHints() {
        side.open();
        side.process().refusesToCreate = name -> name.endsWith(".hint.tmp");
        side.put(0, 10);
        side.seal();
        assertEquals(1, side.store().health().problems().size());
        side.process().refusesToCreate = name -> false;
        Stored first = side.newest(0);
        side.put(0, 10);
        side.seal();
        assertEquals(List.of(), side.store().health().problems());
        run.idle(Duration.ofSeconds(70));
        assertTrue(durable().has(DamagedFiles.hint(first.file())), "the refused hint is not retried");
        List<String> opened = new ArrayList<>();
        side.process().onOpen = opened::add;
        run.idle(Duration.ofSeconds(70));
        assertFalse(opened.contains(DamagedFiles.hint(first.file())), "the retries go on");

        side.process().refusesToCreate = name -> name.endsWith(".hint.tmp");
        side.delete(0);
        side.seal();
        side.store().merge();
        assertEquals(List.of(), side.stats().segments());
        run.idle(Duration.ofSeconds(70));
        assertEquals(List.of(), side.store().health().problems());
    }

    /** Returns the hints that the store lacks. Each now takes a second to write. */
    private List<String> openWithoutHints() {
        side.open();
        side.putAll(400);
        side.close();
        List<String> hints = Disks.list(side.files, ".hint");
        Disks.delete(side.files, hints.toArray(String[]::new));
        side.atOpen = side.atOpen.andThen(process -> process.refusesToCreate = name -> {
            if (name.endsWith(".hint.tmp")) {
                run.scheduler.sleep(Duration.ofSeconds(1).toNanos());
            }
            return false;
        });
        side.open();
        side.check();
        return hints;
    }

    /** Puts leave room for the missing hints until these are written. Then the hints are durable too. */
    private void rebuildHints() {
        side.files.capacity(SmallVolume.BYTES);
        List<String> hints = openWithoutHints();
        long reserved = side.files.free() - side.store().health().disk().spareBytes();
        run.idle(Duration.ofSeconds(hints.size() + 1));
        assertEquals(hints, Disks.list(durable(), ".hint"));
        run.idle(Duration.ofSeconds(20));
        long released =
                reserved - (side.files.free() - side.store().health().disk().spareBytes());
        int written = hints.stream()
                .mapToInt(hint -> Disks.read(side.files, hint).length)
                .sum();
        assertEquals(written, released, written / 3.0, "the bytes that were reserved for hints");
    }

    /** A failed fsync of their names stops the store (I8). */
    private void failRebuild() {
        List<String> hints = openWithoutHints();
        side.failed = true;
        side.files.failAt(1, Fault.EIO.on(Fault.Call.FORCE_NAMES));
        run.idle(Duration.ofSeconds(hints.size() + 1));
        assertFalse(side.store().health().writable());
        assertThrows(StoreFailedException.class, () -> side.put(0, 10));
    }

    /** A close leaves the missing hints to the next open. */
    private void closeDuringRebuild() {
        List<String> hints = openWithoutHints();
        run.idle(Duration.ofMillis(500));
        side.close();
        assertTrue(Disks.list(side.files, ".hint").size() <= 1, () -> "the close waits for " + hints);
    }
}
