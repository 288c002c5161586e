package io.stave.engine.damage;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.TestDepth;
import io.stave.engine.damage.DamageChecker.Verdict;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.io.FileHeader;
import io.stave.engine.keydir.SavedTable;
import io.stave.engine.support.Silence;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests that a store never returns wrong data and reports what it cannot read, whatever is done to its files (I4).
 *
 * <p>System properties: {@code stave.damage.cases}, the number of random cases; {@code stave.damage.seed}, their seed;
 * {@code stave.damage.case}, a single case to run.
 */
@Tag("proof")
class DamageTest {

    private static final long CASES = Long.getLong("stave.damage.cases", TestDepth.of(300, 10_000, 1_000_000));
    /** Odd, so that every bit position of a byte is hit. */
    private static final int BIT_STEP = TestDepth.of(31, 1, 1);

    private static final int LENGTH_STEP = TestDepth.of(5, 1, 1);

    private static final long SEED = Long.getLong("stave.damage.seed", 1);
    private static final long ONLY = Long.getLong("stave.damage.case", -1);

    /** Cases per reported tally. */
    private static final long ROUND = 100_000;

    private static final List<StoreImages> LARGE = List.of(
            StoreImages.LARGE_CLOSED,
            StoreImages.LARGE_MERGED,
            StoreImages.LARGE_CRASHED,
            StoreImages.SMALL_CLOSED,
            StoreImages.SMALL_CRASHED,
            StoreImages.SMALL_BLOBS,
            StoreImages.SMALL_COMPRESSED,
            StoreImages.LARGE_BLOBS,
            StoreImages.STALE_TABLES);

    /**
     * One case in this many damages {@link StoreImages#LONG_SEGMENTS}, which takes as long as dozens of others. Not a
     * factor of the other sampling intervals.
     */
    private static final int LONG_SHARE = 49;

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    /** Covers hints, the MANIFEST, segments, blobs, upload journals and non-essential files. */
    @Tag("long")
    @ParameterizedTest
    @EnumSource(names = {"SMALL_CLOSED", "SMALL_CRASHED", "SMALL_BLOBS", "SMALL_COMPRESSED"})
    void noBitFlipOrTruncationYieldsWrongData(StoreImages small) {
        StoreImage image = small.get();
        List<DamagedStore> all = new ArrayList<>();
        for (String file : image.files().keySet()) {
            for (long bit = 0; bit < image.lengthWithoutZeroFill(file) * 8L; bit += BIT_STEP) {
                all.add(new DamagedStore(image).flip(file, bit));
            }
            for (int length = 0; length < image.lengthWithoutZeroFill(file); length += LENGTH_STEP) {
                all.add(new DamagedStore(image).length(file, length));
            }
        }
        DamageCampaign campaign =
                run(new DamageCampaign(small.name(), 0, all.size(), number -> all.get((int) number)), 10, 20);
        assertTrue(campaign.count(Verdict.REFUSED) > 0 && campaign.count(Verdict.AS_BEFORE) > 0, campaign::toString);
        Verdict partly = small == StoreImages.SMALL_CRASHED ? Verdict.CUT : Verdict.KEYS_DAMAGED;
        assertTrue(campaign.count(partly) > 0, campaign::toString);
    }

    /** Tables are mostly empty slots, so a sample of their bits suffices. */
    @Test
    void damagedTableOfTheKeydirImageLosesNothing() {
        StoreImage image = StoreImages.SMALL_TABLES.get();
        List<DamagedStore> all = new ArrayList<>();
        assertEquals(2, image.files(".table").size());
        for (String table : image.files(".table")) {
            byte[] bytes = image.file(table);
            for (int at = 0; at < bytes.length; at++) {
                if (bytes[at] != 0 || at % 256 == 0) {
                    all.add(new DamagedStore(image).flip(table, at * 8L + at % 8));
                }
                if (at % 256 == 0) {
                    all.add(new DamagedStore(image).length(table, at));
                }
            }
        }
        DamageCampaign campaign =
                run(new DamageCampaign("tables", 0, all.size(), number -> all.get((int) number)), 10, 20);
        assertEquals(all.size(), campaign.count(Verdict.AS_BEFORE), campaign::toString);
    }

