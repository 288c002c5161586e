package io.stave.cli.inspect;

import io.stave.ReadOnlyStave;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.engine.ReadOnlyEngine;
import java.io.IOException;
import java.util.Map;
import picocli.CommandLine.Command;

/** {@code stave stats}: prints a store's statistics. */
@Command(
        name = "stats",
        header = "Show the statistics of a store.",
        description = {
            "",
            "Shows the writing process's counters since it opened the store: operations, syncs, merges and space. The writer saves them to the STATS file once per second. Without a writer, opens the store read-only and shows the statistics available that way. Names match the Java record 'Stats'.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave stats my-store",
            "  stave stats --json my-store | jq '.figures[\"space.deadBytes\"]'",
            "  stave watch my-store   updated every second"
        })
public final class StatsCommand extends ReportingCommand<StatsCommand.Metrics> {

    public StatsCommand(Terminal terminal) {
        super(terminal);
    }

    /**
     * The statistics by name.
     *
     * @param source where they come from: {@code writer} or {@code store}
     * @param figures numeric and boolean values as such, all others as strings
     */
    public record Metrics(String source, Map<String, Object> figures) {}

    @Override
    protected Metrics find(ProgressReporter progress) throws IOException {
        Map<String, Object> live = StoreOwner.of(store()) == null ? null : FlatStats.read(store());
        if (live != null) {
            return new Metrics("writer", live);
        }
        try (ReadOnlyStave store = openReadOnly(progress)) {
            return new Metrics("store", FlatStats.of(((ReadOnlyEngine) store).visibleStats()));
        }
    }

    @Override
    protected void show(Metrics found, ReportPrinter printer) {
        printer.heading(found.source().equals("writer") ? "reported by the writer" : "from a read-only open");
        int width =
                found.figures().keySet().stream().mapToInt(String::length).max().orElse(0);
        found.figures()
                .forEach((name, value) -> printer.line(
                        printer.style().dim(Text.left(Text.safe(name), width + 2)) + Text.safe(String.valueOf(value))));
    }
}
