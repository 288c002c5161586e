package io.stave.compare.report;

import io.stave.compare.peer.Peers;
import io.stave.compare.result.Spread;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Draws bar charts as SVG, in two columns of panels that each have their own linear scale. The chart follows the
 * reader's color scheme, and has its own background so that it stays readable where the page does not.
 */
final class Chart {
    /** A metric with its heading and a remark. */
    record Panel(String title, String remark, Metric metric) {}

    private static final int MARGIN = 20;
    private static final int PANEL_WIDTH = 400;
    private static final int NAME_WIDTH = 124;
    private static final int MAX_BAR_WIDTH = 190;
    private static final int HEADING_HEIGHT = 46;
    private static final int ROW_HEIGHT = 26;
    private static final int BAR_HEIGHT = 16;
    private static final int FOOTER_HEIGHT = 26;
    private static final int SECTION_HEIGHT = 46;
    private static final String STYLE = """
            <style>
            text { font: 13px system-ui, 'Segoe UI', Helvetica, Arial, sans-serif; fill: #1f2328 }
            .title { font-size: 15px; font-weight: 600 } .ours { font-weight: 600 }
            .section { font-size: 18px; font-weight: 600 } .rule { fill: #8b949e; opacity: 0.4 }
            .note { font-size: 12px; font-weight: 400; fill: #59636e }
            .card { fill: #ffffff; stroke: #d1d9e0 } .stave { fill: #1a9c80 } .peer { fill: #a5b1c2 }
            path { stroke: #1f2328; fill: none }
            @media (prefers-color-scheme: dark) {
              text { fill: #f0f6fc } .note { fill: #9198a1 } path { stroke: #f0f6fc }
              .card { fill: #0d1117; stroke: #3d444d } .peer { fill: #566273 }
            }
            </style>
            """;

    private final StringBuilder body = new StringBuilder();

    private int bottom = MARGIN;

    private Chart() {}

    /** Returns a chart with a section for each comparison, or an empty string if no panel has results. */
    static String draw(List<Comparison> comparisons, List<Panel> all, String footer) {
        Chart chart = new Chart();
        for (Comparison comparison : comparisons) {
            List<Panel> panels = all.stream()
                    .filter(panel -> !comparison.results(panel.metric).isEmpty())
                    .toList();
            if (!panels.isEmpty()) {
                chart.section(comparison, panels);
            }
        }
        return chart.body.isEmpty() ? "" : chart.svg(footer);
    }

    private void section(Comparison comparison, List<Panel> panels) {
        text("section", MARGIN, bottom + 18, comparison.topic().title);
        text("note", MARGIN + PANEL_WIDTH, bottom + 18, comparison.size());
        body.append(rule(MARGIN, bottom + 30, 2 * PANEL_WIDTH, 1));
        bottom += SECTION_HEIGHT;
        int top = bottom;
        for (int i = 0; i < panels.size(); i++) {
            top = i % 2 == 0 ? bottom : top;
            bottom = Math.max(bottom, panel(comparison, panels.get(i), MARGIN + i % 2 * PANEL_WIDTH, top) + MARGIN);
        }
    }

    private String svg(String footer) {
        text("note", MARGIN, bottom + 8, footer);
        return card(2 * (MARGIN + PANEL_WIDTH), bottom + FOOTER_HEIGHT, body);
    }

    /** Returns an SVG document with the given elements on its background. */
    static String card(int width, int height, CharSequence body) {
        return format(
                "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%1$d\" height=\"%2$d\" viewBox=\"0 0 %1$d %2$d\">\n%3$s"
                        + "<rect class=\"card\" x=\"0.5\" y=\"0.5\" width=\"%4$d\" height=\"%5$d\" rx=\"6\"/>\n%6$s</svg>\n",
                width, height, STYLE, width - 1, height - 1, body);
    }

    /** Draws a panel and returns its lower edge. */
    private int panel(Comparison comparison, Panel panel, int left, int top) {
        text("title", left, top + 14, panel.title);
        text("note", left, top + 32, panel.remark);
        Map<String, Spread> results = comparison.results(panel.metric);
        double scale = MAX_BAR_WIDTH
                / results.values().stream().mapToDouble(Spread::max).max().orElseThrow();
        int zero = left + NAME_WIDTH;
        int y = top + HEADING_HEIGHT;
        for (Map.Entry<String, Spread> result : results.entrySet()) {
            boolean ours = result.getKey().equals(Peers.STAVE);
            Spread spread = result.getValue();
            text(ours ? "ours" : "", left, y + 13, comparison.name(result.getKey()));
            body.append(format(
                    "<rect class=\"%s\" x=\"%d\" y=\"%d\" width=\"%.1f\" height=\"%d\"/>\n",
                    ours ? "stave" : "peer", zero, y, Math.max(1, scale * spread.median()), BAR_HEIGHT));
            double max = zero + scale * spread.max();
            if (spread.count() > 1) {
                body.append(format(
                        "<path d=\"M%.1f %dv6m0 -3H%.1fm0 -3v6\"/>\n",
                        zero + scale * spread.min(), y + BAR_HEIGHT / 2 - 3, max));
            }
            text(ours ? "ours" : "", (int) max + 7, y + 13, panel.metric.unit().text(spread.median()));
            y += ROW_HEIGHT;
        }
        return y;
    }

    private void text(String style, int x, int y, String text) {
        body.append(label(style, x, y, text));
    }

    static String label(String style, int x, int y, String text) {
        String escaped = text.replace("&", "&amp;").replace("<", "&lt;");
        return format("<text class=\"%s\" x=\"%d\" y=\"%d\">%s</text>\n", style, x, y, escaped);
    }

    static String rule(int x, int y, int width, int height) {
        return format("<rect class=\"rule\" x=\"%d\" y=\"%d\" width=\"%d\" height=\"%d\"/>\n", x, y, width, height);
    }

    static String format(String format, Object... arguments) {
        return String.format(Locale.ROOT, format, arguments);
    }
}
