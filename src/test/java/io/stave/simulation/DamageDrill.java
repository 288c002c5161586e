package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StoreHealth;
import io.stave.StoreIOException;
import io.stave.StoreListener;
import io.stave.engine.common.ScrubSettings;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.time.LocalTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;

/** Flips one byte of an open store. It must never return that byte, and must report it once, until it is gone. */
final class DamageDrill implements StoreListener {

    private static final int KEYS = 24;
    private static final Duration PERIOD = Duration.ofSeconds(10);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final List<CorruptionException> heard = new ArrayList<>();

    private DamageDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            DamageDrill drill = new DamageDrill(run, dice, side);
            side.blobs = dice.oneIn(2);
            side.options = side.options.listener(drill);
            side.open();
            side.work(30 + dice.below(40));
            side.put(side.anyKey(), 100);
            side.seal();
            run.inTurn(
                            dice,
                            drill::read,
                            drill::scrub,
                            drill::read,
                            drill::scrub,
                            drill::readLongRecord,
                            drill::findDuringMerge,
                            drill::failMapping,
                            drill::awaitWindow)
                    .run();
        }
    }

    @Override
    public void corrupted(CorruptionException damage) {
        heard.add(damage);
    }

    private List<Stored> keyRecords(boolean live) {
        return side.records(side.files).stream()
                .filter(record -> record.sequence() > 0 && side.isLive(record) == live)
                .toList();
    }

    private int anyByte(Stored record) {
        return record.record().offset()
                + dice.below(dice.of(RecordFormat.HEADER_LENGTH, record.record().length()));
    }

    /** Each way to read a record checks it. */
    private void read() {
        Reads reads = new Reads(side.keys);
        for (int i = 0; i < 10; i++) {
            Stored victim = dice.among(keyRecords(true));
            int key = victim.record().first();
            int offset = anyByte(victim);
            run.log("flip byte " + offset + " of " + victim);
            side.files.flip(victim.file(), offset);
            run.ledger.make(Check.DAMAGE_REPORTED, () -> {
                CorruptionException e = assertThrows(
                        CorruptionException.class, () -> side.store().get(side.keys.key(key)));
                assertEquals(List.of(victim.file(), (long) victim.record().offset()), List.of(e.file(), e.offset()));
                for (int attempt = 0; attempt < 6; attempt++) {
                    try {
                        reads.any("a damaged key", side.store(), key, dice).check(side.window());
                    } catch (CorruptionException again) {
                        assertEquals(victim.file(), again.file());
                    }
                }
                assertEquals(List.of(victim.segmentId()), damagedIds(victim.file()));
            });
            side.files.flip(victim.file(), offset);
        }
        side.close();
        List<String> hints = Disks.list(side.files, ".hint");
        if (run.either(dice)) { // the open cannot rebuild those of segments that are still marked
            hints.forEach(hint -> Disks.delete(side.files, hint));
        }
        side.open();
        run.idle(Duration.ofSeconds(3));
        run.ledger.make(Check.DAMAGE_REPORTED, () -> {
            assertEquals(List.of(), side.store().health().problems());
            assertEquals(hints, Disks.list(side.files, ".hint"));
        });
        side.check();
    }

    /** A merge also mends a segment that is marked while it seals the log. */
    private void findDuringMerge() {
        side.put(0, 100);
        side.seal();
        Stored victim = side.newest(0);
        victim.damageIn(side.files);
        side.put(1, 10);
        side.put(1, 10);
        side.slowDownFsyncs(Duration.ofSeconds(2));
        CompletableFuture<?> merge = run.scheduler.start(() -> side.store().merge());
        run.idle(Duration.ofSeconds(1));
        run.ledger.make(Check.DEAD_DAMAGE, () -> {
            assertThrows(CorruptionException.class, () -> side.read(side.store(), 0));
            side.put(0, 10);
            Simulation.join(merge);
            assertEquals(List.of(), damagedIds(victim.file()));
        });
        side.check();
    }

    private List<Long> damagedIds(String file) {
        return side.stats().segments().stream()
                .filter(segment -> segment.damaged() && segment.fileName().equals(file))
                .map(SegmentStats::id)
                .toList();
    }

    /** It finds damage within two periods, also in processes that are shorter than one. */
    private void scrub() {
        boolean live = keyRecords(false).isEmpty() || dice.oneIn(2);
        boolean merges = dice.oneIn(2);
        Stored victim = dice.among(keyRecords(live));
        List<String> blobs = side.liveBlobs(side.files);
        boolean inBlob = live && !blobs.isEmpty() && dice.oneIn(2);
        String file = inBlob ? dice.among(blobs) : victim.file();
        side.options = side.options.scrubPeriod(PERIOD).mergePolicy(merges ? PolicyDrill.LAX : MergePolicy.manual());
        side.settings = side.settings.withScrub(new ScrubSettings(0, dice.of(256, 1 << 10, 64 << 10)));
        side.reopen();
        run.idle(Duration.ofMillis(dice.upTo(15_000)));
        int offset = inBlob ? dice.below(Disks.read(side.files, file).length) : anyByte(victim);
        run.log("flip byte " + offset + " of " + file + ", which is " + (live ? "live" : "dead"));
        run.ledger.make(Check.SCRUB, () -> assertEquals(List.of(), heard));
        side.files.flip(file, offset);
        boolean restarts = dice.oneIn(3);
        for (int i = 0; i < 10; i++) {
            run.idle(PERIOD.dividedBy(3));
            if (restarts) {
                side.reopen();
            }
        }
        run.idle(Duration.ofSeconds(2));
        run.ledger.make(Check.SCRUB, () -> {
            assertEquals(
                    Set.of(file), heard.stream().map(CorruptionException::file).collect(Collectors.toSet()));
            assertTrue(
                    restarts
                            || heard.stream()
                                            .map(CorruptionException::offset)
                                            .distinct()
                                            .count()
                                    == heard.size(),
                    "reported twice");
            boolean mended = merges && !live;
            StoreHealth health = side.store().health();
            assertEquals(!mended, health.problems().toString().contains(file), health::describe);
            assertEquals(!mended, side.files.has(file));
            assertTrue(health.scrubAge().compareTo(PERIOD.multipliedBy(2)) < 0, health::describe);
        });
        side.putAll(50);
        run.ledger.make(Check.DEAD_DAMAGE, () -> {
            if (!merges && !inBlob) {
                side.store().merge();
            }
            run.idle(Duration.ofSeconds(10));
            assertEquals(List.of(), side.store().health().problems());
            assertFalse(side.files.has(file));
        });
        side.check();
    }

    /** It is verified in pieces, also if the call needs only its version, or lends its bytes. */
    private void readLongRecord() {
        side.options = side.options.blobThreshold(64 << 10).cacheBytes(256 << 10);
        side.reopen();
        byte[] key = side.keys.key(0);
        byte[] value = side.value(20_000);
        side.wrote(0, side.store().compareAndSet(key, side.put(0, 20_000), value), value);
        side.seal();
        run.ledger.make(Check.DAMAGE_REPORTED, () -> {
            Stored victim = side.newest(0);
            victim.damageIn(side.files);
            assertThrows(CorruptionException.class, () -> side.store().compareAndSet(key, side.versions[0], key));
            assertThrows(CorruptionException.class, () -> side.store().read(key, (bytes, version) -> version));
            victim.damageIn(side.files);
            int length = side.store().read(key, (bytes, version) -> bytes.remaining());
            assertEquals(value.length, length);
        });
        side.check();
    }

    /** A page that the disk cannot deliver fails each kind of read with a typed error. It does not count as damage. */
    private void failMapping() {
        side.put(0, 100);
        side.seal();
        byte[] key = side.keys.key(0);
        Stave store = side.store();
        side.process().failsMappings = true;
        List<Runnable> reads = List.of(
                () -> store.get(key),
                () -> store.read(key, (bytes, version) -> version),
                () -> store.compareAndSet(key, 1L << 40, key),
                () -> store.range(key, null).first());
        run.ledger.make(Check.DAMAGE_REPORTED, () -> {
            for (Runnable read : reads) {
                try {
                    read.run();
                    assertTrue(run.configuration.coldPercent() > 0, "only a cold page is read without its mapping");
                } catch (StoreIOException e) {
                    assertTrue(e.getMessage().contains("cannot be read"), e::toString);
                }
            }
            assertEquals(List.of(), heard);
        });
        side.process().failsMappings = false;
        side.check();
    }

    /** Damage seals its segment at once. Dead damage is mended in the merge window, with pauses after failures. */
    private void awaitWindow() {
        LocalTime later = run.timeOfDay().plusHours(1);
        side.options = side.options.mergePolicy(PolicyDrill.LAX.within(later, later.plusHours(1)));
        side.reopen();
        side.putBatch(0, 2, 100);
        Stored victim = side.newest(0);
        victim.damageIn(side.files);
        run.ledger.make(Check.DEAD_DAMAGE, () -> {
            assertThrows(CorruptionException.class, () -> side.read(side.store(), 0));
            run.idle(Duration.ofSeconds(5));
            assertTrue(Disks.isSealed(side.files, victim.file()));
            side.put(0, 10);
            run.idle(Duration.ofSeconds(10));
            assertTrue(side.files.has(victim.file()), "a merge runs outside its window");
            AtomicInteger attempts = new AtomicInteger();
            side.process().refusesToCreate =
                    name -> name.endsWith(".seg") && runsOn("stave-damage") && attempts.incrementAndGet() > 0;
            run.scheduler.shiftClock(Duration.ofHours(1).toMillis());
            run.idle(Duration.ofSeconds(50));
            assertEquals(5, attempts.get());
            side.process().refusesToCreate = name -> false;
            run.idle(Duration.ofSeconds(30));
            assertFalse(side.files.has(victim.file()));
        });
        side.check();
    }
}
