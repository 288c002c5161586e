package io.stave.simulation;

import static io.stave.simulation.TemplateValues.VALUE_LENGTH;
import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stats;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Merges compress with dictionaries that are shared, follow the values, and keep no deleted data. */
final class CompressionDrill {

    private static final int KEYS = 512;
    private static final Duration SETTLE = Duration.ofSeconds(30);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Options withoutSetting;
    private final Random random;
    private final TemplateValues values;

    private CompressionDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.random = new Random(dice.seed());
        this.withoutSetting = side.options.segmentLength(32 << 10);
        side.options = withoutSetting.compression(Compression.ZSTD);
        this.values = new TemplateValues(run, side, random);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            CompressionDrill drill = new CompressionDrill(run, dice, side);
            run.ledger.make(
                    Check.ENCODING,
                    run.inTurn(
                            dice,
                            drill::eraseDeleted,
                            drill::share,
                            drill::followValues,
                            drill::awaitSetting,
                            drill::sampleLive,
                            drill::sampleEvenly,
                            drill::combineSmall,
                            drill::leaveUncompressed,
                            drill::lackMemory));
            side.check();
        }
    }

    /** A manual merge leaves no piece of a deleted value, not even in a dictionary that other segments share. */
    private void eraseDeleted() {
        boolean shared = run.either(dice);
        side.open();
        values.put(0, 128, key -> key % 2);
        side.store().merge();
        values.assertCompressedTo(0.6);
        assertTrue(side.store().merge().isEmpty(), "a second merge has work");
        if (shared) {
            values.put(128, 256, key -> 1);
            side.store().merge();
        }
        if (dice.oneIn(2)) {
            side.options = withoutSetting; // the store stays compressed
            side.reopen();
        }
        IntStream.range(0, 64).forEach(i -> side.delete(2 * i));
        side.store().merge();
        values.assertCompressedTo(0.6);
        assertTrue(side.store().merge().isEmpty(), "a second merge has work");
        values.assertErased(0);
    }

    /** Background merges give segments with the same kind of values the same dictionary, and combine them. */
    private void share() {
        side.options = side.options.mergePolicy(MergePolicy.automatic().smallSegments(3));
        side.open();
        for (int round = 0; round < 4; round++) {
            values.put(112 * round, 112 * round + 112, key -> key % 2);
            side.seal();
            run.idle(SETTLE);
        }
        values.assertCompressedTo(0.5);
        assertEquals(1, values.dictionaries());
        assertTrue(side.stats().segments().size() <= 4, side.stats().segments()::toString);
        IntStream.range(0, 280).forEach(side::delete);
        run.idle(SETTLE);
        values.assertCompressedTo(0.5);
        assertEquals(1, values.dictionaries());
    }

    /** New kinds of values get new dictionaries. Small segments that need their own are not merged again and again. */
    private void followValues() {
        side.options = side.options.mergePolicy(MergePolicy.automatic().smallSegments(2));
        side.open();
        for (int round = 0; round < 4; round++) {
            int template = round;
            values.put(112 * round, 112 * round + 112, key -> template);
            side.seal();
            run.idle(SETTLE);
        }
        values.assertCompressedTo(0.5);
        Stats.Merges before = side.stats().merges();
        assertTrue(before.bytesWritten() < 4 * side.stats().space().diskBytes(), before::toString);
        long changes = run.hardware.changes();
        run.idle(Duration.ofMinutes(5));
        assertEquals(changes, run.hardware.changes(), "an idle store changes files");
    }

    /** A setting that is not ready yet leaves the store as it is, and applies without a call once it is. */
    private void awaitSetting() {
        AtomicBoolean ready = new AtomicBoolean();
        side.options = withoutSetting.compression(Compression.ZSTD, ready::get).mergePolicy(MergePolicy.automatic());
        side.open();
        values.put(0, 128, key -> 0);
        side.seal();
        run.idle(SETTLE);
        assertEquals(0, side.stats().merges().count());
        ready.set(true);
        run.idle(SETTLE);
        values.assertCompressedTo(0.5);

        side.options = withoutSetting.compression(Compression.NONE).mergePolicy(MergePolicy.automatic());
        side.reopen();
        run.idle(SETTLE);
        assertEquals(0, values.dictionaries());
        assertTrue(side.stats().space().liveBytes() > 128 * VALUE_LENGTH);
    }

    /** Values that are deleted or have expired before the first merge do not get into its dictionary. */
    private void sampleLive() {
        side.open();
        values.put(0, 128, key -> key % 2);
        boolean expire = run.either(dice);
        for (int key = 0; key < 128; key += 2) {
            if (expire) {
                side.put(key, values.templates[0], WriteOptions.defaults().timeToLive(Duration.ofSeconds(5)));
                side.versions[key] = 0;
            } else {
                side.delete(key);
            }
        }
        run.idle(Duration.ofSeconds(5));
        assertEquals(64, side.store().merge().recordsCopied());
        values.assertCompressedTo(0.8);
        values.assertErased(0);
    }

    /** A sample is smaller than this segment, but has each of its kinds of values. */
    private void sampleEvenly() {
        side.options = side.options.segmentLength(64 << 20).blobThreshold(1 << 20);
        side.open();
        byte[][] kinds = new byte[4][9_000];
        Stream.of(kinds).forEach(random::nextBytes);
        for (int key = 0; key < KEYS; key++) {
            byte[] value = kinds[key * kinds.length / KEYS].clone();
            ByteBuffer.wrap(value).putLong(random.nextLong());
            side.put(key, value, WriteOptions.defaults());
        }
        side.store().merge();
        Stats.Space space = side.stats().space();
        assertTrue(space.diskBytes() < KEYS * 9_000 / 10, space::toString);
        assertTrue(side.store().merge().isEmpty(), "a second merge has work");
    }

    /** Segments that are too small for a dictionary of their own share one, which is small next to their values. */
    private void combineSmall() {
        side.open();
        for (int first = 0; first < 108; first += 6) {
            values.put(first, first + 6, key -> 0);
            side.checkpoint();
        }
        assertEquals(1, side.store().merge().outputs().size());
        Stats.Space space = side.stats().space();
        assertTrue(space.diskBytes() < 0.6 * 108 * VALUE_LENGTH, space::toString);
        run.idle(Duration.ofSeconds(2));
        assertEquals(1, values.dictionaries());
    }

    /** Random values get no dictionary. A value above 1 MiB stays as it is, since it would take that much heap. */
    private void leaveUncompressed() {
        side.options = side.options.blobThreshold(2 << 20);
        side.open();
        for (int key = 0; key < 100; key++) {
            random.nextBytes(values.templates[0]);
            values.put(key, key + 1, any -> 0);
        }
        long before = side.stats().space().liveBytes();
        side.put(100, new byte[1 << 20], WriteOptions.defaults());
        side.put(101, new byte[(1 << 20) + 1], WriteOptions.defaults());
        side.store().merge();
        run.idle(Duration.ofSeconds(2));
        assertEquals(0, values.dictionaries());
        assertEquals(before + (1 << 20), side.stats().space().liveBytes(), 500);
    }

    /** Without memory to train a dictionary, a background merge still reclaims garbage. A manual one fails. */
    private void lackMemory() {
        boolean automatic = run.either(dice);
        side.options = side.options.mergePolicy(automatic ? MergePolicy.automatic() : MergePolicy.manual());
        side.open();
        values.put(0, 56, key -> 0);
        values.put(0, 56, key -> 1);
        side.process().refusesMemory = () -> !runsOn("stave-seal");
        side.seal();
        if (automatic) {
            run.idle(SETTLE);
            assertEquals(0, side.stats().space().deadBytes());
        } else {
            assertThrows(StoreIOException.class, side.store()::merge);
        }
        assertEquals(0, values.dictionaries());
        side.process().refusesMemory = () -> false;
    }
}
