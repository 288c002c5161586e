package io.stave.cli.terminal;

/**
 * Output styling: colours and Unicode glyphs, with plain ASCII fallbacks. Colour is never the only carrier of meaning.
 * Pad text before styling it, because escape sequences count toward its length.
 *
 * @param colour whether to emit ANSI colours
 * @param unicode whether to emit non-ASCII glyphs
 */
public record Style(boolean colour, boolean unicode) {

    /** All non-ASCII glyphs in use. If the charset lacks any of them, none is used. */
    static final String ALL_GLYPHS = "█▉▊▋▌▍▎▏░✔✘…·─│";

    /** ASCII without colour. */
    public static final Style PLAIN = new Style(false, false);

    private static final String RESET = "\u001b[0m";

    public Style withoutColour() {
        return new Style(false, unicode);
    }

    public String bold(String text) {
        return paint("\u001b[1m", text);
    }

    public String dim(String text) {
        return paint("\u001b[2m", text);
    }

    /** Styles text as a success. */
    public String good(String text) {
        return paint("\u001b[32m", text);
    }

    /** Styles text as an error. */
    public String bad(String text) {
        return paint("\u001b[1;31m", text);
    }

    /** Styles the filled part of a bar. */
    public String accent(String text) {
        return paint("\u001b[36m", text);
    }

    private String paint(String sequence, String text) {
        return colour && !text.isEmpty() ? sequence + text + RESET : text;
    }

    /** A solid bar cell. */
    public String full() {
        return unicode ? "█" : "#";
    }

    /** A shaded bar cell, used for garbage. */
    public String hollow() {
        return unicode ? "░" : ".";
    }

    /** A bar cell that is {@code count} eighths full, from 1 to 7. */
    String eighths(int count) {
        return unicode ? "▏▎▍▌▋▊▉".substring(count - 1, count) : count >= 4 ? "#" : "";
    }

    public String tick() {
        return unicode ? "✔" : "ok";
    }

    public String cross() {
        return unicode ? "✘" : "!!";
    }

    public String ellipsis() {
        return unicode ? "…" : "...";
    }

    /** The separator between items on a line. */
    public String dot() {
        return unicode ? "·" : "-";
    }

    /** The placeholder for a number that does not apply. */
    public String none() {
        return unicode ? "─" : "-";
    }

    public String columnSeparator() {
        return unicode ? "│" : "|";
    }
}
