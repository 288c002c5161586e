package io.stave.engine.damage;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.StoreLockedException;
import io.stave.engine.damage.DamageChecker.Verdict;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests corruption that needs a real file system: directories and symlinks in place of files, and files modified or
 * truncated while mapped.
 */
@Tag("long")
class RealDamageTest {

    private static final String FIRST = SegmentNames.segment(1);
    private static final String HINT = FIRST.replace(".seg", ".hint");
    private static final long CASES = 30;

    @TempDir
    private Path temporary;

    private final StoreImage image = StoreImages.SMALL_CLOSED.get();

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    private Path store() throws IOException {
        Path path = temporary.resolve("store");
        new DamagedStore(image).saveTo(path);
        return path;
    }

    private void assertWhole(Path path) {
        try (Stave store = Stave.open(path, StoreImageBuilder.OPTIONS)) {
            assertEquals(image.contents(), ObservedState.of(store, image.keys()).held());
        }
    }

    /** Runs a sample of the cases from the simulated directory. */
    @Test
    void randomCorruptionNeverYieldsWrongData() throws IOException {
        EnumSet<Verdict> seen = EnumSet.noneOf(Verdict.class);
        for (long number = 0; number < CASES; number++) {
            DamagedStore damaged = DamageKind.randomDamage(StoreImages.values()[(int) (number % 6)].get(), number);
            if (damaged.unreadable().isEmpty()) { // root can read any file
                Path path = temporary.resolve("case " + number);
                damaged.saveTo(path);
                try {
                    seen.add(new DamageChecker(damaged).real(path));
                } catch (AssertionError e) {
                    throw new AssertionError("case " + number + ", " + damaged, e);
                }
            }
        }
        assertTrue(seen.containsAll(EnumSet.of(Verdict.REFUSED, Verdict.AS_BEFORE)), seen::toString);
    }

    private static void becomeDirectory(Path file) throws IOException {
        Files.deleteIfExists(file);
        Files.createDirectory(file);
        Files.writeString(file.resolve("not empty"), "");
    }

    @ParameterizedTest
    @ValueSource(strings = {"MANIFEST", "0000000000000001.seg", "LOCK", "OWNER", "MANIFEST.tmp"})
    void directoryInPlaceOfFileIsReportedByName(String file) throws IOException {
        Path path = store();
        becomeDirectory(path.resolve(file));
        for (int again = 0; again < 2; again++) {
            StoreIOException e =
                    assertThrows(StoreIOException.class, () -> Stave.open(path, StoreImageBuilder.OPTIONS));
            assertTrue(String.valueOf(e.getMessage()).contains(file), e::toString);
        }
        Files.delete(path.resolve(file).resolve("not empty"));
        Files.delete(path.resolve(file));
        if (image.files().containsKey(file)) {
            Files.write(path.resolve(file), image.file(file));
        }
        assertWhole(path);
    }

    /** Hints are optional, and unlisted files need not be deleted. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "0000000000000001.hint",
                "STATS",
                "STATS.tmp",
                "RESERVE",
                "MERGED",
                "MERGED.tmp",
                "000000000000000f.hint",
                "000000000000000f.hint.tmp",
                "memory-1.tmp",
                "quarantine"
            })
    void directoryInPlaceOfOptionalFileIsHarmless(String file) throws IOException {
        Path path = store();
        becomeDirectory(path.resolve(file));
        assertWhole(path);
        assertWhole(path);
        try (var readOnly = Stave.openReadOnly(path, StoreImageBuilder.OPTIONS)) {
            assertEquals(
                    image.contents(), ObservedState.of(readOnly, image.keys()).held());
        }
        try (Stave store = Stave.open(path, StoreImageBuilder.OPTIONS)) {
            store.put(StoreImageBuilder.key(0), new byte[9]);
            store.merge();
        }
        assertTrue(Files.exists(path.resolve(file).resolve("not empty")));
    }

    /** It may hold writes that the MANIFEST does not know (I16). */
    @Test
    void unreadableUnlistedSegmentFailsOpenAndIsKept() throws IOException {
        Path path = store();
        Path segment = path.resolve("000000000000000f.seg");
        Files.createSymbolicLink(segment, segment);
        StaveException e = assertThrows(StaveException.class, () -> Stave.open(path, StoreImageBuilder.OPTIONS));
        assertTrue(String.valueOf(e.getMessage()).contains("000000000000000f.seg"), e::toString);
        Files.delete(segment);
        assertWhole(path);
    }

