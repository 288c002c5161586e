package io.stave.server.commands;

import io.stave.cli.Suggestion;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.backup.TextFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses the {@code --config} file, which has one option per line.
 *
 * <pre>
 * # A comment; also after a value, and with ; or !
 * http-port = 7379            HTTP_PORT: 7379 is the same
 * data = "/srv/my data"       so is 'my data', or my data
 * </pre>
 *
 * <p>A backslash escapes the next character or continues the line. Ambiguous input is rejected: a server that mistook a
 * comment for part of its directory name would start without its data.
 */
final class ConfigFile {

    private static final String SPACE = "[\\s\\p{Z}\\u200b\\ufeff]";
    private static final Pattern SPACES = Pattern.compile(SPACE);
    private static final Pattern EDGES = Pattern.compile("^" + SPACE + "+|" + SPACE + "+$");
    private static final Pattern SETTING = Pattern.compile(
            "(?:--)?(?<name>[A-Za-z0-9_-]+)(?:" + SPACE + "*[=:]|" + SPACE + "|$)" + SPACE + "*(?<value>.*)");
    private static final String COMMENTS = "#;!";
    private static final int HEX = 16;

    /** Safety options for which an empty value is a mistake, since it would silently turn them off. */
    private static final Set<String> REQUIRE_VALUE = Set.of("allow", "backup", "quota", "rate", "tls-cert", "tls-key");

    /**
     * One parsed line.
     *
     * @param place the line's location, for messages
     * @param name the option name without leading hyphens
     * @param value empty if the line has none
     */
    record Setting(String place, String name, String value) {}

    private final Path path;
    private final Collection<String> names;
    private final List<Setting> settings = new ArrayList<>();
    private String place = "";

    private ConfigFile(Path path, Collection<String> names) {
        this.path = path;
        this.names = names;
    }

    /**
     * Reads a file.
     *
     * @param names the valid option names
     * @throws CommandException if a line is ambiguous or names an unknown option
     */
    static List<Setting> read(Path path, Collection<String> names) throws IOException {
        ConfigFile file = new ConfigFile(path, names);
        file.parse(TextFile.read(path).lines().toList());
        return file.settings;
    }

    private void parse(List<String> lines) {
        for (int i = 0; i < lines.size(); i++) {
            String line = stripped(lines.get(i));
            if (line.isEmpty() || COMMENTS.indexOf(line.charAt(0)) >= 0) {
                continue;
            }
            place = "line " + (i + 1) + " of " + path;
            while (isContinued(lines.get(i)) && i + 1 < lines.size()) {
                i++;
                String next = stripped(lines.get(i));
                Matcher other = SETTING.matcher(next);
                if (other.matches() && names.contains(normalize(other.group("name")))) {
                    throw syntaxError("the backslash at the end joins the next line to this one");
                }
                line = line.substring(0, line.length() - 1) + next;
            }
            settings.add(setting(line));
        }
    }

    private static String stripped(String line) {
        return EDGES.matcher(line).replaceAll("");
    }

    private static boolean isContinued(String line) {
        int end = line.length();
        while (end > 0 && line.charAt(end - 1) == '\\') {
            end--;
        }
        return (line.length() - end) % 2 == 1;
    }

    private static String normalize(String name) {
        return name.toLowerCase(Locale.ROOT).replace('_', '-');
    }

    private Setting setting(String line) {
        Matcher matcher = SETTING.matcher(line);
        if (!matcher.matches()) {
            throw syntaxError("expected a setting like 'http-port = 7379'");
        }
        String name = normalize(matcher.group("name"));
        if (!names.contains(name)) {
            throw syntaxError("there is no option '" + matcher.group("name") + "'" + Suggestion.of(name, names));
        }
        String written = matcher.group("value");
        String value = value(written);
        if (name.equals("data") && value.isEmpty()) {
            throw syntaxError("the name of the directory is missing");
        }
        if (REQUIRE_VALUE.contains(name) && value.replace(",", "").isBlank()) {
            throw syntaxError("'" + name + "' has no value; remove the line to run without it");
        }
        if (name.equals("data") && !value.equals(written) && isDirectory(written)) {
            throw syntaxError("this means the directory '" + value + "', but there is also one literally named '"
                    + written + "': if that one has the data, rename it");
        }
        return new Setting(place, name, value);
    }

    private static boolean isDirectory(String name) {
        try {
            return Files.isDirectory(Path.of(name));
        } catch (InvalidPathException e) {
            return false;
        }
    }

    /** Strips quotes, escapes and a trailing comment. */
    private String value(String written) {
        StringBuilder value = new StringBuilder();
        int end = 0; // length without trailing spaces
        char quote = 0;
        boolean closed = false;
        for (int i = 0; i < written.length(); i++) {
            char next = written.charAt(i);
            if (next == '\\' && quote != '\'') {
                i = unescape(written, i + 1, value);
            } else if (next == quote) {
                quote = 0;
                closed = true;
            } else if (quote != 0) {
                value.append(next);
            } else if ((next == '"' || next == '\'') && (end == 0 || ",=".indexOf(value.charAt(end - 1)) >= 0)) {
                quote = next;
            } else if (isComment(written, i, closed)) {
                break;
            } else if (isSpace(next)) {
                value.append(next);
                continue;
            } else if ((closed && ",=".indexOf(next) < 0) || "\"“”„«»".indexOf(next) >= 0) {
                throw syntaxError("quotes must enclose the whole value, as in \"my data\"");
            } else {
                closed = false;
                value.append(next);
            }
            end = value.length();
        }
        if (quote != 0) {
            throw syntaxError("a quote is not closed");
        }
        value.setLength(end);
        if (value.chars().anyMatch(Character::isISOControl)) {
            throw syntaxError("there is a control character in the value");
        }
        if (value.indexOf(String.valueOf(TextFile.REPLACEMENT_CHAR)) >= 0) {
            throw syntaxError("this is not UTF-8: save the file with that encoding");
        }
        return value.toString();
    }

    private static boolean isSpace(char character) {
        return SPACES.matcher(String.valueOf(character)).matches();
    }

    /** A semicolon at the end of the line also counts, since other languages end statements that way. */
    private static boolean isComment(String written, int at, boolean closed) {
        char sign = written.charAt(at);
        boolean alone = at == 0 || closed || isSpace(written.charAt(at - 1));
        return ((sign == '#' || sign == '!') && alone) || (sign == ';' && (alone || at == written.length() - 1));
    }

    /** Appends the escape after a backslash and returns the index of its last character. */
    private int unescape(String written, int at, StringBuilder value) {
        char next = at < written.length() ? written.charAt(at) : 'x';
        if (next == 'u' && written.substring(at + 1).matches("[0-9a-fA-F]{4}.*")) {
            value.append((char) Integer.parseInt(written.substring(at + 1, at + 5), HEX));
            return at + 4;
        }
        if (Character.isLetterOrDigit(next)) {
            throw syntaxError("a backslash escapes the following symbol; for a literal backslash, write two");
        }
        value.append(next);
        return at;
    }

    private CommandException syntaxError(String reason) {
        return new CommandException(ExitCode.USAGE, place + ": " + reason);
    }
}
