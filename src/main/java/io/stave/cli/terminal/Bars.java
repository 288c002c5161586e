package io.stave.cli.terminal;

/** Renders horizontal bars. Each is padded to the requested width so that later columns stay aligned. */
public final class Bars {

    private static final int EIGHTHS = 8;

    private Bars() {}

    /**
     * Renders a two-part bar, such as live and dead bytes. It has at least one cell unless both parts are zero.
     *
     * @param full the amount drawn as solid cells
     * @param hollow the amount drawn as shaded cells, after the solid ones
     * @param scale the amount that fills the whole width; at least {@code full + hollow}
     * @param width in characters
     */
    public static String parts(long full, long hollow, long scale, int width, Style style) {
        int taken = full + hollow > 0 ? Math.max(1, cells(full + hollow, scale, width)) : 0;
        // Round within the bar, so that a one-cell bar shows the larger part.
        int fullCells = cells(full, full + hollow, taken);
        return style.accent(style.full().repeat(fullCells))
                + style.dim(style.hollow().repeat(taken - fullCells))
                + " ".repeat(width - taken);
    }

    private static int cells(long part, long scale, int width) {
        return scale <= 0 ? 0 : (int) Math.min(width, Math.round((double) part * width / scale));
    }

    /**
     * Renders a single bar, with a resolution of 1/8 character if Unicode is available.
     *
     * @param part the amount to draw
     * @param scale the amount that fills the whole width
     * @param width in characters
     */
    public static String smooth(long part, long scale, int width, Style style) {
        double share = scale <= 0 ? 0 : Math.max(0, Math.min(1, (double) part / scale));
        long eighths = Math.round(share * width * EIGHTHS);
        if (part > 0 && eighths == 0) {
            eighths = 1;
        }
        int whole = (int) (eighths / EIGHTHS);
        String rest = eighths % EIGHTHS == 0 ? "" : style.eighths((int) (eighths % EIGHTHS));
        String bar = style.full().repeat(whole) + rest;
        return style.accent(bar) + " ".repeat(width - bar.length());
    }
}
