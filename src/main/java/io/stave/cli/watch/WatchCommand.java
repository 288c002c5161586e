package io.stave.cli.watch;

import io.stave.cli.common.CommandException;
import io.stave.cli.common.Durations;
import io.stave.cli.common.Json;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.inspect.FlatStats;
import io.stave.cli.inspect.StoreOwner;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stave watch}: shows live statistics of a store that another process has open. */
@Command(
        name = "watch",
        header = "Show live statistics of a store that another process has open.",
        description = {
            "",
            "Shows the size of the store and the operations per second. On a terminal the display is updated in place; otherwise each update is printed as a line. Runs until the writer exits or you press Ctrl-C.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave watch my-store",
            "  stave watch --interval=10s my-store >> stats.txt",
            "  stave watch --json --count=2 my-store"
        })
public final class WatchCommand extends StoreCommand {

    @Option(names = "--interval", paramLabel = "TIME", description = "Time between updates. Default: 1s.")
    private String interval = "1s";

    @Option(names = "--count", paramLabel = "COUNT", description = "Exit after this many updates.")
    private long count = Long.MAX_VALUE;

    @Option(names = "--json", description = "Print all statistics, one JSON object per line.")
    private boolean json;

    /** The JSON output: all statistics by name. */
    public record Metrics(Map<String, Object> figures) {}

    public WatchCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) throws IOException {
        Duration pause = pause();
        boolean inPlace = terminal.interactive() && terminal.live() && !json;
        Sample sample = null;
        int shown = 0;
        for (long i = 0; i < count && !terminal.out().checkError(); i++) {
            Map<String, Object> current = FlatStats.read(store());
            if (current == null || isStale(current, sample)) {
                return gone(sample);
            }
            sample = new Sample(current, sample);
            if (inPlace) {
                shown = show(sample, shown);
            } else {
                print(sample, i == 0);
            }
            if (i + 1 < count && !sleep(pause)) {
                break;
            }
        }
        return ExitCode.OK;
    }

    /** A killed writer leaves its last statistics behind, which look the same as an idle writer's. */
    private boolean isStale(Map<String, Object> current, @Nullable Sample before) throws IOException {
        return before != null && current.equals(before.metrics()) && !StoreOwner.hasWriter(store());
    }

    private Duration pause() {
        try {
            return Durations.parse(interval);
        } catch (IllegalArgumentException e) {
            throw usage(String.valueOf(e.getMessage()));
        }
    }

    private int gone(@Nullable Sample seen) {
        if (seen != null) {
            terminal.out().println("the store is not open for writing any more");
            return ExitCode.OK;
        }
        throw new CommandException(
                ExitCode.FAILED,
                "no process has " + store()
                        + " open for writing: there is no STATS file. Use 'stave info' to inspect a closed store");
    }

    private int show(Sample sample, int shown) {
        List<String> lines = WatchScreen.lines(sample, store().toString(), Instant.now(), terminal.outStyle());
        StringBuilder text = new StringBuilder(shown == 0 ? "" : "\u001b[" + shown + "A");
        lines.forEach(line -> text.append("\u001b[2K").append(line).append('\n'));
        // Disable line wrapping, or each redraw would start lower than the previous one.
        terminal.out().print("\u001b[?7l" + text + "\u001b[?7h");
        terminal.out().flush();
        return lines.size();
    }

    private void print(Sample sample, boolean first) {
        if (json) {
            terminal.out().println(Json.line(new Metrics(sample.metrics())));
            return;
        }
        if (first) {
            terminal.out().println(WatchScreen.header());
        }
        terminal.out().println(WatchScreen.line(sample));
    }

    /** Returns false if interrupted. */
    private static boolean sleep(Duration pause) {
        try {
            TimeUnit.MILLISECONDS.sleep(pause.toMillis());
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
