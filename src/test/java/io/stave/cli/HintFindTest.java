package io.stave.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code stave hint find} must agree with the store about which record of a key wins. */
class HintFindTest {

    private static final Options SMALL_SEGMENTS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());
    private static final String SECOND_HINT = "0000000000000002.hint";

    @TempDir
    Path store;

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String assertFinds(int code, String status, Path store, String key) {
        CommandResult run = CommandResult.of("hint", "find", "--json", store, key);
        String json = run.out().replaceAll("\\s", "");
        assertEquals(code, run.code(), run::toString);
        assertTrue(json.contains("\"status\":\"" + status + "\""), run::toString);
        return json;
    }

    private static void assertWinner(long version, String json) {
        assertTrue(json.matches(".*\"winner\":\\{[^}]*\"version\":" + version + ",.*"), json);
    }

    @Tag("long")
    @Test
    void hintFindAgreesWithStoreAfterOverwritesDeletesAndMerges() {
        Random random = new Random(1);
        try (Stave open = Stave.open(store, SMALL_SEGMENTS)) {
            for (int round = 0; round < 3; round++) {
                for (int i = 0; i < 80; i++) {
                    byte[] key = bytes("key" + random.nextInt(20));
                    if (random.nextInt(4) == 0) {
                        open.delete(key);
                    } else {
                        open.put(key, new byte[200]);
                    }
                }
                if (round == 1) {
                    open.merge();
                }
                open.sync();
                for (int i = 0; i < 20; i++) {
                    Entry entry = open.getEntry(bytes("key" + i));
                    if (entry == null) {
                        assertEquals(
                                1,
                                CommandResult.of("hint", "find", store, "key" + i)
                                        .code());
                    } else {
                        assertWinner(entry.version(), assertFinds(0, "live", store, "key" + i));
                    }
                }
            }
        }
    }

    @Test
    void tombstoneInActiveSegmentOverridesPutInHint() throws IOException {
        try (Stave open = Stave.open(GoldenStore.copy(store))) {
            open.delete(bytes("apple"));
            open.sync();
            String json = assertFinds(1, "deleted", store, "apple");
            assertTrue(json.contains("\"state\":\"active\",\"filter\":\"none\",\"source\":\"segment\""), json);
        }
    }

    @Test
    void expiredRecordStillHidesOlderVersions() throws IOException {
        Clock yesterday = Clock.offset(Clock.systemUTC(), Duration.ofDays(-1));
        try (Stave open = Stave.open(GoldenStore.copy(store), SMALL_SEGMENTS.clock(yesterday))) {
            open.put(bytes("apple"), bytes("brown"), WriteOptions.defaults().timeToLive(Duration.ofHours(1)));
        }
        assertFinds(1, "expired", store, "apple");
    }

    @Test
    void hintFindReadsOnlyBloomFiltersAndOneCandidateBlock() throws IOException {
        long version = 0;
        try (Stave open = Stave.open(store, Options.defaults().durability(Durability.OS))) {
            for (int i = 0; i < 2000; i++) {
                version = open.put(bytes("key" + (1000 + i)), new byte[1]);
            }
        }
        // Damage in the first block and the first record goes unnoticed unless they are read.
        flip(store.resolve("0000000000000001.hint"), 100);
        flip(store.resolve("0000000000000001.seg"), 100);
        assertWinner(version, assertFinds(0, "live", store, "key2999"));
        assertFinds(1, "absent", store, "other");
    }

    @Test
    void hintFindFindsKeysLongerThanTheIndexPrefix() {
        String prefix = "p".repeat(1000);
        try (Stave open = Stave.open(store)) {
            for (int i = 10; i < 40; i++) {
                open.put(bytes(prefix + i), new byte[1]);
            }
        }
        for (int i : List.of(10, 24, 39)) {
            assertWinner(i - 9, assertFinds(0, "live", store, prefix + i));
        }
    }

    @Test
    void hintFindReadsHintsWithoutAnIndex() {
        assertWinner(4, assertFinds(0, "live", GoldenStore.WITH_HINTS_OF_VERSION_1, "apple"));
        assertWinner(5, assertFinds(1, "deleted", GoldenStore.WITH_HINTS_OF_VERSION_1, "pear"));
    }

    @Test
    void hintFindReturnsNewestRecordDespiteDamagedOrMissingHint() throws IOException {
        Path hint = GoldenStore.copy(store).resolve(SECOND_HINT);
        byte[] intact = Files.readAllBytes(hint);
        for (var damage : DamagedHints.all().entrySet()) {
            Files.write(hint, damage.getValue().apply(intact));
            // A wrong entry count is only noticed by reading every block.
            int code = damage.getKey().equals("one-entry-too-many") ? 0 : 3;
            assertWinner(4, assertFinds(code, "live", store, "apple"));
        }
        Files.delete(hint);
        assertWinner(5, assertFinds(1, "deleted", store, "pear"));
    }

    @Test
    void hintFindReportsUnknownIfASegmentIsDamaged() throws IOException {
        flip(GoldenStore.copy(store).resolve("0000000000000002.seg"), 110);
        assertFinds(3, "unknown", store, "apple");
        Files.delete(store.resolve(SECOND_HINT));
        assertFinds(3, "unknown", store, "pear");
        assertFalse(CommandResult.of("hint", "find", store, "pear").out().contains("wins"));
    }

    private static void flip(Path file, int offset) throws IOException {
        byte[] content = Files.readAllBytes(file);
        content[offset] ^= 1;
        Files.write(file, content);
    }
}
