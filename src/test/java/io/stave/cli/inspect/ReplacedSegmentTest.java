package io.stave.cli.inspect;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/**
 * Tests commands that inspect a segment while a merge replaces it. Files that vanish this way are not reported as
 * corruption; problems of a segment that is still live are.
 */
class ReplacedSegmentTest {

    private static final long SEGMENT = 1;

    @TempDir
    Path store;

    private final Terminal terminal = new Terminal(nowhere(), nowhere(), Style.PLAIN, Style.PLAIN, false);

    private static PrintStream nowhere() {
        return new PrintStream(OutputStream.nullOutputStream());
    }

    @BeforeEach
    void fill() {
        write().close();
        assertTrue(Files.exists(store.resolve(HintFile.name(SEGMENT))), "a hint");
    }

    /** Overwrites every key, leaving no live records in earlier segments. */
    private Stave write() {
        Stave open = Stave.open(store, Options.defaults().segmentLength(8192).mergePolicy(MergePolicy.manual()));
        for (int i = 0; i < 40; i++) {
            open.put(new byte[] {(byte) i}, new byte[1000]);
        }
        return open;
    }

    private void replace() {
        try (Stave open = write()) {
            open.merge();
        }
        assertTrue(
                Files.notExists(store.resolve(SegmentNames.segment(SEGMENT))), "the merge did not remove the segment");
    }

    @Test
    void hintOfMergedAwaySegmentIsNotReportedMissing() {
        assertReplaced(new Show(terminal, this::replace));
    }

    @Test
    void dumpReportsThatSegmentWasMergedAway() {
        assertReplaced(new Dump(terminal, this::replace));
    }

    private void assertReplaced(StoreCommand command) {
        new CommandLine(command).parseArgs(store.toString(), String.valueOf(SEGMENT));
        CommandException failed = assertThrows(CommandException.class, command::call);
        assertEquals("a merge has just replaced 0000000000000001.seg: see 'stave info'", failed.getMessage());
        assertEquals(ExitCode.FAILED, failed.exitCode());
    }

    @Test
    void problemsOfLiveSegmentAreReported() throws IOException {
        Show show = new Show(terminal, () -> delete(HintFile.name(SEGMENT)));
        new CommandLine(show).parseArgs(store.toString(), String.valueOf(SEGMENT));
        assertEquals(ExitCode.OK, show.call());
        assertEquals(List.of("no file"), show.wrong);
    }

    @Test
    void missingFileIsCorruptionUnlessSegmentWasMergedAway() throws IOException {
        try (StoreView view = StoreView.open(store)) {
            ListedSegment segment = view.segment(String.valueOf(SEGMENT));
            SegmentFiles.Inspector<HasAnomalies> gone = files -> {
                throw new NoSuchFileException("a segment");
            };
            assertThrows(CorruptionException.class, () -> view.find(segment, gone));
            replace();
            assertThrows(CommandException.class, () -> view.find(segment, gone));
        }
    }

    private void delete(String name) {
        try {
            Files.delete(store.resolve(name));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Command
    private static final class Show extends SingleSegmentCommand<HintFindings> {

        private final Runnable meanwhile;
        private List<String> wrong = List.of();

        private Show(Terminal terminal, Runnable meanwhile) {
            super(terminal);
            this.meanwhile = meanwhile;
        }

        @Override
        HintFindings find(SegmentFiles files, ProgressReporter progress) throws IOException {
            meanwhile.run();
            return new HintInspector(files).find(null);
        }

        @Override
        protected void show(HintFindings findings, ReportPrinter printer) {
            wrong = findings.anomalies().stream().map(Anomaly::actual).toList();
        }
    }

    @Command
    private static final class Dump extends DumpCommand {

        private final Runnable meanwhile;

        private Dump(Terminal terminal, Runnable meanwhile) {
            super(terminal, true);
            this.meanwhile = meanwhile;
        }

        @Override
        HasAnomalies dump(SegmentFiles files, Consumer<Line> out) throws IOException {
            meanwhile.run();
            return new HintInspector(files).find(null);
        }
    }
}
