package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Invariant I12: the file system layer works on every Java version without JVM flags and without warnings. */
class PlatformTest {
    private static final int ARENAS = 22;

    @TempDir
    Path path;

    /** "this" is the JDK that runs the tests; "newest" is one with arenas, if installed. */
    private static Path java(String which) throws IOException {
        if (which.equals("this")) {
            return ChildJvm.thisJava();
        }
        var newest = ChildJvm.newest(ARENAS);
        assumeTrue(newest.isPresent(), "requires Java " + ARENAS + " or later next to this JDK");
        return newest.get();
    }

    @ParameterizedTest
    @ValueSource(strings = {"this", "newest"})
    void platformCallsNeedNoJvmFlagsAndPrintNoWarning(String which) throws Exception {
        ChildJvm.Outcome outcome = ChildJvm.run(java(which), List.of(), "every-call", path.toString());
        assertEquals("", outcome.err());
        assertEquals(0, outcome.exit());
        assertTrue(outcome.out().endsWith(" DONE\n"), outcome.out());
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {"this", "newest"})
    void offHeapMemoryIsNotLimitedByHeapSize(String which) throws Exception {
        ChildJvm.Outcome outcome = ChildJvm.run(java(which), List.of("-Xmx32m"), "memory", path.toString(), "128");
        assertEquals("", outcome.err());
        assertEquals(0, outcome.exit());
        assertTrue(outcome.out().endsWith(" DONE\n"), outcome.out());
    }

    /** A write to a mapping does not report failure. */
    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {"this", "newest"})
    void mmapWriteFallsBackToWriteCallIfFileSpaceIsLost(String which) throws Exception {
        ChildJvm.Outcome outcome = ChildJvm.run(java(which), List.of(), "lost-room", path.toString());
        assertEquals("", outcome.err());
        assertEquals(0, outcome.exit());
        assertEquals("DONE\n", outcome.out());
    }

    /** Touching a hole on a full tmpfs raises SIGBUS, so memory files are never sparse. */
    @Test
    void fullTmpfsCausesExceptionInsteadOfSigbus() throws Exception {
        String mount = "mount -t tmpfs -o size=1m tmpfs " + path + " 2>/dev/null || exit 77; ";
        List<String> java = ChildJvm.command(ChildJvm.thisJava(), List.of(), "small-disk", path.toString());
        List<String> command =
                List.of("unshare", "-m", "--propagation", "private", "sh", "-c", mount + String.join(" ", java));
        ChildJvm.Outcome outcome;
        try {
            outcome = ChildJvm.run(command);
        } catch (IOException e) {
            assumeTrue(false, "requires unshare: " + e.getMessage());
            return;
        }
        boolean mounted = outcome.exit() != 77 && !outcome.err().startsWith("unshare: ");
        assumeTrue(mounted, "mounting requires root: " + outcome.err());
        assertEquals("", outcome.err());
        assertEquals(0, outcome.exit());
        assertEquals("DONE\n", outcome.out());
    }
}
