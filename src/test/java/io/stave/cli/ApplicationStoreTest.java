package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.TypedStave;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands on a store as an application writes it, with key spaces. */
class ApplicationStoreTest {

    private static final String ADA = "0x757365727300616461";
    private static final int ORDERS = 1000;

    @TempDir
    Path directory;

    private Path store;

    @BeforeEach
    void fill() {
        store = directory.resolve("store");
        try (Stave open = Stave.open(store, Options.defaults().durability(Durability.OS))) {
            TypedStave<String, String> users = open.space("users").typed(Codec.STRING, Codec.STRING);
            users.put("ada", "Byron");
            users.put("ada", "Lovelace");
            users.put("bob", "Kahn");
            users.put("cy", "Young");
            open.space("users2").typed(Codec.STRING, Codec.STRING).put("ada", "another");
            open.put(new byte[] {1, 0, 'x'}, new byte[1]);
            for (int i = 0; i < ORDERS; i++) {
                open.space("orders").typed(Codec.STRING, Codec.STRING).put("o" + i, "leave it at the door. ".repeat(9));
            }
        }
    }

    private static String run(int code, Object... arguments) {
        CommandResult result = CommandResult.of(arguments);
        assertEquals(code, result.code(), result::toString);
        return result.out();
    }

    private static List<String> find(String regex, String text) {
        return Pattern.compile(regex)
                .matcher(text)
                .results()
                .map(match -> match.group())
                .toList();
    }

    private static void assertHas(String regex, String text) {
        assertFalse(find(regex, text).isEmpty(), text);
    }

    private void damageValues(String... values) throws IOException {
        Path segment = store.resolve("0000000000000001.seg");
        for (String value : values) {
            Files.writeString(
                    segment,
                    Files.readString(segment, StandardCharsets.ISO_8859_1).replace(value, "?".repeat(value.length())),
                    StandardCharsets.ISO_8859_1);
        }
    }

    private String report(int code) throws IOException {
        Path page = directory.resolve("report.html");
        run(code, "report", "--html=" + page, store);
        return Files.readString(page).replaceAll("(?s)<script.*", "").replaceAll("(<[^>]*>)+", " ");
    }

    @Test
    void tablesShowKeySpacesWhileScriptsGetWholeKeys() {
        for (String kind : List.of("hint", "segment")) {
            assertHas("(?s)\\[users] ada.* 0x010078", run(0, kind, "dump", store, 1));
            assertHas(ADA, run(0, kind, "dump", "--json", store, 1));
            assertHas(ADA.substring(2), run(0, kind, "dump", "--hex", store, 1));
        }
        assertHas(ADA + "\tLovelace", run(0, "scan", store));
        assertHas("(?s)orders +1,000 .*users +3 .*\\[orders] o", run(0, "info", store));
    }

    @Test
    void spaceOptionMakesKeysRelative() {
        assertEquals("Lovelace", run(0, "get", "--space=users", store, "ada"));
        assertHas("\\[users] ada\\s+ok live", run(0, "hint", "find", "--space=users", store, "ada"));
        run(0, "put", "--space=users", store, "dee", "new");
        run(0, "delete", "--space=users", store, "bob");
        run(0, "delete", "--space=users", "--prefix=a", store);
        run(2, "delete", "--space=users", "--prefix=", store);
        run(2, "delete", "--space=", store, "ada");

        assertEquals("cy\tYoung\ndee\tnew\n", run(0, "scan", "--space=users", store));
        assertEquals("dee\tnew\n", run(0, "scan", "--space=users", "--from=d", store));
        assertEquals("cy\tYoung\n", run(0, "scan", "--space=users", "--to=d", store));
        assertEquals("ada\tanother\n", run(0, "scan", "--space=users2", store));
    }

    @Test
    void hintDumpTakesAPrefixARangeAndALimit() {
        assertEquals(List.of("[users2] ada"), find("\\[.*", run(0, "hint", "dump", "--prefix=users2", store, 1)));
        assertEquals(
                List.of("[users] bob"),
                find("\\[.*", run(0, "hint", "dump", "--space=users", "--from=bob", "--to=cy", store, 1)));
        assertEquals(
                List.of("[orders] o0"), find("\\[.*", run(0, "hint", "dump", "--prefix=o", "--limit=1", store, 1)));
        assertEquals("", run(2, "hint", "dump", "--prefix=a", "--to=b", store, 1));
        assertEquals("", run(2, "hint", "dump", "--from=b", "--to=a", store, 1));
        assertEquals("", run(2, "hint", "dump", "--limit=-1", store, 1));
    }

