package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.Stave;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the inspection of a hint or segment file outside any store. */
class StandaloneFileTest {

    private static final Path HINT = GoldenStore.GOLDEN.resolve("0000000000000002.hint");
    private static final Path SEGMENT = GoldenStore.GOLDEN.resolve("0000000000000002.seg");
    private static final List<String> COMMANDS = List.of("show", "dump", "verify");

    /** These hints only mismatch their segment, which is not available here. */
    private static final Set<String> DETECTABLE_ONLY_IN_STORE =
            Set.of("segment-of-another-length", "segment-with-another-digest");

    @TempDir
    Path directory;

    private Path copy(String name, byte[] bytes) throws IOException {
        return Files.write(directory.resolve(name), bytes);
    }

    private static void assertPrints(int code, String output, CommandResult run) {
        assertEquals(code, run.code(), run::toString);
        assertTrue((run.out() + run.err()).contains(output), run::toString);
        assertFalse(run.err().contains("\tat "), run::toString);
    }

    @Test
    void intactHintAndSegmentFilesAreShownRegardlessOfName() throws IOException {
        for (String name : List.of("copied", "0000000000000002.hint")) {
            Path hint = copy(name, Files.readAllBytes(HINT));
            assertPrints(0, "checksums are valid", CommandResult.of("hint", "show", hint));
            assertPrints(0, "segment 2", CommandResult.of("hint", "show", hint));
            assertPrints(0, "unknown: the file is not in a store", CommandResult.of("hint", "show", hint));
            assertPrints(0, "\"state\":\"unknown\"", compact(CommandResult.of("hint", "show", "--json", hint)));
            assertPrints(0, "tombstone  pear", CommandResult.of("hint", "dump", hint));
            assertPrints(0, "hint checksums valid", CommandResult.of("hint", "verify", hint));
        }
        for (String name : List.of("copied", "0000000000000002.seg")) {
            Path segment = copy(name, Files.readAllBytes(SEGMENT));
            assertPrints(0, "follows segment 1 ", CommandResult.of("segment", "show", segment));
            assertPrints(0, "tombstone  pear", CommandResult.of("segment", "dump", segment));
            assertPrints(0, " valid", CommandResult.of("segment", "verify", segment));
        }
    }

    private static CommandResult compact(CommandResult run) {
        return new CommandResult(run.code(), run.out().replaceAll("\\s", ""), run.err());
    }

    @Test
    void corruptHintsAreDetected() throws IOException {
        byte[] whole = Files.readAllBytes(HINT);
        for (var damage : DamagedHints.all().entrySet()) {
            Path hint = copy(damage.getKey(), damage.getValue().apply(whole));
            int code = DETECTABLE_ONLY_IN_STORE.contains(damage.getKey()) ? 0 : 3;
            String problem = damage.getKey().equals("newer-version") ? "unsupported format version" : "damaged";
            assertPrints(code, code == 0 ? "checksums are valid" : problem, CommandResult.of("hint", "show", hint));
            assertPrints(
                    code, code == 0 ? "hint checksums valid" : "expected", CommandResult.of("hint", "verify", hint));
        }
    }

    @Test
    void unrecognizedFilesAreReported() throws IOException {
        byte[] random = new byte[5000];
        new Random(1).nextBytes(random);
        byte[] segment = Files.readAllBytes(SEGMENT);
        List<Path> files = List.of(
                copy("empty", new byte[0]),
                copy(
                        "text",
                        "This is no hint, and no segment either.\n".repeat(9).getBytes(StandardCharsets.UTF_8)),
                copy("random", random),
                copy("short", Arrays.copyOf(segment, 50)));
        for (Path file : files) {
            for (String command : COMMANDS) {
                assertPrints(3, "expected", CommandResult.of("hint", command, file));
                assertPrints(3, "expected", CommandResult.of("segment", command, file));
            }
        }
        Path cut = copy("cut", Arrays.copyOf(segment, segment.length - 30));
        COMMANDS.forEach(command -> assertPrints(3, "expected", CommandResult.of("segment", command, cut)));
        assertPrints(3, "this is a segment", CommandResult.of("hint", "show", copy("whole", segment)));
    }

    @Test
    void commandsThatNeedAStoreRejectStandaloneFile() throws IOException {
        Path hint = copy("copied.hint", Files.readAllBytes(HINT));
        for (String command : List.of("diff", "rebuild")) {
            assertPrints(2, "is not in a store", CommandResult.of("hint", command, hint));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"missing", "damaged", "stale", "unsealed", "foreign", "unreadable"})
    void intactFilesAreReadInAnyStateOfTheManifest(String state) throws IOException {
        Path store = directory.resolve("store");
        Path manifest = store.resolve("MANIFEST");
        byte[] stale;
        byte[] unsealed;
        try (Stave open = Stave.open(store)) {
            stale = Files.readAllBytes(manifest);
            open.typed(Codec.STRING, Codec.STRING).put("planet", "world");
            unsealed = Files.readAllBytes(manifest);
        }
        Files.delete(manifest);
        switch (state) {
            case "damaged" -> Files.write(manifest, Arrays.copyOf(stale, 43));
            case "stale" -> Files.write(manifest, stale);
            case "unsealed" -> Files.write(manifest, unsealed);
            case "foreign" -> Files.copy(GoldenStore.GOLDEN.resolve("MANIFEST"), manifest);
            case "unreadable" -> Files.createDirectory(manifest); // permissions do not stop root
            default -> {}
        }

        for (String kind : List.of("hint", "segment")) {
            Path file = store.resolve("0000000000000001" + (kind.equals("hint") ? ".hint" : ".seg"));
            assertPrints(0, "planet", CommandResult.of(kind, "dump", file));
            assertPrints(0, "planet", CommandResult.of(kind, "dump", store, 1));
            assertPrints(0, "1 put", CommandResult.of(kind, "show", file));
            assertPrints(0, "1 put", CommandResult.of(kind, "show", store, 1));
        }
        assertPrints(0, "1 put", CommandResult.of("hint", "show", store));
        assertTrue(CommandResult.of("hint", "dump", store, 1).err().contains("the MANIFEST"));
    }

    @Test
    void hintOfAMissingSegmentIsReportedAsDamage() throws IOException {
        CommandResult.of("put", "--create", directory, "planet", "world");
        Files.delete(directory.resolve("0000000000000001.seg"));

        assertPrints(3, "its segment is missing", CommandResult.of("hint", "show", directory, 1));
        assertPrints(3, "its segment is missing", CommandResult.of("hint", "show", directory));
    }
}
