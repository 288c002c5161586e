package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.segment.SegmentHeader;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code --compression}, and the other commands on a compressed store. */
class CompressionCommandsTest {

    /** The random part compresses only with a dictionary. */
    private static final String TEXT = "to be or not to be to be " + new BigInteger(1600, new Random(1)).toString(36);

    private static final List<String> ENTRIES = IntStream.range(100, 400)
            .mapToObj(i -> "{\"key\":\"k" + i + "\",\"value\":\"" + TEXT + i + "\"}")
            .toList();

    @TempDir
    Path directory;

    private Path store;

    private static String run(Object... arguments) {
        CommandResult result = CommandResult.of(arguments);
        assertEquals(0, result.code(), result::toString);
        return result.out();
    }

    private static String runDamaged(Object... arguments) {
        CommandResult result = CommandResult.of(arguments);
        assertEquals(3, result.code(), result::toString);
        return result.out();
    }

    private static void assertContains(String output, String... parts) {
        Arrays.stream(parts).forEach(part -> assertTrue(output.contains(part), () -> part + " in " + output));
    }

    private Path segment() throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            return files.filter(file -> file.toString().endsWith(".seg"))
                    .findFirst()
                    .orElseThrow();
        }
    }

    private Path standaloneSegment() throws IOException {
        return Files.copy(segment(), directory.resolve(segment().getFileName()));
    }

    /** Flips a bit at each offset of the segment. Negative offsets count from its end. */
    private void damage(int... offsets) throws IOException {
        byte[] content = Files.readAllBytes(segment());
        Arrays.stream(offsets).forEach(offset -> content[Math.floorMod(offset, content.length)] ^= 1);
        Files.write(segment(), content);
    }

    @BeforeEach
    void importCompressed() throws IOException {
        store = directory.resolve("store");
        run("import", "--create", "--compression=zstd", store, Files.write(directory.resolve("input"), ENTRIES));
    }

    @Test
    void commandsShowDecompressedValues() throws IOException {
        assertTrue(run("get", store, "k123").startsWith(TEXT + 123));
        assertEquals(
                300,
                run("export", store).lines().filter(line -> line.contains(TEXT)).count());
        run("verify", store);
        for (Path file : List.of(segment(), standaloneSegment())) {
            assertTrue(run("segment", "dump", "--values", "--utf8", file).contains("= to be or not to be to be"));
        }
    }

    @Test
    void segmentShowReportsTheDictionaryAndTheSameRatioAsInfo() throws IOException {
        String ratio = run("info", store).replaceFirst("(?s).*(ratio 0[^,]*),.*", "$1");
        for (Path file : List.of(segment(), standaloneSegment())) {
            assertContains(run("segment", "show", file), ratio + "; dictionary of ", "stored twice");
            assertContains(run("segment", "show", "--json", file), "\"dictionaryBytes\"", "\"ratio\"");
        }
        run("merge", "--compression=none", store);
        assertFalse(run("segment", "show", segment()).contains("zstd"));
    }

    @ParameterizedTest
    @CsvSource({SegmentHeader.LENGTH + ", first, second", "-1, second, first"})
    void damagedDictionaryCopyIsNamedAndRestored(int offset, String damaged, String intact) throws IOException {
        damage(offset);
        String finding =
                "the " + damaged + " copy of the compression dictionary is damaged, and the " + intact + " is intact";
        String verify = runDamaged("verify", store);
        assertContains(verify, finding, "loses no value", "stave repair " + store);
        assertFalse(verify.contains("is wrong"), verify);
        assertContains(runDamaged("segment", "show", segment()), finding, "300 are readable");
        assertContains(runDamaged("segment", "verify", standaloneSegment()), finding, "copy the file again");

        String repair = run("repair", store);
        assertContains(repair, finding, "the repair restores it", "with 300 keys");
        assertFalse(repair.replace("lost in total 0 keys", "").contains("lost"), repair);
        run("verify", store);
    }

    @Test
    void damagedRecordAfterADamagedCopyIsReportedToo() throws IOException {
        damage(SegmentHeader.LENGTH, (int) Files.size(segment()) / 2);
        assertContains(runDamaged("verify", store), "the first copy", "reading a damaged key fails");
        assertContains(run("repair", store), "the first copy", "lost key", "with 299 keys");
    }

    @Test
    void truncationIsReportedWithTheCopyThatItRemoved() throws IOException {
        byte[] content = Files.readAllBytes(segment());
        Files.write(segment(), Arrays.copyOf(content, content.length / 2));
        assertContains(runDamaged("verify", store), "the second copy", content.length / 2 + " bytes");
        assertContains(runDamaged("segment", "verify", standaloneSegment()), "the second copy");
        assertContains(run("repair", store), "the second copy", "lost key");
        run("verify", store);
    }

    @Test
    void lostDictionaryIsReportedWithTheValuesThatNeedIt() throws IOException {
        run("put", store, "tiny", "1");
        run("merge", store);
        damage(SegmentHeader.LENGTH, -1);
        String finding = "both copies of the compression dictionary are damaged";
        assertContains(
                runDamaged("verify", store), finding, "every compressed value of this segment is lost", "backup");
        assertContains(runDamaged("segment", "show", segment()), finding, "the dictionary is lost");
        assertContains(run("repair", store), finding, "k100", "and 250 more", "with 1 key;");
    }

    @Test
    void storeStaysCompressedUntilAMergeTurnsItOff() {
        run("put", store, "k100", "new");
        run("merge", store);
        String info = run("info", store);
        assertTrue(info.contains("ratio 0.") && info.contains("in 1 of 1 segment"), info);
        assertTrue(run("info", "--json", store).contains("\"uncompressedBytes\""));

        assertTrue(run("merge", "--compression=none", store).contains("grew by"));
        assertFalse(run("info", "--json", store).contains("\"uncompressedBytes\""));
        assertTrue(run("get", store, "k123").startsWith(TEXT + 123));
    }

    @Test
    void unknownCodecIsAUsageError() {
        CommandResult result = CommandResult.of("merge", "--compression=lz4", store);
        assertEquals(2, result.code());
        assertTrue(result.err().contains("zstd or none"), result::err);
    }
}
