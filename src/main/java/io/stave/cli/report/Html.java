package io.stave.cli.report;

import io.stave.cli.terminal.Text;
import java.util.Locale;

/**
 * An HTML builder. Everything read from a store must go through {@link #text}, because keys may contain markup or
 * bidirectional overrides.
 */
final class Html {

    private final StringBuilder page = new StringBuilder(64 * 1024);

    /** Appends markup without escaping it. */
    Html raw(String html) {
        page.append(html);
        return this;
    }

    /** Appends escaped text. */
    Html text(String text) {
        page.append(escape(text));
        return this;
    }

    /** Appends an element that contains escaped text. */
    Html element(String tag, String text) {
        return raw("<" + tag + ">").text(text).raw("</" + tag.split(" ", 2)[0] + ">");
    }

    Html cell(String kind, String text) {
        return element("td class=\"" + kind + "\"", text);
    }

    /** Appends a table cell with a bar made of {@link #part}s. */
    Html bar(String parts) {
        return raw("<td class=\"bar\"><div class=\"stack\">" + parts + "</div></td>");
    }

    /** Appends a table row with a label, a bar and numbers. */
    Html row(String name, String parts, String... numbers) {
        raw("<tr>").cell("label", name).bar(parts);
        for (String number : numbers) {
            cell("n", number);
        }
        return raw("</tr>");
    }

    /** Escapes text for use in an element or attribute. */
    static String escape(String text) {
        return Text.safe(text)
                .replace("&", "&amp;")
                .replace("<", "&lt;")
                .replace(">", "&gt;")
                .replace("\"", "&quot;")
                .replace("'", "&#39;");
    }

    /** Returns one section of a stacked bar, with a tooltip. */
    static String part(String kind, long part, long whole, String title) {
        if (part <= 0 || whole <= 0) {
            return "";
        }
        String width = String.format(Locale.ROOT, "%.3f%%", 100.0 * part / whole);
        return "<i class=\"" + kind + "\" style=\"width:" + width + "\" title=\"" + escape(title) + "\"></i>";
    }

    @Override
    public String toString() {
        return page.toString();
    }
}
