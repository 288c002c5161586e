package io.stave.cli.report;

import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.OutputFile;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.inspect.StoreFindings;
import io.stave.cli.inspect.StoreInspector;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stave report}: writes an HTML report on a store. */
@Command(
        name = "report",
        header = "Write a report about a store as an HTML page.",
        description = {
            "",
            "Charts the space usage, segments, key spaces and entries, in a single self-contained file. The page also embeds the output of 'stave info --json'. Takes no lock. Reads every record. Exits with"
                    + " 3 if it finds damage.",
            ""
        },
        footer = {"", "Examples:", "  stave report --html=my-store.html my-store"})
public final class ReportCommand extends StoreCommand {

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Option(names = "--html", required = true, paramLabel = "FILE", description = "The file to write.")
    private @Nullable Path file;

    @Option(names = "--biggest", paramLabel = "COUNT", description = "Number of largest entries to show. Default: 20.")
    private int biggest = 20;

    public ReportCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) throws IOException {
        Path target = Objects.requireNonNull(file, "set by picocli");
        progress.begin("opening " + store());
        StoreFindings found = new StoreInspector(store(), bytes.form(), biggest, false, progress).find();
        byte[] page = HtmlReport.of(found, bytes.form()).getBytes(StandardCharsets.UTF_8);
        try (OutputFile out = OutputFile.open(target)) {
            out.stream().write(page);
            out.commit();
            progress.close();
            (out.isStream() ? terminal.err() : terminal.out())
                    .println("wrote " + target + ", " + Units.bytes(page.length));
        }
        return found.exitCode();
    }
}
