package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.Compression;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.io.SimulatedDirectory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Merges that cannot go on are retried on time, hold up neither writers nor a close, and cost nothing meanwhile. */
final class MergeRetryDrill {

    private static final int KEYS = 900;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private MergeRetryDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            MergeRetryDrill drill = new MergeRetryDrill(run, dice, side);

            run.ledger.make(
                    Check.OUTAGE,
                    run.inTurn(
                            dice,
                            drill::backOff,
                            drill::skipUnreadable,
                            drill::awaitSpace,
                            drill::cancel,
                            () -> run.inTurn(dice, drill::duringCheckpoint, drill::failStepByStep)
                                    .run(),
                            drill::refuseHints,
                            drill::warnOfSlowDeletions));
            side.check();
        }
    }

    /** A slow checkpoint keeps the segments that it copies, and no later one. */
    private void duringCheckpoint() {
        side.open();
        side.put(0, 200);
        String copied = side.newest(0).file();
        ProcessDirectory target = run.host.access(new SimulatedDirectory());
        target.beforeSegmentSync =
                () -> run.scheduler.sleep(Duration.ofSeconds(30).toNanos());
        CompletableFuture<?> checkpoint = run.scheduler.start(
                () -> side.checkpoint(target, CheckpointOptions.defaults().link(false)));
        run.idle(Duration.ofSeconds(5));
        side.put(0, 200);
        String later = side.newest(0).file();
        side.put(0, 200);
        side.store().merge();
        run.idle(Duration.ofSeconds(5));
        assertTrue(side.files.has(copied), "a segment of the checkpoint is deleted");
        assertFalse(side.files.has(later), "a later segment stays");
        Simulation.join(checkpoint);
    }

    private void openWithGarbage(MergePolicy policy) {
        side.open();
        IntStream.range(0, 200).forEach(key -> side.put(key, 200));
        IntStream.range(0, 100).forEach(i -> side.put(2 * i, 1));
        side.options = side.options.mergePolicy(policy);
        side.reopen();
    }

    private static List<Long> secondsBetween(List<Long> millis) {
        return IntStream.range(1, millis.size())
                .mapToObj(i -> (millis.get(i) - millis.get(i - 1)) / 1000)
                .toList();
    }

    /** The pauses double up to a minute, whatever is written, and writers do not wait for a merge that pauses. */
    private void backOff() {
        boolean isFull = run.either(dice);
        Map<String, Long> attempts = new LinkedHashMap<>();
        Predicate<String> refused = name -> {
            boolean refuses = name.endsWith(".seg") && runsOn("stave-merge");
            return refuses && attempts.computeIfAbsent(name, output -> run.millis()) > 0;
        };
        side.atOpen = process -> {
            process.refusesToWrite = name -> isFull && refused.test(name);
            process.refusesToCreate = name -> !isFull && refused.test(name);
        };
        openWithGarbage(MergePolicy.automatic().deadBytes(2_000));
        for (int i = 0; i < 100; i++) {
            run.idle(Duration.ofMillis(2_050));
            side.put(200 + i, 450);
        }
        assertEquals(List.of(1L, 2L, 4L, 8L, 16L, 32L, 60L, 60L), secondsBetween(List.copyOf(attempts.values())));
        assertTrue(side.stats().backPressure().totalNanos() < 50_000_000, "writers wait in vain");
        String health = side.store().health().describe();
        assertTrue(health.contains("merging") && !health.contains("merge again"), health);
        assertTrue(attempts.keySet().stream().noneMatch(side.files::has), "an output stays");
        side.process().refusesToWrite = name -> false;
        side.process().refusesToCreate = name -> false;
        run.idle(Duration.ofSeconds(70));
        assertEquals(List.of(), side.store().health().problems());
    }

    /** A segment that cannot be read is left out for twice as long each time. */
    private void skipUnreadable() {
        openWithGarbage(MergePolicy.manual());
        String name = side.newest(1).file();
        List<Long> attempts = new ArrayList<>();
        side.atOpen = process -> process.onOpen = opened -> {
            if (opened.equals(name) && runsOn("stave-merge") && attempts.add(run.millis())) {
                process.unreadable.add(name);
            }
        };
        side.options = side.options.mergePolicy(PolicyDrill.LAX.segmentDeadRatio(0.3));
        side.reopen();
        run.idle(Duration.ofMinutes(8));
        assertEquals(List.of(60L, 120L, 240L), secondsBetween(attempts));
    }

    /** Nothing signals that another program has freed space, so decompression polls. An idle worker does not. */
    private void awaitSpace() {
        SmallVolume volume = new SmallVolume(run, side);
        side.options = side.options.compression(Compression.ZSTD);
        side.open();
        IntStream.range(0, 20).forEach(key -> side.put(key, new byte[4_000], WriteOptions.defaults()));
        side.store().merge();
        run.idle(Duration.ofSeconds(3));
        side.files.capacity(SmallVolume.BYTES - volume.spare() + 60_000);
        AtomicInteger polls = new AtomicInteger();
        side.options = side.options
                .compression(Compression.NONE, () -> polls.addAndGet(runsOn("stave-merge") ? 1 : 0) >= 0)
                .mergePolicy(MergePolicy.automatic());
        side.reopen();
        run.idle(Duration.ofSeconds(100));
        assertTrue(
                side.store().health().describe().contains("no room to decompress"),
                side.store().health()::describe);
        side.files.capacity(SmallVolume.BYTES);
        if (run.either(dice)) {
            side.store().merge();
        } else {
            run.idle(Duration.ofSeconds(65));
        }
        assertEquals(List.of(), side.store().health().problems());
        assertTrue(volume.liveBytes() > 20 * 4_000);
        run.idle(Duration.ofSeconds(65));
        polls.set(0);
        run.idle(Duration.ofMinutes(3));
        assertEquals(0, polls.get(), "an idle worker wakes up");
    }

    /** A close ends a merge at its next record. It leaves no output and no open file. */
    private void cancel() {
        openWithGarbage(MergePolicy.manual());
        List<String> segments = Disks.list(side.files, ".seg");
        String suffix = run.either(dice) ? ".seg" : ".hint";
        AtomicInteger reads = new AtomicInteger();
        side.process().onRead = name -> {
            if (name.endsWith(suffix) && reads.incrementAndGet() == 8) {
                run.scheduler.sleep(Duration.ofSeconds(1).toNanos());
            }
        };
        CompletableFuture<?> merge = run.scheduler.start(side.store()::merge);
        run.scheduler.await(() -> reads.get() >= 8);
        side.close();
        assertThrows(StoreClosedException.class, () -> Simulation.join(merge));
        assertEquals(segments, Disks.list(side.files, ".seg"));
        assertEquals(List.of(), Disks.list(side.files, ".tmp"));
        side.open();
    }

    /** A round of several batches finds its copies without their hints. They expire like the originals. */
    private void refuseHints() {
        side.open();
        WriteOptions expiring = WriteOptions.defaults().timeToLive(Duration.ofMinutes(1));
        IntStream.range(0, KEYS / 50).forEach(i -> {
            side.putBatch(50 * i, 50 * i + 50, 1);
            side.put(50 * i, side.value(1), expiring);
        });
        side.seal();
        side.process().refusesToCreate = name -> name.endsWith(".hint.tmp");
        MergeReport report = side.store().merge();
        side.check();
        assertEquals(KEYS, report.recordsCopied());
        side.process().refusesToCreate = name -> false;
        run.idle(Duration.ofSeconds(80));
        IntStream.range(0, KEYS / 50).forEach(i -> side.versions[50 * i] = 0);
        assertEquals(KEYS - KEYS / 50, side.store().peekStats().keys());
        assertEquals(List.of(), side.store().health().problems());
    }

    /** A manual merge fails if it can seal no input, or cannot commit. Without room for a hint it succeeds. */
    private void failStepByStep() {
        side.open();
        side.putBatch(0, 10, 10);
        side.put(0, 10);
        side.process().refusesToCreate = name -> name.equals("MANIFEST.tmp") && runsOn("stave-seal");
        assertThrows(StoreIOException.class, side.store()::merge);

        side.reopen();
        List<String> segments = Disks.list(side.files, ".seg");
        side.process().refusesToCreate = name -> name.equals("MANIFEST.tmp");
        assertThrows(StoreIOException.class, side.store()::merge);
        assertEquals(segments, Disks.list(side.files, ".seg"), "an output stays");

        side.process().refusesToCreate = name -> false;
        side.process().refusesToWrite = name -> name.endsWith(".hint.tmp") && !runsOn("stave-seal");
        assertEquals(10, side.store().merge().recordsCopied());
        run.idle(Duration.ofSeconds(5));
        assertEquals(List.of(), Disks.list(side.files, ".hint.tmp"));
    }

    /** The store warns once if deleting takes long per byte, but not if it takes long per file. */
    private void warnOfSlowDeletions() {
        boolean perFile = run.either(dice);
        side.options = side.options.segmentLength(64 << 20).blobThreshold(Stave.MAX_VALUE_LENGTH);
        side.atOpen = process -> process.refusesToDelete = name -> {
            if (name.endsWith(".seg") || (perFile && name.endsWith(".hint"))) {
                run.scheduler.sleep(Duration.ofMillis(200).toNanos());
            }
            return false;
        };
        side.open();
        byte[] value = new byte[8 << 20];
        for (int i = 0; i < 4; i++) {
            side.put(0, value, WriteOptions.defaults());
            side.delete(0);
            side.store().merge();
        }
        run.idle(Duration.ofSeconds(3));
        assertEquals(
                perFile ? 0 : 1,
                run.warnings.stream().filter(text -> text.contains("discard")).count(),
                run.warnings::toString);
        if (!perFile) { // 200 ms for 8 MiB. Segments of this store are short already
            assertTrue(run.warnings.toString().matches("(?s).*about 6\\d{3} ms per 256 MiB.*"), run.warnings::toString);
            assertFalse(run.warnings.toString().contains("will be shorter"), run.warnings::toString);
        }
    }
}
