package io.stave.cli.data;

import io.stave.cli.common.CommandException;
import io.stave.cli.data.EntryBuilder.Field;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Reads entries from CSV, TSV and similar tables. The header is the first line that names a key column and a value
 * column; it also determines the separator. Lines above it are skipped as a title.
 */
final class CsvEntries {

    private static final String SEPARATORS = ",;\t|";

    /** Limit on the non-blank lines searched for the header. */
    private static final int MAX_TITLE_LINES = 20;

    /** Horizontal rules and row counts, as printed by database clients. */
    private static final Pattern DECORATION = Pattern.compile("[-+=: ]*---[-+=: ]*|\\(\\d+ rows?\\)");

    /** The start of an object, or of an array of objects. */
    private static final Pattern JSON = Pattern.compile("\\s*(\\[\\s*)?(\\{\\s*(\"|$)|\\[\\s*$)");

    private final TextInput input;
    private final EntryBuilder entry;
    private char separator = ',';
    private boolean spaceAfterSeparator;

    /** Whether this is an ASCII table with {@code |} borders, whose cells are padded with spaces. */
    private boolean asciiTable;

    /** The builder maps column names to fields. */
    CsvEntries(TextInput input, EntryBuilder entry) {
        this.input = input;
        this.entry = entry;
    }

    /** Finds the header and returns the number of non-blank lines above it. */
    int findHeader() throws IOException {
        String first = "";
        int above = 0;
        long firstJson = 0;
        for (String line = input.nextLine(); line != null && above < MAX_TITLE_LINES; line = input.nextLine()) {
            if (line.isBlank()) {
                continue;
            }
            if (isHeader(line)) {
                boolean unused = input.unreadLine();
                return above;
            }
            first = above == 0 ? "line " + input.line() + " is: " + EntryBuilder.excerpt(line) : first;
            if (firstJson == 0 && JSON.matcher(line).lookingAt()) {
                firstJson = input.line();
            }
            above++;
        }
        if (above == 0) {
            return 0; // an empty file has no entries
        }
        if (firstJson > 0) {
            throw new CommandException(
                    ExitCode.FAILED,
                    "JSON allows no comment or title, but " + first + "\nRemove the text above line " + firstJson
                            + ", where the JSON begins.");
        }
        throw new CommandException(
                ExitCode.FAILED,
                "the file is neither JSON nor a table with columns for keys and values; " + first
                        + "\nA table needs a header with the columns 'key' and 'value', or those given by --key-field and --value-field.");
    }

    private boolean isHeader(String line) {
        for (int i = 0; i < SEPARATORS.length(); i++) {
            char candidate = SEPARATORS.charAt(i);
            String[] names = line.strip().split(Pattern.quote(String.valueOf(candidate)), -1);
            List<Field> fields = Arrays.stream(names)
                    .map(name -> entry.field(name.strip().replaceAll("^\"|\"$", "")))
                    .toList();
            if ((fields.contains(Field.KEY) || fields.contains(Field.KEY64))
                    && (fields.contains(Field.VALUE) || fields.contains(Field.VALUE64))) {
                separator = candidate;
                spaceAfterSeparator = Arrays.stream(names).skip(1).allMatch(name -> name.startsWith(" "));
                asciiTable = candidate == '|' && line.contains(" |");
                return true;
            }
        }
        return false;
    }

    /** Reads from the header to the end of the file, calling {@code step} after each row. */
    void read(EntryWriter writer, Runnable step) throws IOException {
        CsvReader rows = new CsvReader(input, separator, spaceAfterSeparator);
        List<String> names = null;
        boolean more = true;
        while (more) {
            try {
                List<String> cells = rows.next();
                if (names == null) {
                    names = cells;
                } else if (cells != null && !cells.stream().allMatch(String::isBlank) && !isDecoration(cells)) {
                    put(names, asciiTable ? cells.stream().map(String::strip).toList() : cells, rows.line(), writer);
                }
                more = cells != null;
            } catch (MalformedEntryException e) {
                more = recover(rows.line(), String.valueOf(e.getMessage()), writer);
            } catch (OutOfMemoryError e) {
                writer.reject(rows.line(), TextInput.OUT_OF_MEMORY_MESSAGE + "; check for an unterminated quote");
                more = false;
            }
            step.run();
        }
    }

    private boolean isDecoration(List<String> cells) {
        return asciiTable && DECORATION.matcher(String.join("", cells)).matches();
    }

    /**
     * Skips a malformed row. Returns false if the next line might be inside a quoted value, in which case reading must
     * stop.
     */
    private boolean recover(long line, String why, EntryWriter writer) throws IOException {
        String last = input.lastLine();
        boolean closed = input.line() == line
                && !last.isEmpty()
                && last.chars().filter(c -> c == '"').count() % 2 == 0;
        writer.reject(line, why + (closed ? "" : "; the rest of the file was not read"));
        input.skipLine();
        return closed;
    }

    private static String columns(List<String> cells, List<String> names) {
        return "row has " + Units.counted(cells.size(), "column") + ", but the header has " + names.size();
    }

    private void put(List<String> names, List<String> cells, long line, EntryWriter writer) throws IOException {
        entry.begin();
        boolean hasKeyCell = false;
        boolean hasValueCell = false;
        for (int i = 0; i < names.size(); i++) {
            Field field = entry.name(names.get(i));
            if (i < cells.size()) {
                hasKeyCell |= field == Field.KEY || field == Field.KEY64;
                hasValueCell |= field == Field.VALUE || field == Field.VALUE64;
                if (!cells.get(i).isEmpty()) {
                    entry.set(field, cells.get(i));
                }
            }
        }
        if (!hasKeyCell || !hasValueCell) {
            entry.reject(columns(cells, names) + "; empty cells still need a separator");
        }
        // Apply empty cells last: a table may have both text and base64 columns, of which each row uses one.
        if (hasKeyCell && entry.key() == null) {
            entry.set(Field.KEY, "");
        }
        if (hasValueCell && !entry.hasValue()) {
            entry.set(Field.VALUE, "");
        }
        if (cells.stream().skip(names.size()).anyMatch(cell -> !cell.isBlank())) {
            entry.reject(columns(cells, names) + "; a cell that contains the separator must be quoted");
        }
        try {
            writer.put(entry.end());
        } catch (MalformedEntryException e) {
            writer.reject(line, String.valueOf(e.getMessage()));
        }
    }
}
