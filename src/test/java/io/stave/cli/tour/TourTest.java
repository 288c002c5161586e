package io.stave.cli.tour;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StoreLockedException;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.tour.TourPlan.Role;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** End-to-end tests of the tour, including the kill of its child JVM, and tours over faulty stores. */
@Tag("long")
class TourTest {
    private static final int FILES = 80;

    @TempDir
    static Path folder;

    /** The result of one successful tour, shared by many tests. */
    private static Tour.Result result;

    @TempDir
    Path temp;

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();

    @BeforeAll
    static void runTour(@TempDir Path temp) throws IOException {
        fillFolder();
        Terminal silent = new Terminal(
                new PrintStream(PrintStream.nullOutputStream()),
                new PrintStream(PrintStream.nullOutputStream()),
                Style.PLAIN,
                Style.PLAIN,
                false);
        result = Tour.execute(TourInput.of(folder), temp, Stave::open, new ProgressReporter(silent));
    }

    private static void fillFolder() throws IOException {
        Random random = new Random(3);
        for (int i = 0; i < FILES; i++) {
            byte[] content = new byte[i == 7 ? 0 : random.nextInt(20_000)];
            random.nextBytes(content);
            Path file = folder.resolve("d" + i % 5).resolve("file " + i);
            Files.createDirectories(file.getParent());
            Files.write(file, content);
        }
    }

    @AfterEach
    void assertNoFilesLeft() throws IOException {
        try (Stream<Path> left = Files.list(temp)) {
            assertEquals(List.of(), left.toList());
        }
        assertEquals(List.of(), ProcessHandle.current().children().toList());
    }

    @Test
    void tourLosesNothingAndFinalStateMatchesDisk() {
        TourPlan plan = result.plan();
        int changes = plan.changes().size();

        assertEquals(0, result.lost(), result.verdicts()::toString);
        assertEquals(137, result.death().exitCode());
        assertEquals(FILES, result.death().puts());
        assertTrue(result.death().changes() >= changes / 2, result.death()::toString);
        assertEquals(
                changes / 2 + ChildMain.WRITERS - 1,
                result.death().changes() + result.death().inFlight(),
                "the child was permitted exactly this many changes");

        assertEquals(
                List.of(
                        "after SIGKILL",
                        "all changes made",
                        "after the merge",
                        "reopened from hints",
                        "reopened without hints"),
                result.verdicts().stream().map(TourChecker.CheckResult::moment).toList());
        TourChecker.CheckResult killed = result.verdicts().get(0);
        assertEquals(FILES, killed.found() + killed.absent() + killed.inFlight());
        assertEquals(result.death().inFlight(), killed.inFlight());
        assertEquals(0, killed.changedOnDisk(), "placeholder values are compared with the disk too");
        int deletes = plan.count(Role.DELETE);
        for (TourChecker.CheckResult verdict : result.verdicts().subList(1, 5)) {
            assertEquals(
                    new TourChecker.CheckResult(
                            verdict.moment(), FILES - deletes, FILES - deletes, deletes, deletes, 0, 0, List.of()),
                    verdict);
        }
        assertEquals(FILES + changes, result.writes(), "nothing is acknowledged twice");
    }

    @Test
    void tourReopensStoreAfterKillThenWithAndWithoutHints() {
        List<Tour.Opening> openings = result.openings();
        assertEquals(3, openings.size());
        assertFalse(openings.get(0).report().clean());
        assertTrue(openings.get(1).report().clean());

        assertTrue(openings.get(1).report().segmentsFromHints() > 0);
        assertEquals(0, openings.get(1).report().segmentsScanned());
        assertEquals(0, openings.get(2).report().segmentsFromHints());
        assertTrue(openings.get(2).report().segmentsScanned() > 0);
    }

    @Test
    void mergeReclaimsAllGarbage() {
        int segments = result.before().segments().size();
        assertTrue(segments >= 6 && segments <= 24, segments + " segments");
        assertTrue(result.before().space().deadBytes() > result.before().space().liveBytes() / 3);
        assertEquals(0, result.after().space().deadBytes());
        assertEquals(result.before().space().liveBytes(), result.after().space().liveBytes());
        assertTrue(result.after().segments().stream().noneMatch(SegmentStats::damaged));
    }

    @Test
    void summaryShowsNoLossAndFitsWithAndWithoutColour() {
        List<String> plain = TourSummary.of(result, new Style(false, true));
        String page = String.join("\n", plain);
        assertTrue(page.contains("✔ no data lost: all " + result.writes() + " acknowledged writes survived"), page);
        assertTrue(page.contains("80 files") && page.contains("exit code 137") && page.contains("█"), page);
        assertTrue(plain.stream().allMatch(line -> line.length() <= 80), page);
        assertFalse(page.contains("\u001b"), page);

        String colour = String.join("\n", TourSummary.of(result, new Style(true, true)));
        assertTrue(colour.contains("\u001b[32m"), colour);
        assertEquals(page, colour.replaceAll("\u001b\\[[0-9;]*m", ""));
        List<String> ascii = TourSummary.of(result, Style.PLAIN);
        assertTrue(ascii.stream().allMatch(line -> line.chars().allMatch(c -> c < 128)), ascii::toString);
    }

