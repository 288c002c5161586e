package io.stave.cli.inspect;

import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.Json;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.common.ScanStopped;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.LineBuffer;
import io.stave.cli.terminal.ProgressReporter;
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

/** Base class for commands that list the records of a segment or the entries of its hint. */
abstract class DumpCommand extends StoreCommand {

    @Parameters(index = "1", arity = "0..1", paramLabel = "SEGMENT", description = SEGMENT)
    private @Nullable String segment;

    @Mixin
    protected final BytesOptions bytes = new BytesOptions();

    @Option(names = "--json", description = "Print one JSON object per line.")
    private boolean json;

    private final boolean hint;

    /** Dumps either a hint or a segment. */
    DumpCommand(Terminal terminal, boolean hint) {
        super(terminal);
        this.hint = hint;
    }

    @Override
    protected final int run(ProgressReporter progress) throws IOException {
        parseOptions();
        String name = segmentName(segment);
        Path file = standaloneFile(segment);
        if (file == null && name != null) {
            file = ManifestFallback.of(store()).standalone(name, hint, terminal);
        }
        if (file != null) {
            return SegmentFiles.inspectStandalone(file, alone -> print(progress, out -> dump(alone, out)));
        }

        Path store = store(); // fails if there is no store
        if (name == null) {
            throw usage("no segment given; 'stave info' lists them");
        }
        try (StoreView view = StoreView.open(store)) {
            ListedSegment listed = view.segment(name);
            return print(progress, out -> view.find(listed, files -> dump(files, out)));
        }
    }

    /** Rejects invalid options before anything is printed. */
    void parseOptions() {}

    /** Rewrites the key of a {@link Line} for the table. */
    String readable(String key) {
        return KeySpaces.readable(key, bytes.form());
    }

    /** Prints any notes on the completed listing. */
    void afterListing() {}

    private interface Dump {
        HasAnomalies to(Consumer<Line> out) throws IOException;
    }

    @SuppressWarnings("try") // the resource is only held or closed early
    private int print(ProgressReporter progress, Dump dump) throws IOException {
        Style style = terminal.outStyle();
        try (LineBuffer lines = new LineBuffer(terminal.out())) {
            progress.close();
            if (!json) {
                lines.line(Line.header(style));
            }
            HasAnomalies found = dump.to(line -> {
                if (!lines.line(json ? Json.line(line) : line.text(style, readable(line.key())))) {
                    throw new ScanStopped();
                }
            });
            lines.close();
            afterListing();
            Anomaly.show(found.anomalies(), new ReportPrinter(terminal.err(), terminal.errStyle()));
            return found.exitCode();
        } catch (ScanStopped brokenPipe) {
            return ExitCode.OK;
        }
    }

    /** Prints the records, and returns any damage. */
    abstract HasAnomalies dump(SegmentFiles files, Consumer<Line> out) throws IOException;

    /**
     * One record in a dump.
     *
     * @param offset its offset in the segment
     * @param length its length in bytes
     * @param version its version
     * @param kind put, tombstone, blob, drop or drop-end
     * @param batch whether more records of the same batch follow
     * @param expires the expiry time, or null
     * @param key the key, formatted for display
     * @param valueLength the value's length, or -1 if unknown
     * @param value the value, formatted for display, if requested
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

        private static final int MAX_VALUE_WIDTH = 60;

        static String header(Style style) {
            return style.dim(Text.right("offset", 12) + Text.right("length", 10) + Text.right("version", 12)
                    + "  kind       key");
        }

        /** Formats the record as a table row. */
        String text(Style style, String readableKey) {
            return Text.right(Long.toString(offset), 12)
                    + Text.right(Integer.toString(length), 10)
                    + Text.right(Long.toString(version), 12)
                    + "  " + Text.left(kind, 9) + (batch ? "+" : " ") + " " + readableKey
                    + (value == null
                            ? ""
                            : style.dim(kind.startsWith("drop") ? "  " : "  = ")
                                    + Text.shorten(value, MAX_VALUE_WIDTH, style))
                    + (expires == null ? "" : style.dim("  expires " + expires));
        }

        /** Converts an expiry in epoch milliseconds; null if the record does not expire. */
        static @Nullable Instant instant(boolean expires, long millis) {
            return expires ? Instant.ofEpochMilli(millis) : null;
        }
    }
}
