package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.StoreListener;
import io.stave.engine.common.ScrubSettings;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.Fault;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The scrub reads each file once per period, at an even pace, and reports damage but no passing failure. */
final class ScrubDrill implements StoreListener {

    private static final int KEYS = 100;
    private static final Duration PERIOD = Duration.ofSeconds(100);

    /** For the cases that need the minute between two saves to be a small part of it. Each second costs a tick. */
    private static final Duration LONG_PERIOD = Duration.ofMinutes(10);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final List<String> heard = new ArrayList<>();

    /** The files that the scrub has read, in order. */
    private final List<String> visited = new ArrayList<>();

    private int reads;

    private ScrubDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            ScrubDrill drill = new ScrubDrill(run, dice, side);
            side.open();
            side.putAll(300);
            IntStream.range(0, 3).forEach(key -> side.put(key, 2_000));
            side.close();
            side.options = side.options.listener(drill);
            side.settings = side.settings.withScrub(new ScrubSettings(0, dice.of(1 << 10, 16 << 10)));
            side.atOpen = process -> process.onRead = drill::read;
            run.ledger.make(
                    Check.SCRUB,
                    run.inTurn(
                            dice,
                            drill::pace,
                            drill::failReads,
                            drill::changeFiles,
                            drill::mendDeadDamage,
                            drill::restartOften,
                            drill::catchUp,
                            drill::skipKnown,
                            drill::resumeInsideAFile,
                            drill::convertOnceIntact));
        }
    }

    @Override
    public void corrupted(CorruptionException damage) {
        heard.add(damage.file());
    }

    private static boolean isScrubbing(String name) {
        return runsOn("stave-scrub") && name.matches(".*[.](seg|blob)");
    }

    private void read(String name) {
        boolean scrubs = isScrubbing(name);
        reads += scrubs ? 1 : 0;
        if (scrubs && (visited.isEmpty() || !visited.get(visited.size() - 1).equals(name))) {
            visited.add(name);
        }
    }

    private void open(Duration period) {
        side.options = side.options.scrubPeriod(period);
        side.open();
    }

    /** A new process goes on where the last has stopped, or a minute earlier if that was killed. */
    private void pace() {
        List<String> files = Stream.of(".seg", ".blob")
                .flatMap(kind -> Disks.list(side.files, kind).stream())
                .sorted()
                .toList();
        boolean kills = run.either(dice);
        Duration period = kills ? LONG_PERIOD : PERIOD.multipliedBy(2);
        open(period);
        for (int quarter = 1; quarter <= 8; quarter++) {
            run.idle(period.dividedBy(4).minus(period.dividedBy(300)));
            assertEquals(
                    files.size() * quarter / 4.0,
                    visited.size(),
                    kills ? 2.2 : 1.5,
                    "files after " + quarter + " quarters");
            if (quarter == 2) {
                if (kills) {
                    side.kill();
                }
                side.reopen();
            }
        }
        assertEquals(files, visited.stream().distinct().toList());
        assertTrue(side.store().health().scrubAge().compareTo(period.plus(period.dividedBy(10))) < 0);
    }

    /** A sector that fails three times, a minute apart, is damage. A disk that fails all reads for a while is not. */
    private void failReads() {
        open(PERIOD);
        side.files.failFrom(1, Fault.EIO.on(Fault.Call.READ));
        run.idle(Duration.ofSeconds(230));
        side.files.heal();
        String name = side.newest(20).file();
        side.process().badSectors.put(name, 0);
        visited.clear();
        run.scheduler.await(() -> visited.contains(name));
        run.idle(Duration.ofSeconds(110));
        assertEquals(List.of(), heard);
        run.idle(Duration.ofSeconds(50));
        assertEquals(List.of(name), heard);
        assertEquals(
                side.newest(2).blob(), visited.stream().max(String::compareTo).orElseThrow(), "the scrub is stuck");
    }

    /** It reports a file that is missing, unless the store has deleted it, and reports it after a crash too. */
    private void changeFiles() {
        open(PERIOD);
        run.idle(Duration.ofSeconds(5));
        String missing =
                run.either(dice) ? side.newest(50).file() : side.newest(1).blob();
        side.process().refusesToCreate = name -> name.endsWith(".seg.tmp"); // or it would be restored
        side.put(0, 10);
        side.store().setExpiry(side.keys.key(2), Instant.ofEpochMilli(run.millis() + 1_000));
        side.put(30, 10);
        side.store().merge(List.of(side.newest(31).segmentId()));
        byte[] content = Disks.read(side.files, missing);
        Disks.delete(side.files, missing);
        run.idle(PERIOD);
        assertEquals(List.of(missing), heard);
        side.kill();
        side.files.damage(missing, content);
        assertTrue(
                Disks.manifest(side.files).damagedBlobs().size()
                                + Disks.manifest(side.files).segments().stream()
                                        .filter(ListedSegment::damaged)
                                        .count()
                        == 1,
                "the damage is not recorded");
        side.open();
        run.idle(Duration.ofSeconds(5));
        assertEquals(List.of(), side.store().health().problems());
    }

    /** Damage in the active segment, or in a dropped record, goes as soon as its key does. */
    private void mendDeadDamage() {
        boolean automatic = run.either(dice);
        side.options = side.options.mergePolicy(automatic ? PolicyDrill.LAX : MergePolicy.manual());
        open(LONG_PERIOD);
        side.drop(90, 91);
        for (boolean drops : List.of(false, true)) {
            side.putBatch(10, 20, 50);
            side.store().sync();
            Stored victim = side.newest(12);
            victim.damageIn(side.files);
            assertThrows(CorruptionException.class, () -> side.read(side.store(), 12));
            run.idle(Duration.ofSeconds(5));
            assertTrue(side.store().health().describe().contains(victim.file()));
            assertEquals(
                    10, side.store().range(side.keys.key(30), side.keys.key(40)).count(), "a scan of other keys");
            if (drops) {
                side.drop(12, 13);
            } else {
                side.put(12, 10);
            }
            if (automatic) {
                run.idle(Duration.ofSeconds(10));
            } else {
                side.assertHolds(side.checkpoint(), side.versions);
                run.idle(Duration.ofSeconds(3));
            }
            assertFalse(side.files.has(victim.file()), () -> victim + " stays");
            assertEquals(List.of(), side.store().health().problems());
        }
        side.check();
    }

    /** A close saves the exact position, so short processes read no more than a long one. */
    private void restartOften() {
        open(PERIOD);
        run.idle(PERIOD);
        int ofOnePass = reads;
        long start = run.millis();
        for (int i = 0; i < 20; i++) {
            run.idle(PERIOD.dividedBy(20));
            side.reopen();
        }
        double periods = (double) (run.millis() - start) / PERIOD.toMillis(); // the restarts take time too
        assertEquals(periods * ofOnePass, reads - ofOnePass, 0.15 * ofOnePass);
    }

    /** After a long pause it finishes the pass at 1 MiB per second. Opening a file counts as 16 KiB. */
    private void catchUp() {
        open(LONG_PERIOD);
        run.idle(Duration.ofSeconds(5));
        side.close();
        run.scheduler.shiftClock(LONG_PERIOD.minusSeconds(30).toMillis());
        List<Long> times = new ArrayList<>();
        side.atOpen = process -> process.onOpen = name -> {
            if (isScrubbing(name)) {
                times.add(run.millis());
            }
        };
        side.open();
        run.idle(Duration.ofSeconds(10));
        assertTrue(times.size() >= 10, times::toString);
        double each = (double) (times.get(times.size() - 1) - times.get(0)) / (times.size() - 1);
        assertTrue(each > 8 && each < 200, times::toString);
    }

    /** It does not read again what it has found damaged, and a blob that is replaced during a pass is not missing. */
    private void skipKnown() {
        open(PERIOD);
        Stored victim = side.newest(20);
        String blob = side.newest(1).blob();
        side.files.damage(victim.file(), Arrays.copyOf(Disks.read(side.files, victim.file()), victim.end()));
        side.files.flip(blob, FileHeader.LENGTH);
        run.idle(Duration.ofSeconds(5));
        side.put(2, 10);
        run.idle(PERIOD.plusSeconds(5));
        assertEquals(List.of(victim.file(), blob), heard);
        visited.clear();
        run.idle(PERIOD);
        assertTrue(
                visited.size() > 5 && !visited.contains(victim.file()) && !visited.contains(blob), visited::toString);
    }

    /** After a kill it repeats at most a minute, even of one long file. */
    private void resumeInsideAFile() {
        side.files = new SimulatedDirectory();
        side.options = side.options.segmentLength(1 << 20);
        side.settings = side.settings.withScrub(new ScrubSettings(0, 4 << 10));
        open(Duration.ZERO);
        IntStream.range(0, 5).forEach(round -> side.putAll(400));
        side.close();
        open(LONG_PERIOD);
        reads = 0;
        run.idle(LONG_PERIOD.minusSeconds(5));
        int ofOnePass = reads;
        run.idle(LONG_PERIOD.dividedBy(2));
        side.kill();
        side.open();
        run.idle(LONG_PERIOD.dividedBy(2));
        assertEquals(2.05 * ofOnePass, reads, 0.15 * ofOnePass);

        run.idle(Duration.ofMinutes(2));
        side.close();
        run.scheduler.shiftClock(LONG_PERIOD.toMillis());
        reads = 0;
        side.open();
        run.idle(Duration.ofSeconds(4));
        assertTrue(reads > 0.7 * ofOnePass, "it catches up too slowly");
    }

    /** Merges pass over a segment that is marked as damaged, and come back to it when it turns out to be intact. */
    private void convertOnceIntact() {
        Set<Long> all = Disks.manifest(side.files).segments().stream()
                .map(ListedSegment::id)
                .collect(Collectors.toSet());
        Disks.editManifest(side.files, manifest -> manifest.withDamage(all, List.of()));
        side.options = side.options.mergePolicy(PolicyDrill.LAX).compression(Compression.ZSTD);
        open(LONG_PERIOD);
        run.idle(Duration.ofMinutes(1));
        assertTrue(Disks.manifest(side.files).segments().stream()
                .allMatch(segment -> segment.compression().isCompressed()));
        side.check();
    }
}
