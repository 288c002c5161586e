package io.stave.simulation;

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
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Only a dictionary can compress these values, each of which is a random template and a few bytes of its own. */
final class CompressionDrill {

    private static final int KEYS = 512;
    private static final int TEMPLATE_LENGTH = 240;
    private static final int VALUE_LENGTH = TEMPLATE_LENGTH + Long.BYTES;
    private static final Duration SETTLE = Duration.ofSeconds(30);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Options withoutSetting;
    private final Random random;
    private final byte[][] templates = new byte[4][TEMPLATE_LENGTH];

    private CompressionDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.random = new Random(dice.seed());
        this.withoutSetting = side.options.segmentLength(32 << 10);
        side.options = withoutSetting.compression(Compression.ZSTD);
        Stream.of(templates).forEach(random::nextBytes);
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

    private void put(int first, int end, IntUnaryOperator template) {
        for (int key = first; key < end; key++) {
            byte[] value = Arrays.copyOf(templates[template.applyAsInt(key)], VALUE_LENGTH);
            ByteBuffer.wrap(value).putLong(TEMPLATE_LENGTH, random.nextLong());
            side.put(key, value, WriteOptions.defaults());
        }
    }

    private void assertCompressedTo(double share) {
        Stats stats = side.stats();
        assertTrue(stats.space().liveBytes() < share * stats.keys() * VALUE_LENGTH, stats.segments()::toString);
    }

    private long dictionaries() {
        return side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.DICTIONARY
                        && record.record().length() > RecordFormat.HEADER_LENGTH)
                .map(record -> SegmentRecord.content(side.files, record.file())
                        .slice(
                                record.record().offset() + RecordFormat.HEADER_LENGTH,
                                record.record().length() - RecordFormat.HEADER_LENGTH))
                .distinct()
                .count();
    }

    /** A manual merge leaves no piece of a deleted value, not even in a dictionary that other segments share. */
    private void eraseDeleted() {
        boolean shared = run.either(dice);
        side.open();
        put(0, 128, key -> key % 2);
        side.store().merge();
        assertCompressedTo(0.6);
        assertTrue(side.store().merge().isEmpty(), "a second merge has work");
        if (shared) {
            put(128, 256, key -> 1);
            side.store().merge();
        }
        if (dice.oneIn(2)) {
            side.options = withoutSetting; // the store stays compressed
            side.reopen();
        }
        IntStream.range(0, 64).forEach(i -> side.delete(2 * i));
        side.store().merge();
        assertCompressedTo(0.6);
        assertTrue(side.store().merge().isEmpty(), "a second merge has work");
        assertErased(templates[0]);
    }

    /** Background merges give segments with the same kind of values the same dictionary, and combine them. */
    private void share() {
        side.options = side.options.mergePolicy(MergePolicy.automatic().smallSegments(3));
        side.open();
        for (int round = 0; round < 4; round++) {
            put(112 * round, 112 * round + 112, key -> key % 2);
            side.seal();
            run.idle(SETTLE);
        }
        assertCompressedTo(0.5);
        assertEquals(1, dictionaries());
        assertTrue(side.stats().segments().size() <= 4, side.stats().segments()::toString);
        IntStream.range(0, 280).forEach(side::delete);
        run.idle(SETTLE);
        assertCompressedTo(0.5);
        assertEquals(1, dictionaries());
    }

    /** New kinds of values get new dictionaries. Small segments that need their own are not merged again and again. */
    private void followValues() {
        side.options = side.options.mergePolicy(MergePolicy.automatic().smallSegments(2));
        side.open();
        for (int round = 0; round < 4; round++) {
            int template = round;
            put(112 * round, 112 * round + 112, key -> template);
            side.seal();
            run.idle(SETTLE);
        }
        assertCompressedTo(0.5);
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
        put(0, 128, key -> 0);
        side.seal();
        run.idle(SETTLE);
        assertEquals(0, side.stats().merges().count());
        ready.set(true);
        run.idle(SETTLE);
        assertCompressedTo(0.5);

        side.options = withoutSetting.compression(Compression.NONE).mergePolicy(MergePolicy.automatic());
        side.reopen();
        run.idle(SETTLE);
        assertEquals(0, dictionaries());
        assertTrue(side.stats().space().liveBytes() > 128 * VALUE_LENGTH);
    }

    /** Values that are deleted or have expired before the first merge do not get into its dictionary. */
    private void sampleLive() {
        side.open();
        put(0, 128, key -> key % 2);
        boolean expire = run.either(dice);
        for (int key = 0; key < 128; key += 2) {
            if (expire) {
                side.put(key, templates[0], WriteOptions.defaults().timeToLive(Duration.ofSeconds(5)));
                side.versions[key] = 0;
            } else {
                side.delete(key);
            }
        }
        run.idle(Duration.ofSeconds(5));
        assertEquals(64, side.store().merge().recordsCopied());
        assertCompressedTo(0.8);
        assertErased(templates[0]);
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
            put(first, first + 6, key -> 0);
            side.checkpoint();
        }
        assertEquals(1, side.store().merge().outputs().size());
        Stats.Space space = side.stats().space();
        assertTrue(space.diskBytes() < 0.6 * 108 * VALUE_LENGTH, space::toString);
        run.idle(Duration.ofSeconds(2));
        assertEquals(1, dictionaries());
    }

    /** Random values get no dictionary. A value above 1 MiB stays as it is, since it would take that much heap. */
    private void leaveUncompressed() {
        side.options = side.options.blobThreshold(2 << 20);
        side.open();
        for (int key = 0; key < 100; key++) {
            random.nextBytes(templates[0]);
            put(key, key + 1, any -> 0);
        }
        long before = side.stats().space().liveBytes();
        side.put(100, new byte[1 << 20], WriteOptions.defaults());
        side.put(101, new byte[(1 << 20) + 1], WriteOptions.defaults());
        side.store().merge();
        run.idle(Duration.ofSeconds(2));
        assertEquals(0, dictionaries());
        assertEquals(before + (1 << 20), side.stats().space().liveBytes(), 500);
    }

    /** Without memory to train a dictionary, a background merge still reclaims garbage. A manual one fails. */
    private void lackMemory() {
        boolean automatic = run.either(dice);
        side.options = side.options.mergePolicy(automatic ? MergePolicy.automatic() : MergePolicy.manual());
        side.open();
        put(0, 56, key -> 0);
        put(0, 56, key -> 1);
        side.process().refusesMemory = () -> !runsOn("stave-seal");
        side.seal();
        if (automatic) {
            run.idle(SETTLE);
            assertEquals(0, side.stats().space().deadBytes());
        } else {
            assertThrows(StoreIOException.class, side.store()::merge);
        }
        assertEquals(0, dictionaries());
        side.process().refusesMemory = () -> false;
    }

    private void assertErased(byte[] template) {
        run.idle(Duration.ofSeconds(2));
        byte[] piece = Arrays.copyOfRange(template, 100, 120);
        Disks.list(side.files, "")
                .forEach(name -> assertEquals(-1, Disks.indexOf(side.files, name, piece), "deleted data in " + name));
    }
}
