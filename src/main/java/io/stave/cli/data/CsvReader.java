package io.stave.cli.data;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An RFC 4180 parser with a configurable separator. A quoted cell may contain separators, line breaks and doubled
 * quotes. Spaces around the quotes are ignored.
 */
final class CsvReader {

    private static final int END = -1;

    private final TextInput input;
    private final char separator;

    /** Whether every separator is followed by a space, which is then stripped from unquoted cells too. */
    private final boolean spaceAfterSeparator;

    private final char[] text = new char[1 << 12];
    private int at;
    private int end;
    private long line;
    private int length;

    /** Starts reading at the next line. */
    CsvReader(TextInput input, char separator, boolean blankFollows) {
        this.input = input;
        this.separator = separator;
        this.spaceAfterSeparator = blankFollows;
    }

    /** Returns the line on which the last row started. */
    long line() {
        return line;
    }

    /**
     * Reads a row.
     *
     * @return its cells, or null at the end of the input
     * @throws MalformedEntryException if the quoting is invalid; any further row starts on the next line
     */
    @Nullable
    List<String> next() throws IOException {
        at = end;
        length = 0;
        int c = read();
        line = input.line();
        if (c == END) {
            return null;
        }
        List<String> cells = new ArrayList<>();
        StringBuilder cell = new StringBuilder();
        while (true) {
            cell.setLength(0);
            for (; c == ' '; c = read()) {
                cell.append(' ');
            }
            if (c == '"') {
                cell.setLength(0);
                c = quoted(cell);
            } else {
                if (spaceAfterSeparator && !cells.isEmpty() && !cell.isEmpty()) {
                    cell.setLength(cell.length() - 1);
                }
                for (; c != separator && !isLineEnd(c); c = read()) {
                    cell.append((char) c);
                }
            }
            cells.add(cell.toString());
            if (c != separator) {
                input.skipLine(); // at most the LF of a CRLF remains
                return cells;
            }
            c = read();
        }
    }

    /** Reads a cell after its opening quote. Returns the first non-space character after the closing quote. */
    private int quoted(StringBuilder cell) throws IOException {
        while (true) {
            int c = read();
            if (c == END) {
                throw new MalformedEntryException("unterminated quote");
            }
            if (c == '"') {
                c = read();
                if (c != '"') {
                    while (c == ' ') {
                        c = read();
                    }
                    if (c != separator && !isLineEnd(c)) {
                        throw new MalformedEntryException(
                                "'" + (char) c + "' follows a closing quote; quotes inside a cell must be doubled");
                    }
                    return c;
                }
            }
            cell.append((char) c);
        }
    }

    private static boolean isLineEnd(int c) {
        return c == '\n' || c == '\r' || c == END;
    }

    private int read() throws IOException {
        if (at == end) {
            at = 0;
            end = Math.max(input.read(text, 0, text.length), 0);
            length += end;
            if (length > TextInput.MAX_TEXT_LENGTH) {
                throw new MalformedEntryException("a row is longer than " + TextInput.MAX_TEXT_LENGTH
                        + " characters; check for an unterminated quote");
            }
            if (end == 0) {
                return END;
            }
        }
        return text[at++];
    }
}
