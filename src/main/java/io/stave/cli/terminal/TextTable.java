package io.stave.cli.terminal;

import java.util.ArrayList;
import java.util.List;

/** A text table with left-aligned text and right-aligned numbers. Each column is as wide as its widest cell. */
public final class TextTable {

    private static final String GAP = "  ";

    private final List<String> headers = new ArrayList<>();
    private final List<Boolean> numbers = new ArrayList<>();
    private final List<List<String>> rows = new ArrayList<>();

    /** Creates an empty table. A header that starts with {@code >} marks a numeric column. */
    public TextTable(String... columns) {
        for (String column : columns) {
            boolean number = column.startsWith(">");
            headers.add(number ? column.substring(1) : column);
            numbers.add(number);
        }
    }

    /** Adds a row. Cells may be styled; escape sequences do not count toward their width. */
    public TextTable row(String... cells) {
        rows.add(List.of(cells));
        return this;
    }

    public boolean isEmpty() {
        return rows.isEmpty();
    }

    /** Renders the table, header first. */
    public List<String> lines(Style style) {
        int[] widths = new int[headers.size()];
        for (int i = 0; i < widths.length; i++) {
            int column = i;
            widths[i] = Math.max(
                    headers.get(i).length(),
                    rows.stream().mapToInt(row -> width(row.get(column))).max().orElse(0));
        }
        List<String> lines = new ArrayList<>();
        lines.add(style.dim(line(headers, widths)));
        rows.forEach(row -> lines.add(line(row, widths)));
        return lines;
    }

    private String line(List<String> cells, int[] widths) {
        StringBuilder line = new StringBuilder();
        for (int i = 0; i < widths.length; i++) {
            String cell = cells.get(i);
            String padding = " ".repeat(widths[i] - width(cell));
            line.append(i == 0 ? "" : GAP).append(numbers.get(i) ? padding + cell : cell + padding);
        }
        return line.toString().stripTrailing();
    }

    private static int width(String cell) {
        return cell.replaceAll("\u001b\\[[0-9;]*m", "").length();
    }
}
