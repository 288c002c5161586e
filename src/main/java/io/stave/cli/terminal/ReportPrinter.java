package io.stave.cli.terminal;

import java.io.PrintStream;

/** Prints a report as headings with indented lines and tables below them. */
public final class ReportPrinter {

    private static final String INDENT = "  ";
    private static final int LABEL_WIDTH = 14;

    private final PrintStream out;
    private final Style style;
    private boolean begun;

    public ReportPrinter(PrintStream out, Style style) {
        this.out = out;
        this.style = style;
    }

    public Style style() {
        return style;
    }

    /** Starts a section. */
    public void heading(String title) {
        if (begun) {
            out.println();
        }
        begun = true;
        out.println(style.bold(title));
    }

    /** Prints a label and its value. */
    public void line(String name, String what) {
        line(style.dim(Text.left(name, LABEL_WIDTH)) + what);
    }

    public void line(String text) {
        begun = true;
        out.println((INDENT + text).stripTrailing());
    }

    public void flush() {
        out.flush();
    }

    public void table(TextTable table) {
        if (!table.isEmpty()) {
            table.lines(style).forEach(this::line);
        }
    }
}
