package io.stave.cli;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.TransactionHandle;
import io.stave.cli.inspect.StoreView;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code stave drop}, and how the other commands show drops. */
class DropCommandsTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    @TempDir
    Path store;

    @BeforeEach
    void fill() {
        try (Stave open = Stave.open(store, OPTIONS)) {
            for (int i = 10; i < 40; i++) {
                open.space("old").put(bytes("k" + i), new byte[300]);
            }
            open.space("new").put(bytes("k10"), bytes("kept"));
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String run(int code, Object... arguments) {
        CommandResult result = CommandResult.of(arguments);
        assertEquals(code, result.code(), result::toString);
        return result.out() + result.err();
    }

    private static void assertContains(String expected, String output) {
        assertTrue(output.contains(expected), output);
    }

    /** The snapshot keeps the drop from being finished before the close. */
    @SuppressWarnings("try") // the resource is only held
    private void dropWithoutFinishing() {
        Stave open = Stave.open(store, OPTIONS);
        try (Snapshot older = open.snapshot();
                open) {
            open.space("old").drop();
            open.space("old").put(bytes("k11"), bytes("again"));
        }
    }

    @Test
    void dropRemovesAPrefixOrASpace() {
        assertContains("dropped, version 32", run(ExitCode.OK, "drop", "--space=old", "--prefix=k1", store));
        assertEquals(
                20,
                run(ExitCode.OK, "scan", "--keys", "--space=old", store).lines().count());

        run(ExitCode.OK, "drop", "--space=old", store);
        try (Stave open = Stave.open(store, OPTIONS)) {
            assertEquals(List.of("new"), open.spaces());
        }
    }

    @Test
    void helpSaysWhatFreesTheSpace() {
        String help = run(ExitCode.OK, "help", "drop").replaceAll("\\s+", " ");
        assertContains("To free the space now, run 'stave merge'", help);
        assertFalse(help.contains("next process"), help);

        run(ExitCode.OK, "drop", "--space=old", store);
        run(ExitCode.OK, "merge", store);
        assertTrue(segmentBytes() < 1000);
    }

    private long segmentBytes() {
        try (ReadOnlyStave reader = Stave.openReadOnly(store)) {
            return reader.stats().space().diskBytes();
        }
    }

    @Test
    void mistakesDropNothingAndKeepTheFormat() throws IOException {
        assertContains("specify --space", run(ExitCode.USAGE, "drop", store));
        run(ExitCode.USAGE, "drop", "--prefix=", store);
        run(ExitCode.USAGE, "drop", "--space=old", "--prefix=", store);
        assertContains("'odl' has no keys", run(ExitCode.FAILED, "drop", "--space=odl", store));
        try (StoreView view = StoreView.open(store)) {
            assertNull(view.manifest().drops());
        }
    }

    @Test
    void repairSaysThatADropMayBeLost() throws IOException {
        dropWithoutFinishing();
        Drop drop;
        try (StoreView view = StoreView.open(store)) {
            drop = view.manifest().unfinishedDrops().get(0);
        }
        Path home = store.resolve(SegmentNames.segment(drop.segmentId()));
        byte[] content = Files.readAllBytes(home);
        content[(int) drop.offset()] ^= 1;
        Files.write(home, content);
        Files.delete(store.resolve("MANIFEST"));

        assertContains(
                "\"mayHaveHeldDrops\":[\"" + home.getFileName(),
                run(ExitCode.CORRUPTION, "repair", "--dry-run", "--json", store).replaceAll("\\s", ""));
        assertContains(
                "0 keys that the remaining files show; dropped keys may be back", run(ExitCode.OK, "repair", store));
    }

    @Test
    void hintFindSaysThatAKeyWasDroppedWhileTheRecordExists() {
        dropWithoutFinishing();
        assertContains("dropped: version 32", run(ExitCode.FAILED, "hint", "find", "--space=old", store, "k10"));
        assertContains("live", run(ExitCode.OK, "hint", "find", "--space=old", store, "k11"));

        run(ExitCode.OK, "merge", store);
        assertFalse(run(ExitCode.FAILED, "hint", "find", "--space=old", store, "k10")
                .contains("dropped"));
    }

    @Test
    void segmentShowListsDropsAndTheirEnds() throws IOException {
        long home;
        try (Stave open = Engine.open(RealDirectory.open(store), OPTIONS, INLINE)) {
            open.space("new").drop();
            while (StoreInternals.purge(open)) {}
            open.space("old").dropPrefix(bytes("k1"));
            open.space("old").dropRange(bytes("k35"), null);
            open.dropRange(null, bytes("a"));
            home = open.stats()
                    .segments()
                    .get(open.stats().segments().size() - 1)
                    .id();
        }
        String shown = run(ExitCode.OK, "segment", "show", store, home);
        for (String expected : List.of(
                "6: 0 puts, 1 tombstone, 4 drops, 1 end of a drop",
                "32 to 37",
                "the key space [new]",
                "of the drop with version 32",
                "keys that start with [old] k1",
                "from [old] k35 to the end of [old]",
                "from the first key to before a")) {
            assertContains(expected, shown);
        }
        assertContains("\"drop-end\"", run(ExitCode.OK, "segment", "show", "--json", store, home));
    }

    @Test
    void hintFindSeesAFinishedDropInTheSegmentBeforeTheTombstone() {
        Options keeping = OPTIONS.keepChanges(Duration.ofDays(1));
        Stave first = Stave.open(store, keeping);
        try (TransactionHandle older = first.begin();
                first) {
            first.space("old").drop();
            assertTrue(older.isOpen());
        }
        try (Stave second = Stave.open(store, keeping)) {
            Background.await(() -> second.stats().unfinishedDrops() == 0);
        }
        assertContains("dropped: version 32", run(ExitCode.FAILED, "hint", "find", "--space=old", store, "k10"));
    }

    @Test
    void reportsLeaveOutTheDroppedKeys(@TempDir Path output) throws IOException {
        dropWithoutFinishing();

        String verified = run(ExitCode.OK, "verify", store);
        assertContains("matches the segments: 2 keys", verified);
        assertContains("1 unfinished drop", verified);
        assertContains("1 unfinished drop", run(ExitCode.OK, "info", store));
        assertContains("\"live\":63,", run(ExitCode.OK, "info", "--json", store).replaceAll("\\s", ""));
        assertContains("1 unfinished drop", run(ExitCode.OK, "manifest", store));
        assertContains("1 unfinished drop", run(ExitCode.OK, "merge", "--dry-run", store));
        run(ExitCode.OK, "report", "--html=" + output.resolve("report.html"), store);
        assertContains("1 unfinished drop", Files.readString(output.resolve("report.html")));
        try (StoreView view = StoreView.open(store)) {
            long home = view.manifest().unfinishedDrops().get(0).segmentId();
            assertContains("32  drop", run(ExitCode.OK, "segment", "dump", store, home));
        }
    }
}
