package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Compression;
import io.stave.DiskRoom;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.WriteOptions;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.model.Keys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** On a full disk, a store refuses exactly the writes that SPACE.md says it refuses, and each of them alone. */
final class AdmissionDrill {

    private static final int PROBED_KEYS = 24;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final SmallVolume volume;

    private AdmissionDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.volume = new SmallVolume(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, SmallVolume.KEYS)) {
            AdmissionDrill drill = new AdmissionDrill(run, dice, side);
            run.ledger.make(
                    Check.ADMISSION,
                    run.inTurn(
                            dice,
                            drill::lastBytes,
                            drill::refuseAsynchronously,
                            drill::refuseNextToQueuedPut,
                            drill::freeSpace,
                            drill::freeSpace,
                            drill::freeOtherValues,
                            drill::compete,
                            drill::waitForThoseAhead,
                            drill::duringMerge,
                            drill::mergeOnCrowdedDisk,
                            drill::crowd));
            side.check();
            side.reopen();
            side.check();
        }
    }

    /** The numbers of a refusal are exact: a put that needs all usable bytes fits, and a longer one does not. */
    private void lastBytes() {
        side.open();
        volume.fillUntil(30_000);
        run.idle(Duration.ofSeconds(20)); // for STATS
        volume.fillUntil(dice.of(3_000, 10_000));
        run.idle(Duration.ofSeconds(20));
        long used = side.files.used();
        StoreFullException refusal = assertThrows(StoreFullException.class, () -> side.put(0, 15_000));
        int overhead = overhead(0);
        long usable = refusal.usable().orElseThrow();
        assertEquals(15_000 + overhead, refusal.needed().orElseThrow());
        assertEquals(volume.spare(), usable);
        assertTrue(volume.liveBytes() > 0.8 * SmallVolume.BYTES, "puts are refused early");

        StoreFullException ofBatch = assertThrows(StoreFullException.class, () -> side.putBatch(0, 2, 7_500));
        assertEquals(
                15_000 + overhead + overhead(1) - RecordFormat.SYNC_MARKER_LENGTH,
                ofBatch.needed().orElseThrow());
        assertThrows(StoreFullException.class, () -> side.put(0, (int) usable - overhead + 1));
        assertEquals(used, side.files.used(), "a refused put has written something");
        side.put(0, (int) usable - overhead);
        assertEquals(DiskRoom.Level.LOW, side.store().health().disk().level());

        Batch drops = new Batch();
        IntStream.range(0, 100).forEach(i -> drops.dropRange(Keys.value(i, 100), null));
        assertTrue(
                assertThrows(StoreFullException.class, () -> side.store().apply(drops))
                                .needed()
                                .orElseThrow()
                        > 3 * 100 * 100,
                "drops need room in MANIFESTs");
    }

    /** The first asynchronous put that is refused fails its future. Further ones throw, until a put fits again. */
    private void refuseAsynchronously() {
        Stave store = side.open();
        volume.fillUntil(20_000);
        run.idle(Duration.ofSeconds(20));
        byte[] tooLong = new byte[40_000];
        for (int i = 0; i < 2; i++) {
            side.put(0, 10);
            CompletableFuture<Long> first = store.putAsync(side.keys.key(1), tooLong);
            assertThrows(StoreFullException.class, () -> Simulation.join(first));
            side.delete(0);
            assertThrows(StoreFullException.class, () -> store.putAsync(side.keys.key(1), tooLong));
        }
    }

    /** A put that lacks only the room of a queued one is refused once that has finished, and does not fail it. */
    private void refuseNextToQueuedPut() {
        Stave store = side.open();
        volume.fillUntil(30_000);
        run.idle(Duration.ofSeconds(20));
        side.process().refusesToCreate = name -> name.startsWith("STATS"); // its new copy would take most of the room
        int spare = (int) volume.spare();
        side.slowDownFsyncs(Duration.ofSeconds(3));
        CompletableFuture<?> held = side.putAsync(0, 10, SYNC);
        run.idle(Duration.ofSeconds(1));
        CompletableFuture<?> queued = side.putAsync(1, spare / 4, SYNC);
        assertFalse(held.isDone(), "a put that fits has waited");
        assertThrows(StoreFullException.class, () -> side.put(2, spare * 9 / 10));
        assertTrue(store.contains(side.keys.key(1)), "the refusal has not waited");
        Stream.of(held, queued).forEach(Simulation::join);
    }

    /** A merge takes the space for its output from the reserve, so puts can still use all spare bytes. */
    private void duringMerge() {
        boolean hadRoom = run.either(dice);
        int spare = (hadRoom ? 10_000 : 19_000) + dice.below(1_000);
        int freedLater = hadRoom ? 0 : spare;
        side.files.capacity(SmallVolume.BYTES - freedLater);
        openWithGarbage(30_000);
        volume.fillUntil(spare - freedLater);
        side.files.capacity(SmallVolume.BYTES);
        CompletableFuture<?> merge = startSlowMerge();
        StoreFullException refusal = assertThrows(
                StoreFullException.class, () -> IntStream.range(0, 60).forEach(key -> side.put(key, 500)));
        assertTrue(refusal.needed().isPresent(), () -> "an admitted put has failed: " + refusal);
        assertTrue(side.versions[5] > 0 && !merge.isDone(), "too few puts during the merge");
        Simulation.join(merge);
    }

    /** It frees nothing for puts whose space another program has taken, which would take that too. */
    private void mergeOnCrowdedDisk() {
        openWithGarbage(300_000);
        side.files.capacity(side.files.used());
        CompletableFuture<?> merge = startSlowMerge();
        assertTrue(Disks.read(side.files, "RESERVE").length > 10_000, "the merge has released the reserve");
        Simulation.join(merge);
        side.files.capacity(SmallVolume.BYTES);
    }

    private void openWithGarbage(int spare) {
        side.open();
        volume.fillUntil(spare);
        side.delete(SmallVolume.FIRST_FILLER);
        side.seal();
        run.idle(Duration.ofSeconds(20)); // for STATS
    }

    /** Returns once the merge has written its output, which it then takes seconds to fsync. */
    private CompletableFuture<?> startSlowMerge() {
        run.idle(Duration.ofSeconds(3));
        CompletableFuture<?> merge = run.scheduler.start(() -> {
            Thread merging = Thread.currentThread();
            side.process().beforeSegmentSync = () -> {
                if (Thread.currentThread() == merging) {
                    run.scheduler.sleep(Duration.ofSeconds(5).toNanos());
                }
            };
            side.mergeSegmentsOf(SmallVolume.FIRST_FILLER + 1);
        });
        run.idle(Duration.ofSeconds(1));
        return merge;
    }

    private int overhead(int key) {
        return side.recordLength(key, 0)
                + HintWriter.bytesFor(side.keys.key(key).length, false)
                + RecordFormat.SYNC_MARKER_LENGTH;
    }

    /** Commits whose puts are about as long as the records that they replace. */
    private void freeSpace() {
        side.settings = side.settings.withLargeBytes(dice.of(Stave.MAX_VALUE_LENGTH, SmallVolume.SEGMENT_LENGTH));
        side.open();
        IntStream.range(0, PROBED_KEYS)
                .filter(key -> !dice.oneIn(4))
                .forEach(key -> side.put(key, 100 + dice.below(100)));
        volume.fill();
        for (int accepted = 0, i = 0; accepted < 8 && i < 25; i++) {
            List<Integer> deletes = Stream.generate(() -> dice.below(PROBED_KEYS))
                    .limit(dice.below(3))
                    .toList();
            int key = dice.below(PROBED_KEYS);
            int freed = Stream.concat(deletes.stream(), Stream.of(key))
                    .distinct()
                    .mapToInt(side::recordLength)
                    .sum();
            int length = Math.max(60, freed - side.recordLength(key, 0) + dice.of(-40, -1, 0, 0, 1, 100));
            boolean deletesAny = deletes.stream().anyMatch(deleted -> side.versions[deleted] != 0);
            boolean frees = side.recordLength(key, length) < freed + (deletesAny ? 1 : 0);
            run.log("delete " + deletes + " and put " + length + " bytes for key " + key + ", which replace " + freed);
            Runnable commit = deletes.isEmpty() && dice.oneIn(2)
                    ? () -> side.put(key, length)
                    : () -> side.apply(deletes, Map.of(key, length));
            assertEquals(frees, SmallVolume.refusal(commit) == null, "the commit is accepted");
            accepted += frees ? 1 : 0;
            volume.fill();
        }
        keepHalfForDeletes();
    }

    /** Once such commits are refused too, deletes still fit. */
    private void keepHalfForDeletes() {
        int[] fillers = volume.fillers().toArray();
        int next = 0;
        while (SmallVolume.refusal(shrink(fillers[next])) == null) {
            assertTrue(++next < 22, "commits that free space take the space of deletes");
        }
        assertTrue(next >= 2, "they get too little of it");
        IntStream.range(0, 70).forEach(i -> side.delete(fillers[i]));
    }

    private Runnable shrink(int key) {
        return () -> side.put(key, 800);
    }

    /** A blob counts with its length, and a compressed value with an estimate. A drop frees an unknown amount. */
    private void freeOtherValues() {
        side.options = side.options.compression(Compression.ZSTD).blobThreshold(4_000);
        Stave store = side.open();
        IntStream.range(0, 8).forEach(key -> side.put(key, new byte[1_000], WriteOptions.defaults()));
        store.merge();
        side.put(10, 5_000);
        side.put(11, 100);
        side.put(12, 100);
        volume.fill();
        assertNotNull(SmallVolume.refusal(() -> side.put(20, 5_000)), "a blob");
        assertNotNull(SmallVolume.refusal(() -> side.put(0, 1_600)), "a compressed value grows");
        side.put(0, 600);
        side.apply(List.of(1), Map.of(2, 1_500));
        side.apply(List.of(3), Map.of(21, 1_200));
        byte[] value = side.value(500);
        Batch drop = new Batch().dropRange(side.keys.key(11), side.keys.key(12)).put(side.keys.key(12), value);
        side.wrote(12, store.apply(drop).version(1), value);
        side.versions[11] = 0;
        side.put(10, 1_500);
    }

    /** While fsyncs are slow, as many puts are accepted as fit. The others fail neither them nor deletes. */
    private void compete() {
        Stave store = side.open();
        int length = 3_000;
        volume.fillUntil(dice.of(5_000, 14_000, 30_000));
        run.idle(Duration.ofSeconds(3));
        long spare = volume.spare();
        side.slowDownFsyncs(Duration.ofMillis(200));
        boolean asynchronous = run.either(dice);
        int[] fillers = volume.fillers().toArray();
        List<CompletableFuture<?>> writers = new ArrayList<>();
        for (int i = 0; i < 16; i++) {
            int key = i;
            byte[] value = side.value(length);
            Runnable put = asynchronous
                    ? () -> side.wrote(key, Simulation.join(store.putAsync(side.keys.key(key), value, SYNC)), value)
                    : () -> side.put(key, value, SYNC);
            writers.add(run.scheduler.start(() -> SmallVolume.refusal(put)));
            if (dice.oneIn(4)) {
                writers.add(run.scheduler.start(() -> side.delete(fillers[key])));
            }
        }
        writers.forEach(Simulation::join);
        long accepted =
                IntStream.range(0, 16).filter(key -> side.versions[key] != 0).count();
        assertTrue(
                accepted * length <= spare + 1_000,
                () -> accepted + " puts are accepted with " + spare + " spare bytes");
        long nextSegment = spare > SmallVolume.SEGMENT_LENGTH ? SmallVolume.SEGMENT_LENGTH / 2 : 0;
        assertTrue(
                accepted >= (spare - nextSegment - 1_500) / (length + overhead(0)),
                () -> "only " + accepted + " puts are accepted with " + spare + " spare bytes");
    }

    /** A put that is on the disk but not yet finished counts twice at first. That must not get the next one refused. */
    private void waitForThoseAhead() {
        side.open();
        volume.fillUntil(dice.of(6_000, 10_000));
        run.idle(Duration.ofSeconds(3));
        if (volume.spare() < 3_000) {
            return; // a new segment has taken the rest
        }
        side.slowDownFsyncs(Duration.ofSeconds(1));
        List<String> segments = Disks.list(side.files, ".seg");
        CompletableFuture<?> ahead = side.putAsync(0, 2_000, SYNC);
        run.idle(Duration.ofMillis(500));
        long spare = volume.spare();
        if (spare > 1_000 && segments.equals(Disks.list(side.files, ".seg"))) { // a roll in flight reserves more
            long stats = lengthOfStats();
            StoreFullException refusal = SmallVolume.refusal(() -> side.put(1, (int) Math.min(spare - 900, 8_000)));
            assertTrue(refusal == null || lengthOfStats() > stats, () -> "although STATS has not grown: " + refusal);
        }
        Simulation.join(ahead);
    }

    private long lengthOfStats() {
        return Stream.of("STATS", "STATS.tmp")
                .filter(side.files::has)
                .mapToLong(name -> Disks.read(side.files, name).length)
                .sum();
    }

    /** Another program takes all free space. The file RESERVE lets the store be emptied all the same. */
    private void crowd() {
        side.open();
        volume.fillUntil(dice.of(50_000, 300_000));
        run.idle(Duration.ofSeconds(3));
        int reserve = Disks.read(side.files, "RESERVE").length;
        run.log("another program fills the disk");
        side.files.capacity(side.files.used());
        int next = run.inTurn(3, dice);
        if (next == 0) {
            side.reopen();
        } else if (next == 1) {
            side.apply(
                    volume.fillers()
                            .filter(key -> key % 4 != 0)
                            .limit(60)
                            .boxed()
                            .toList(),
                    Map.of());
        }
        assertNotNull(SmallVolume.refusal(() -> IntStream.range(0, 10).forEach(key -> side.put(key, 3_000))));
        volume.fillers().filter(key -> key % 4 != 0).forEach(side::delete);
        side.store().merge();
        run.idle(Duration.ofSeconds(3));
        assertEquals(reserve, Disks.read(side.files, "RESERVE").length, reserve / 5.0, "the reserve after a merge");
        side.put(0, 3_000);
    }
}
