package io.stave.cli.terminal;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reports progress on standard error. On a terminal it redraws a single line and erases it at the end. Otherwise it
 * prints a line per step, and periodic updates during long steps. Thread-safe.
 */
public final class ProgressReporter implements AutoCloseable {

    private static final long TERMINAL_INTERVAL_NANOS = 50_000_000L;
    private static final long LOG_INTERVAL_NANOS = 10_000_000_000L;
    private static final int LABEL_WIDTH = 44;
    private static final int BAR_WIDTH = 24;
    private static final String CLEAR_LINE = "\r\u001b[K";

    private final Terminal terminal;
    private final LongSupplier nanoTime;

    private @Nullable String step;
    private long shownAt;

    public ProgressReporter(Terminal terminal) {
        this(terminal, System::nanoTime);
    }

    ProgressReporter(Terminal terminal, LongSupplier nanoTime) {
        this.terminal = terminal;
        this.nanoTime = nanoTime;
    }

    /** Starts a step, ending the previous one. */
    public synchronized void step(String what) {
        step = what;
        shownAt = nanoTime.getAsLong();
        if (terminal.live()) {
            show("  " + Text.shorten(what, LABEL_WIDTH, terminal.errStyle()));
        } else {
            terminal.err().println("stave: " + what);
        }
    }

    /** Starts a step that is usually short. Without a terminal, it is reported only if it takes a long time. */
    public synchronized void begin(String what) {
        if (terminal.live()) {
            step(what);
        } else {
            step = what;
            shownAt = nanoTime.getAsLong();
        }
    }

    /** Updates the progress of the current step. Cheap enough to call for every item. */
    public synchronized void at(long done, long total) {
        long now = nanoTime.getAsLong();
        if (step == null
                || total <= 0
                || now - shownAt < (terminal.live() ? TERMINAL_INTERVAL_NANOS : LOG_INTERVAL_NANOS)) {
            return;
        }
        shownAt = now;
        String share = Units.percent(Math.min(done, total), total);
        if (terminal.live()) {
            Style style = terminal.errStyle();
            String label = Text.left(Text.shorten(step, LABEL_WIDTH, style), LABEL_WIDTH);
            show("  " + label + " " + Bars.smooth(done, total, BAR_WIDTH, style) + " " + Text.right(share, 5));
        } else {
            terminal.err().println("stave: " + step + ": " + share);
        }
    }

    private void show(String line) {
        terminal.err().print(CLEAR_LINE + line);
        terminal.err().flush();
    }

    /** Ends the last step and erases the progress line. */
    @Override
    public synchronized void close() {
        if (terminal.live() && step != null) {
            terminal.err().print(CLEAR_LINE);
            terminal.err().flush();
        }
        step = null;
    }
}
