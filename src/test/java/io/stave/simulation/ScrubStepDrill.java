package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.StoreFailedException;
import io.stave.StoreListener;
import io.stave.WriteOptions;
import io.stave.engine.common.ScrubSettings;
import io.stave.engine.io.Fault;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The steps of the scrub: their pace within a file, and files that change between them or during one. */
final class ScrubStepDrill implements StoreListener {

    private static final int KEYS = 16;
    private static final Duration PERIOD = Duration.ofSeconds(20);

    private final Simulation run;
    private final SideStore side;
    private final List<String> heard = new ArrayList<>();

    /** Each step opens its file again. */
    private final List<Step> steps = new ArrayList<>();

    private Consumer<String> beforeStep = file -> {};
    private boolean opening;

    private record Step(String file, long millis) {}

    private ScrubStepDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            ScrubStepDrill drill = new ScrubStepDrill(run, side);
            side.options = side.options.listener(drill);
            side.atOpen = process -> process.onOpen = drill::opened;
            run.ledger.make(
                    Check.SCRUB,
                    run.inTurn(
                            dice,
                            drill::replaceDuringStep,
                            drill::changeBlobsDuringPass,
                            drill::findForeignRecords,
                            drill::paceWithinBlob,
                            drill::catchUp,
                            drill::rememberPass));
        }
    }

    @Override
    public void corrupted(CorruptionException damage) {
        heard.add(damage.file());
    }

    private void opened(String file) {
        if (runsOn("stave-scrub") && (file.endsWith(".seg") || file.endsWith(".blob"))) {
            run.scheduler.await(() -> !opening); // some cases call the store from here
            steps.add(new Step(file, run.millis()));
            beforeStep.accept(file);
        }
    }

    /** Writes two segments, and blobs for the first keys. */
    private void fill(int blobs, int blobLength) {
        side.open();
        side.putAll(300);
        IntStream.range(0, blobs).forEach(key -> side.put(key, blobLength));
    }

    private void startScrub(Duration period, int stepBytes) {
        side.options = side.options.scrubPeriod(period);
        side.settings = side.settings.withScrub(new ScrubSettings(0, stepBytes));
        side.close();
        steps.clear();
        opening = true;
        side.open();
        opening = false;
    }

    private void awaitPass() {
        for (int seconds = 0; side.store().health().scrubAge() == null; seconds++) {
            assertTrue(seconds < 2 * PERIOD.toSeconds(), () -> "the pass does not end: " + steps + run.warnings);
            run.idle(Duration.ofSeconds(1));
        }
    }

    private List<Long> timesOf(String file) {
        return steps.stream()
                .filter(step -> step.file.equals(file))
                .map(Step::millis)
                .toList();
    }

    /** A file that the store deletes just before the scrub opens it is not missing. */
    private void replaceDuringStep() {
        fill(3, BLOB_LENGTH);
        String segment = side.newest(4).file();
        String replaced = side.newest(0).blob();
        String expired = side.newest(1).blob();
        side.store()
                .setExpiry(side.keys.key(1), Instant.ofEpochMilli(run.millis()).plusSeconds(3_600));
        beforeStep = file -> {
            if (file.equals(segment)) {
                Simulation.join(run.scheduler.start(() -> side.mergeSegmentsOf(4)));
            } else if (file.equals(replaced)) {
                side.put(0, side.value(10), SideStore.SYNC);
            } else if (file.equals(expired)) {
                run.scheduler.shiftClock(Duration.ofHours(2).toMillis());
                Disks.delete(side.files, file); // as an earlier process has, whose clock was ahead
            } else {
                return;
            }
            run.scheduler.await(() -> !side.files.has(file));
        };
        startScrub(PERIOD, 1 << 10);
        awaitPass();
        Stream.of(segment, replaced, expired)
                .forEach(file -> assertEquals(1, timesOf(file).size(), file));
        assertEquals(List.of(), heard);
    }

    /** The pass does not try to read a blob that was replaced, but verifies one that has only got a new expiry. */
    private void changeBlobsDuringPass() {
        fill(4, BLOB_LENGTH);
        List<String> blobs = side.liveBlobs(side.files);
        startScrub(PERIOD, 1 << 10);
        run.scheduler.await(() -> !steps.isEmpty());
        side.put(0, side.value(10), SideStore.SYNC);
        for (int key = 1; key <= 2; key++) {
            side.store()
                    .setExpiry(
                            side.keys.key(key),
                            Instant.ofEpochMilli(run.millis()).plusSeconds(3_600));
            side.files.flip(blobs.get(key), BLOB_LENGTH);
        }
        Disks.delete(side.files, blobs.get(3));
        beforeStep = file -> {
            side.files.heal();
            if (file.equals(blobs.get(1))) { // so it cannot tell whether the next one is gone
                side.files.failFrom(1, Fault.EIO.on(Fault.Call.EXISTS));
            }
        };
        awaitPass();
        assertEquals(blobs.subList(1, 4), heard);
        assertEquals(List.of(), timesOf(blobs.get(0)));
    }

    /** Each record of a fork has a valid checksum, so only the digest of the segment reveals it (I21). */
    private void findForeignRecords() {
        fill(0, 0);
        side.close();
        SimulatedDirectory ofFork;
        try (SideStore fork = side.fork()) {
            fork.put(0, 100);
            ofFork = fork.checkpoint();
        }
        side.open();
        side.put(0, 100);
        startScrub(PERIOD, 1 << 10);
        Stored victim = side.newest(0);
        byte[] content = Disks.read(side.files, victim.file());
        int at = victim.record().offset();
        System.arraycopy(Disks.read(ofFork, victim.file()), at, content, at, victim.end() - at);
        side.files.damage(victim.file(), content);
        awaitPass();
        assertEquals(List.of(victim.file()), heard);
    }

    /** A long blob is read to its end in equal steps, which are spread over the period. */
    private void paceWithinBlob() {
        int stepBytes = 4 * SideStore.BLOB_THRESHOLD;
        fill(1, 40 * stepBytes);
        String blob = side.newest(0).blob();
        side.files.flip(blob, FileHeader.LENGTH + 40 * stepBytes - 1);
        startScrub(PERIOD, stepBytes);
        awaitPass();
        List<Long> times = timesOf(blob);
        assertEquals(40, times.size(), 1);
        assertTrue(times.get(times.size() - 1) - times.get(0) > PERIOD.toMillis() / 3, times::toString);
        assertEquals(List.of(blob), heard);
    }

    /** A pass that is behind reads 1 MiB per second, or twice its usual rate if that is more, until the store stops. */
    private void catchUp() {
        int stepBytes = 256 << 10;
        side.options = side.options.segmentLength(4 << 20).blobThreshold(1 << 20);
        side.open();
        IntStream.range(0, KEYS).forEach(key -> side.put(key, new byte[128 << 10], WriteOptions.defaults()));
        for (Duration period : List.of(PERIOD, Duration.ofSeconds(2))) {
            side.close();
            Disks.delete(side.files, "SCRUB");
            startScrub(PERIOD, stepBytes);
            run.scheduler.await(() -> !steps.isEmpty());
            side.close();
            run.scheduler.shiftClock(Duration.ofMinutes(1).toMillis());
            startScrub(period, stepBytes);
            run.scheduler.await(() -> steps.size() > 3);
            double bytesPerSecond = 3 * stepBytes * 1000.0 / (steps.get(3).millis - steps.get(0).millis);
            int limit = period.equals(PERIOD) ? 1 << 20 : 2 << 20;
            assertEquals(0.85, bytesPerSecond / limit, 0.2, steps::toString); // timers are coarse
        }
        side.failed = true;
        side.files.failFrom(1, Fault.EIO.on(Fault.Call.FORCE));
        assertThrows(StoreFailedException.class, () -> side.put(0, side.value(10), SideStore.SYNC));
        side.files.heal();
        int before = steps.size();
        run.idle(Duration.ofSeconds(3));
        assertTrue(steps.size() <= before + 1, "a stopped store goes on with its scrub");
    }

    /** It saves its progress once a minute and at the close. The next process waits for the rest of the period. */
    private void rememberPass() {
        fill(1, BLOB_LENGTH);
        startScrub(PERIOD, 1 << 10);
        AtomicInteger saves = new AtomicInteger();
        side.process().refusesToCreate = name -> name.startsWith("SCRUB") && saves.incrementAndGet() < 0;
        awaitPass();
        assertEquals(1, saves.get());
        startScrub(PERIOD.multipliedBy(2), 1 << 10);
        assertNotNull(side.store().health().scrubAge());
        run.idle(PERIOD.dividedBy(2));
        assertEquals(List.of(), steps);
        run.idle(PERIOD);
        assertFalse(steps.isEmpty(), "the next pass has not begun");
    }
}