    @Test
    void lossesAreReportedAndExitWith1() throws IOException {
        List<String> victims = IntStream.range(0, FILES)
                .filter(file -> plan().roles().get(file) == Role.KEEP)
                .limit(3)
                .mapToObj(file -> plan().files().get(file).name())
                .toList();
        assertEquals(1, command(forgetting(Set.copyOf(victims)), folder.toString()));
        assertTrue(out().contains("✘ 3 files lost"), out());
        assertFalse(out().contains("no data lost"), out());
        victims.forEach(name -> assertTrue(
                out().contains(name + " is missing, though its put was acknowledged"), () -> name + "\n" + out()));
    }

    @Test
    void successExitsWith0WithProgressOnStderr() throws IOException {
        assertEquals(0, command(Stave::open, folder.toString()));
        assertTrue(out().contains("✔ no data lost"), out());
        assertFalse(out().contains("stave: "), out());
        assertTrue(err().contains("stave: storing 80 files from a child JVM"), err());
        assertTrue(err().contains("stave: merging"), err());
        assertFalse(err().contains("\r"), err());
    }

    @Test
    void tourSucceedsOnASingleEmptyFile() throws IOException {
        Path single = Files.createDirectory(temp.resolve("single"));
        Files.createFile(single.resolve("empty"));
        try {
            assertEquals(0, command(Stave::open, single.toString()));
        } finally {
            Files.delete(single.resolve("empty"));
            Files.delete(single);
        }
        assertTrue(out().contains("1 file, 0 B"), out());
    }

    @Test
    void corruptionAndLockErrorsPropagateAfterCleanup() {
        Tour.Opener corrupt = (directory, options) -> {
            throw new CorruptionException("x.seg", 1, "2", "3");
        };
        assertThrows(CorruptionException.class, () -> tour(corrupt));
        Tour.Opener locked = (directory, options) -> {
            throw new StoreLockedException(directory, null, null, null);
        };
        assertThrows(StoreLockedException.class, () -> tour(locked));
    }

    @Test
    void inputTooLargeForDiskIsRejectedUpFront() {
        TourFile huge = new TourFile("huge", folder.resolve("huge"), Long.MAX_VALUE / 4);
        TourInput input = new TourInput("here", List.of(huge), List.of());
        CommandException refusal = assertThrows(
                CommandException.class, () -> Tour.execute(input, temp, Stave::open, new ProgressReporter(terminal())));
        assertEquals(1, refusal.exitCode());
        assertTrue(String.valueOf(refusal.getMessage()).contains("--temp"), refusal::getMessage);
    }

    @Test
    void childFailureIsReportedWithItsCause() throws IOException {
        try (Workspace workspace = Workspace.in(temp)) {
            Files.writeString(workspace.store(), "not a directory");
            CommandException failure = assertThrows(
                    CommandException.class,
                    () -> ChildWriter.writeAndKill(
                            workspace, plan(), new AckLog(FILES), new ProgressReporter(terminal())));
            String message = String.valueOf(failure.getMessage());
            assertTrue(message.startsWith("the writing child failed: "), message);
            assertTrue(
                    message.contains("exit code 1\n")
                            && message.contains(workspace.store().toString()),
                    message);
            assertEquals(1, failure.exitCode());
        }
    }

    @Test
    void childThatFindsTheStoreLockedExitsWith4() throws IOException {
        try (Workspace workspace = Workspace.in(temp);
                Stave held = Stave.open(workspace.store())) {
            assertNotNull(held);
            CommandException failure = assertThrows(
                    CommandException.class,
                    () -> ChildWriter.writeAndKill(
                            workspace, plan(), new AckLog(FILES), new ProgressReporter(terminal())));
            assertEquals(4, failure.exitCode(), failure::getMessage);
        }
    }

    private Tour.Result tour(Tour.Opener opener) throws IOException {
        return Tour.execute(TourInput.of(folder), temp, opener, new ProgressReporter(terminal()));
    }

    private int command(Tour.Opener opener, String directory) {
        return new CommandLine(new TourCommand(terminal(), opener)).execute("--temp", temp.toString(), directory);
    }

    private static TourPlan plan() {
        try {
            return TourPlan.of(TourInput.of(folder));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    /** Returns an opener whose stores pretend that some keys are absent. */
    private static Tour.Opener forgetting(Set<String> names) {
        return (directory, options) -> {
            Stave real = Stave.open(directory, options);
            return (Stave) Proxy.newProxyInstance(
                    Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                        if (method.getName().equals("getEntry")
                                && names.contains(new String((byte[]) arguments[0], StandardCharsets.UTF_8))) {
                            return null;
                        }
                        try {
                            return method.invoke(real, arguments);
                        } catch (InvocationTargetException e) {
                            throw e.getCause();
                        }
                    });
        };
    }

    private Terminal terminal() {
        return new Terminal(
                new PrintStream(out, true, StandardCharsets.UTF_8),
                new PrintStream(err, true, StandardCharsets.UTF_8),
                new Style(false, true),
                new Style(false, true),
                false);
    }

    private String out() {
        return out.toString(StandardCharsets.UTF_8);
    }

    private String err() {
        return err.toString(StandardCharsets.UTF_8);
    }
}