    @Test
    void everyKeyOfADamagedHintIsEitherDumpedOrNamedAsAffected() throws IOException {
        Path hint = store.resolve("0000000000000001.hint");
        byte[] bytes = Files.readAllBytes(hint);
        Arrays.fill(bytes, 64, 100, (byte) 0); // includes the first block's length
        bytes[14_000] ^= 1;
        Files.write(hint, bytes);

        String dumped = run(3, "hint", "dump", "--json", store, 1);
        List<String> keys = find("0x\\w+", dumped + run(3, "hint", "verify", "--json", store));

        assertHas(ADA, dumped);
        assertEquals(ORDERS + 5, keys.size());
        assertEquals(keys.size(), Set.copyOf(keys).size());
        assertEquals(
                2,
                find(
                                "at offset",
                                CommandResult.of("hint", "dump", "--limit=1", store, 1)
                                        .err())
                        .size());
    }

    @Test
    void hintVerifyNamesTheKeysOfDamagedRecordsButNotOfSupersededOnes() throws IOException {
        damageValues("Byron", "Kahn", "another");
        assertEquals(List.of("[users] bob", "[users2] ada"), find("\\[.*", run(3, "hint", "verify", store)));
    }

    @Test
    void hintVerifyNamesTheKeysOfAMissingSegment() throws IOException {
        Files.delete(store.resolve("0000000000000001.seg"));
        assertHas("1,005 keys .*\\s+\\[users] ada", run(3, "hint", "verify", store));
        assertHas("1,005 keys .*\\s+\\[users] ada", run(3, "hint", "verify", store, 1));
    }

    @Test
    void randomKeysAreNotListedAsKeySpaces() {
        try (Stave open = Stave.open(store, Options.defaults().durability(Durability.OS))) {
            Random random = new Random(1);
            byte[] key = new byte[16];
            for (int i = 0; i < 2000; i++) {
                random.nextBytes(key);
                open.put(key, new byte[1]);
            }
        }
        assertHas("key space .*\\s+orders .*\\s+users .*\\s+largest entries", run(0, "info", store));
    }

    @Test
    void keyCopiedFromATablePointsToTheSpaceOption() {
        for (String command : List.of("get", "delete")) {
            assertHas(
                    "--space='users'",
                    CommandResult.of(command, store, "[users] ada").err());
            assertHas(
                    "not found: \\[user] ada\n",
                    CommandResult.of(command, "--space=user", store, "ada").err());
        }
    }

    @Test
    void manifestIsPrintedWithoutReadingSegments() throws IOException {
        Files.delete(store.resolve("0000000000000001.seg"));
        assertHas("1.seg +sealed .* 1 to 1,006", run(0, "manifest", store));
        assertHas("\"maxVersion\" : 1006", run(0, "manifest", "--json", store.resolve("MANIFEST")));
        Files.write(store.resolve("MANIFEST"), new byte[9]);
        run(3, "manifest", store);
    }

    @Test
    void reportShowsCompressionKeySpacesAndTotalsThatAgree() throws IOException {
        run(0, "merge", "--compression=zstd", store);
        String page = report(0);

        assertHas("Largest entries after compression", page);
        assertHas("zstd, ratio 0\\.", page);
        assertHas("(?s)orders 1,000 .*key key size value size segment \\[orders] o", page);
        assertHas("segment live garbage expired tombstones bytes", page);
        try (ReadOnlyStave open = Stave.openReadOnly(store)) {
            double metric = open.stats().space().amplification();
            assertHas(String.format(Locale.ROOT, " %.2f× space amplification", metric), page);
        }
    }

    @Test
    void damagedSegmentIsMarkedInItsRow() throws IOException {
        damageValues("Kahn");
        assertHas("% damaged", report(3));
        assertHas("% +damaged", run(3, "info", store));
    }