    /** Covers every combination of damage to two segments, their hints and the tables of their keys. */
    @Tag("long")
    @Test
    void damageThatACompleteKeydirImageHidesFromTheOpenYieldsNoWrongData() {
        StoreImage image = StoreImages.ALL_TABLES.get();
        List<String> files = new ArrayList<>(image.files(".seg"));
        files.addAll(image.files(".hint"));
        image.files(".table").stream()
                .filter(table -> image.file(table).length > SavedTable.BLOCK_LENGTH)
                .forEach(files::add);
        assertEquals(6, files.size(), files::toString);
        run(new DamageCampaign("all tables", 0, 1 << files.size(), chosen -> flipChosen(image, files, chosen)), 1, 1);
    }

    private static DamagedStore flipChosen(StoreImage image, List<String> files, long chosen) {
        DamagedStore store = new DamagedStore(image);
        for (int i = 0; i < files.size(); i++) {
            if ((chosen >> i & 1) != 0) {
                String file = files.get(i);
                int afterHeader = TableFile.isName(file) ? SavedTable.BLOCK_LENGTH : FileHeader.LENGTH;
                store.flip(file, (afterHeader + 20) * 8L);
            }
        }
        return store;
    }

    @Test
    void randomCorruptionNeverYieldsWrongData() {
        long first = ONLY < 0 ? 0 : ONLY;
        long count = ONLY < 0 ? CASES : 1;
        String what = "-Dstave.damage.seed=" + SEED;
        if (ONLY >= 0) {
            System.out.println("Damage, " + what + ", case " + ONLY + ": " + randomDamage(ONLY));
        }
        for (long from = first; from < first + count; from += ROUND) {
            DamageCampaign campaign =
                    new DamageCampaign(what, from, Math.min(first + count, from + ROUND), DamageTest::randomDamage);
            run(campaign, ONLY < 0 ? 8 : 1, ONLY < 0 ? 16 : 1);
        }
    }

    /** Guards the properties that other tests expect of {@link StoreImages#LONG_SEGMENTS}. */
    @Test
    void longSegmentsFixtureHasEnoughKeysAndLargeValues() {
        StoreImage image = StoreImages.LONG_SEGMENTS.get();
        Map<String, byte[]> files = image.files();
        assertTrue(image.contents().size() > 4000, () -> image.contents().size() + " keys");
        assertTrue(lengths(files, ".seg").filter(length -> length > 200_000).count() > 3, () -> "" + files.keySet());
        assertTrue(lengths(files, ".hint").anyMatch(length -> length > 150_000), "no hint of three blocks");
        assertTrue(
                image.log().extents().stream()
                                .map(extent -> extent.file())
                                .distinct()
                                .count()
                        > 1,
                "unsealed");
        List<Integer> values = image.contents().values().stream()
                .map(held -> held.value().length)
                .toList();
        assertTrue(values.stream().anyMatch(length -> length > 256 << 10), "no value of more than 256 KiB");
    }

    private static IntStream lengths(Map<String, byte[]> files, String suffix) {
        return files.entrySet().stream()
                .filter(file -> file.getKey().endsWith(suffix))
                .mapToInt(file -> file.getValue().length);
    }

    private static DamagedStore randomDamage(long number) {
        boolean longSegments = number % LONG_SHARE == 0;
        StoreImages images = longSegments ? StoreImages.LONG_SEGMENTS : LARGE.get((int) (number % LARGE.size()));
        StoreImage image = images.get();
        return DamageKind.randomDamage(image, SEED * 1_000_003 * 1_000_003 + number);
    }

    private static DamageCampaign run(DamageCampaign campaign, int readEvery, int keepUsingEvery) {
        long started = System.nanoTime();
        campaign.run(readEvery, keepUsingEvery);
        System.out.println(
                String.format(Locale.ROOT, "Damage, %.1f s, %s", (System.nanoTime() - started) / 1e9, campaign));
        return campaign;
    }
}
