package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;

/** Sync markers state only what is true, also at the end of a segment, and missing hints are made up for. */
final class SealDrill {

    private static final int KEYS = 60;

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
                            drill::markFullSegment,
                            drill::dropEmptySegment,
                            drill::refuseHints,
                            drill::rebuildHints,
                            drill::closeDuringRebuild));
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
    private void markFullSegment() {
        int mapped = 64 << 10;
        int segmentLength = run.either(dice) ? mapped : 4 * mapped;
        side.options = side.options.segmentLength(segmentLength).blobThreshold(1 << 20);
        Stave store = side.open();
        side.put(0, 10);
        run.idle(Duration.ofSeconds(2));
        store.sync(); // so that the next group carries a marker
        int used = (int) side.stats().segments().get(0).length() + RecordFormat.SYNC_MARKER_LENGTH;
        side.put(1, mapped - 5 - used - side.recordLength(1, 0));
        run.idle(Duration.ofSeconds(2));
        side.assertHolds(side.files, side.versions);
        side.stats().segments().forEach(segment -> assertTrue(segment.length() <= segmentLength, segment::toString));
        long disk = side.stats().space().diskBytes();
        assertTrue(side.stats().space().mappedBytes() >= disk, side.stats().space()::toString);
    }

    /** A segment whose first append has failed leaves no trace. */
    private void dropEmptySegment() {
        side.open();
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
        int written =
                hints.stream().mapToInt(hint -> Disks.read(side.files, hint).length).sum();
        assertEquals(written, released, written / 3.0, "the bytes that were reserved for hints");
    }

    /** A close leaves the missing hints to the next open. */
    private void closeDuringRebuild() {
        List<String> hints = openWithoutHints();
        run.idle(Duration.ofMillis(500));
        side.close();
        assertTrue(Disks.list(side.files, ".hint").size() <= 1, () -> "the close waits for " + hints);
    }
}