    @Test
    void noSpaceIsPromisedFromADamagedSegment() throws IOException {
        damageValues("Kahn");
        run(0, "delete", "--space=orders", "--prefix=o1", store); // these tombstones must outlive segment 1
        long promised = Long.parseLong(find("(?<=\"reclaimableBytes\" : )\\d+", run(3, "info", "--json", store))
                .get(0));

        assertTrue(promised < 100, () -> promised + " bytes");
        assertHas("skips 1 damaged segment", run(3, "info", store));
        assertHas("skips 1 damaged segment", report(3));
    }

    @Test
    void scanLeadsToVerifyWhichNamesTheDamagedKeys() throws IOException {
        damageValues("Byron", "Kahn", "another");
        try (ReadOnlyStave open = Stave.openReadOnly(store);
                var entries = open.range(null, null).entries()) {
            assertHas(
                    "'stave verify' names it",
                    assertThrows(CorruptionException.class, () -> entries.forEach(entry -> {}))
                            .getMessage());
        }
        assertHas("'stave verify' names", CommandResult.of("scan", store).err());
        assertEquals(List.of("[users] bob", "[users2] ada"), find("\\[.*", run(3, "verify", store)));
    }

    @Test
    void exceptionOffersTheDamagedKeyButKeepsItOutOfTheMessage() throws IOException {
        damageValues("Kahn");
        byte[] key = "users\0bob".getBytes(StandardCharsets.UTF_8);
        try (Stave open = Stave.open(store);
                var snapshot = open.snapshot()) {
            for (Executable read : List.<Executable>of(
                    () -> open.get(key),
                    () -> snapshot.get(key),
                    () -> open.range(key, null).first(),
                    () -> snapshot.range(key, null).first())) {
                CorruptionException damage = assertThrows(CorruptionException.class, read);
                assertArrayEquals(key, damage.key());
                assertFalse(damage.getMessage().contains("bob"));
            }
        }
    }

    @Test
    void getAndScanReportDamageOnce() throws IOException {
        damageValues("Kahn");
        Logger log = Logger.getLogger("io.stave");
        Level level = log.getLevel();
        List<String> logged = new CopyOnWriteArrayList<>();
        log.setLevel(Level.SEVERE);
        log.setFilter(line -> logged.add(line.getMessage()));
        try {
            assertHas(
                    "^.* is corrupt .*\n$",
                    CommandResult.of("get", "--space=users", store, "bob").err());
            assertHas(
                    "^.*skipped the key bob\n$",
                    CommandResult.of("scan", "--space=users", store).err());
        } finally {
            log.setFilter(null);
            log.setLevel(level);
        }
        assertFalse(logged.toString().contains(store.toString()), logged::toString);
    }

    @Test
    void verifyReadsTheKeyFromTheDamagedRecordIfThereIsNoHint() throws IOException {
        Files.delete(store.resolve("0000000000000001.hint"));
        damageValues("Kahn");
        assertHas("\\[users] bob\\s+read from the record", run(3, "verify", store));

        Path segment = store.resolve("0000000000000001.seg");
        byte[] bytes = Files.readAllBytes(segment);
        bytes[new String(bytes, StandardCharsets.ISO_8859_1).indexOf("users\0bob") - 4]++; // the key's length
        Files.write(segment, bytes);
        assertEquals(List.of(), find("\\[.*", run(3, "verify", store)));
    }

    @Test
    void verifyNamesADamagedKeyOfTheActiveSegment() throws IOException {
        try (Stave open = Stave.open(store)) {
            open.space("users").typed(Codec.STRING, Codec.STRING).put("dee", "Hock");
            open.space("users").typed(Codec.STRING, Codec.STRING).put("eve", "Online");
            open.space("users").typed(Codec.STRING, Codec.STRING).put("fay", "Wray");
            try (RandomAccessFile file =
                    new RandomAccessFile(store.resolve("0000000000000002.seg").toFile(), "rw")) {
                byte[] start = new byte[512];
                file.readFully(start);
                file.seek(new String(start, StandardCharsets.ISO_8859_1).indexOf("Hock"));
                file.write('?');
                assertEquals(List.of("[users] dee"), find("\\[.*", run(3, "verify", store)));
            }
        }
    }
}
