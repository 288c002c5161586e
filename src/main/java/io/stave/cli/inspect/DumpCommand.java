package io.stave.cli.inspect;

import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.Json;
import io.stave.cli.common.ScanStopped;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Lines;
import io.stave.cli.terminal.Progress;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.engine.format.manifest.ListedSegment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** A command that lists the records of one segment, or what its hint says of them. */
abstract class DumpCommand extends StoreCommand {

    @Parameters(index = "1", arity = "0..1", paramLabel = "SEGMENT", description = SEGMENT)
    private @Nullable String segment;

    /** How keys and values are shown. */
    @Mixin
    protected final BytesOptions bytes = new BytesOptions();

    @Option(names = "--json", description = "Print one JSON object per line.")
    private boolean json;

    DumpCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected final int run(Progress progress) throws IOException {
        Path file = fileAlone(segment);
        if (file != null) {
            return SegmentFiles.alone(file, alone -> print(progress, out -> dump(alone, out)));
        }
        String name = segmentName(segment);
        Path store = store(); // complains if there is none
        if (name == null) {
            throw usage("which segment? 'stave info' shows them");
        }
        try (StoreView view = StoreView.open(store)) {
            ListedSegment listed = view.segment(name);
            return print(progress, out -> view.find(listed, files -> dump(files, out)));
        }
    }

    private interface Dump {
        HasAnomalies to(Consumer<Line> out) throws IOException;
    }

    private int print(Progress progress, Dump dump) throws IOException {
        Style style = terminal.outStyle();
        try (Lines lines = new Lines(terminal.out())) {
            progress.close();
            if (!json) {
                lines.line(Line.head(style));
            }
            HasAnomalies found = dump.to(line -> {
                if (!lines.line(json ? Json.line(line) : line.text(style))) {
                    throw new ScanStopped();
                }
            });
            lines.close();
            Anomaly.show(found.anomalies(), new ReportPrinter(terminal.err(), terminal.errStyle()));
            return found.exitCode();
        } catch (ScanStopped nobodyReads) {
            return ExitCode.OK;
        }
    }

    /** Prints the records, and returns what ends them before their time. */
    abstract HasAnomalies dump(SegmentFiles files, Consumer<Line> out) throws IOException;

    /**
     * A record in a dump.
     *
     * @param offset where in the segment it lies
     * @param length its bytes
     * @param version its version
     * @param kind put, tombstone or blob
     * @param batch whether more of its batch follows
     * @param expires when it does, or null
     * @param key the key, as it is shown
     * @param valueLength the length of the value; -1 where it is not known
     * @param value the value, as it is shown, if it was asked for
     */
    public record Line(
            long offset,
            int length,
            long version,
            String kind,
            boolean batch,
            @Nullable Instant expires,
            String key,
            int valueLength,
            @Nullable String value) {

        private static final int LONGEST_VALUE = 60;

        /** What stands above the columns. */
        static String head(Style style) {
            return style.dim(Text.right("offset", 12) + Text.right("length", 10) + Text.right("version", 12)
                    + "  kind       key");
        }

        /** As a line of a table. */
        String text(Style style) {
            return Text.right(Long.toString(offset), 12)
                    + Text.right(Integer.toString(length), 10)
                    + Text.right(Long.toString(version), 12)
                    + "  " + Text.left(kind, 9) + (batch ? "+" : " ") + " " + key
                    + (value == null ? "" : style.dim("  = ") + Text.shorten(value, LONGEST_VALUE, style))
                    + (expires == null ? "" : style.dim("  expires " + expires));
        }

        /** When a record expires, from its milliseconds. */
        static @Nullable Instant instant(boolean expires, long millis) {
            return expires ? Instant.ofEpochMilli(millis) : null;
        }
    }
}