    @Test
    void symlinksToFilesAreFollowed() throws IOException {
        Path path = store();
        Path elsewhere = Files.createDirectory(temporary.resolve("elsewhere"));
        for (String file : List.of(FIRST, HINT, "MANIFEST", "OWNER", "LOCK", "STATS")) {
            Files.move(path.resolve(file), elsewhere.resolve(file));
            Files.createSymbolicLink(path.resolve(file), elsewhere.resolve(file));
        }
        Path link = Files.createSymbolicLink(temporary.resolve("link"), path);
        try (Stave store = Stave.open(link, StoreImageBuilder.OPTIONS)) {
            assertEquals(image.contents(), ObservedState.of(store, image.keys()).held());
            assertThrows(StoreLockedException.class, () -> Stave.open(path, StoreImageBuilder.OPTIONS));
        }
        assertWhole(path);
    }

    @ParameterizedTest
    @ValueSource(strings = {"nowhere", "itself"})
    void danglingSymlinkFailsOpenOnlyForRequiredFiles(String where) throws IOException {
        for (String file : List.of(FIRST, HINT, "MANIFEST", "OWNER", "STATS", "RESERVE", "MERGED")) {
            Path path = temporary.resolve("store with " + file);
            new DamagedStore(image).saveTo(path);
            Path link = path.resolve(file);
            Files.deleteIfExists(link);
            Files.createSymbolicLink(link, path.resolve(where.equals("itself") ? file : "nowhere"));
            if (file.equals(FIRST) || file.equals("MANIFEST")) {
                StaveException e =
                        assertThrows(StaveException.class, () -> Stave.open(path, StoreImageBuilder.OPTIONS));
                assertTrue(String.valueOf(e.getMessage()).contains(file), e::toString);
                Files.delete(link);
                Files.write(link, image.file(file));
            }
            assertWhole(path);
        }
    }

    @Test
    void symlinkToSegmentOfAnotherStoreIsRejected() throws IOException {
        Path path = store();
        Path other = temporary.resolve("other");
        new DamagedStore(StoreImages.FOREIGN.get()).saveTo(other);
        Files.delete(path.resolve(FIRST));
        Files.createSymbolicLink(path.resolve(FIRST), other.resolve(FIRST));
        CorruptionException e =
                assertThrows(CorruptionException.class, () -> Stave.open(path, StoreImageBuilder.OPTIONS));
        assertEquals(FIRST, e.file());
    }

    /** The mapping reflects changes to the file, as the page cache does on a failing disk. */
    @Test
    void bitFlipsInMappedFileAreDetected() throws IOException {
        Path path = store();
        int found = 0;
        try (Stave store = Stave.open(path, StoreImageBuilder.OPTIONS);
                FileChannel file =
                        FileChannel.open(path.resolve(FIRST), StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            byte[] sound = image.file(FIRST);
            for (int at = 0; at < sound.length; at++) {
                file.write(ByteBuffer.wrap(new byte[] {(byte) ~sound[at]}), at);
                ObservedState observed = ObservedState.of(store, image.keys());
                assertTrue(observed.isOf(image.contents()) && observed.damaged().size() <= 1, observed::toString);
                found += observed.damaged().size();
                file.write(ByteBuffer.wrap(sound, at, 1), at);
            }
            assertEquals(image.contents(), ObservedState.of(store, image.keys()).held());
        }
        assertEquals(20 + StoreImageBuilder.key(3).length, found); // key 3 is the only live key there
    }

    /**
     * Accessing a truncated mapping raises a signal, which must surface as a Stave exception rather than kill the JVM.
     */
    @Test
    void truncationOfMappedFileDoesNotCrashTheJvm() throws Exception {
        Path path = temporary.resolve("cut");
        Path log = temporary.resolve("log");
        Process child = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xint",
                        "-cp",
                        System.getProperty("java.class.path"),
                        TruncateWhileMapped.class.getName(),
                        path.toString())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        try {
            assertTrue(child.waitFor(600, TimeUnit.SECONDS), () -> "the child process hangs");
        } finally {
            child.destroyForcibly().waitFor();
        }
        String said = Files.readString(log);
        assertEquals(0, child.exitValue(), said);
        assertTrue(said.endsWith("DONE\n"), said);
    }
}
