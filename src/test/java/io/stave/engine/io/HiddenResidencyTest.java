package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.ClassPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Residency checks by a process that may only read the file, to which Linux reports every page as resident. */
class HiddenResidencyTest {

    private static final String SETPRIV = "/usr/bin/setpriv";
    private static final int RECORDS = 100;
    private static final int SPACING = 128 << 10;

    /** Prints how many records it finds cold at first, and then how often it finds a cached one cold. */
    static final class Reader {
        public static void main(String[] args) throws IOException {
            Mapping mapping = map(Path.of(args[0]));
            System.out.println(countCold(mapping, RECORDS) + " " + countCold(mapping, 2000 * RECORDS));
        }

        static Mapping map(Path path) throws IOException {
            try (StoreDirectory directory = ReadOnlyDirectory.open(path);
                    ReadableFile file = directory.open("file")) {
                return file.map(file.length());
            }
        }

        private static long countCold(Mapping mapping, int checks) {
            return IntStream.range(0, checks)
                    .filter(i -> !mapping.resident(i % RECORDS * SPACING, 1000))
                    .count();
        }
    }

    @Tag("long")
    @Test
    void anotherUserTellsColdRecordsFromCachedOnes(@TempDir Path path) throws Exception {
        assumeTrue(
                "root".equals(System.getProperty("user.name")) && Files.isExecutable(Path.of(SETPRIV)),
                "requires root and setpriv");
        Path file = Files.write(path.resolve("file"), new byte[RECORDS * SPACING]);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
        Files.setAttribute(file, "unix:uid", 65534);
        ChildJvm.run(List.of("dd", "of=" + file, "oflag=nocache", "conv=notrunc,fdatasync", "count=0"));
        Mapping mapping = Reader.map(path);
        boolean resident = mapping.resident(0, 1);
        mapping.release();
        assumeFalse(resident, "requires a file system that evicts pages on request");

        // Without these capabilities, root is an ordinary user who can still read the class path.
        ChildJvm.Outcome outcome = ChildJvm.run(List.of(
                SETPRIV,
                "--bounding-set=-fowner,-dac_override",
                ChildJvm.thisJava().resolve("bin/java").toString(),
                "-cp",
                ClassPaths.of(Mapping.class, Reader.class),
                Reader.class.getName(),
                path.toString()));
        assertEquals(0, outcome.exit(), outcome.err());
        String[] counts = outcome.out().strip().split(" ", 2);
        assertTrue(Integer.parseInt(counts[0]) > RECORDS / 2, outcome.out());
        assertTrue(Integer.parseInt(counts[1]) < RECORDS / 4, outcome.out());
    }
}
