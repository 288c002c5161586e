package io.stave.cli.common;

import io.stave.cli.terminal.Text;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Splits the text of a tuple into its components.
 *
 * <pre>
 * tuple     = "(" list ")" | list
 * list      = component { "," component }
 * component = a string in double quotes | text without a comma, a quote or a parenthesis
 * </pre>
 *
 * <p>Spaces around a component are ignored. Within quotes, a backslash escapes a quote, a backslash, or a code point as
 * {@link Text#safe} writes it.
 */
final class TupleSyntax {

    private static final Pattern ESCAPE =
            Pattern.compile("\\\\(?:([\"\\\\])|u\\{((?:10|\\p{XDigit})?\\p{XDigit}{1,4})})");

    private final String text;
    private int at;

    private TupleSyntax(String text) {
        this.text = text;
    }

    static String quote(String string) {
        return '"' + Text.safe(string.replace("\\", "\\\\").replace("\"", "\\\"")) + '"';
    }

    /**
     * Returns at least one component, with quotes and escapes resolved.
     *
     * @throws IllegalArgumentException if the text is malformed
     */
    static List<String> split(String tuple) {
        String list = tuple.strip();
        if (list.startsWith("(")) {
            if (!list.endsWith(")")) {
                throw new IllegalArgumentException("the closing parenthesis is missing");
            }
            list = list.substring(1, list.length() - 1);
        }
        return new TupleSyntax(list).components();
    }

    private List<String> components() {
        List<String> components = new ArrayList<>();
        do {
            skipSpaces();
            components.add(take('"') ? quoted() : bare());
            skipSpaces();
        } while (take(','));
        if (at < text.length()) {
            throw new IllegalArgumentException("expected a comma before '" + text.substring(at) + "'");
        }
        return components;
    }

    private String bare() {
        int comma = text.indexOf(',', at);
        int end = comma < 0 ? text.length() : comma;
        String component = text.substring(at, end).strip();
        at = end;
        // An empty one is probably an unset shell variable.
        if (component.isEmpty()) {
            throw new IllegalArgumentException("a component is missing; write an empty string as \"\"");
        }
        if (component.chars().anyMatch(character -> "\"()".indexOf(character) >= 0)) {
            throw new IllegalArgumentException("unexpected quote or parenthesis in '" + component
                    + "'; put such a string in double quotes, and write nested tuples as one");
        }
        return component;
    }

    private String quoted() {
        StringBuilder string = new StringBuilder();
        while (!take('"')) {
            if (at == text.length()) {
                throw new IllegalArgumentException("the closing quote is missing");
            }
            string.appendCodePoint(text.charAt(at) == '\\' ? escaped() : text.charAt(at++));
        }
        return string.toString();
    }

    private int escaped() {
        Matcher escape = ESCAPE.matcher(text).region(at, text.length());
        if (!escape.lookingAt()) {
            throw new IllegalArgumentException("expected \\\", \\\\ or a code point such as \\u{1b} at a backslash");
        }
        at = escape.end();
        return escape.group(1) != null ? escape.group(1).charAt(0) : Integer.parseInt(escape.group(2), 16);
    }

    private boolean take(char expected) {
        boolean found = at < text.length() && text.charAt(at) == expected;
        at += found ? 1 : 0;
        return found;
    }

    private void skipSpaces() {
        while (at < text.length() && Character.isWhitespace(text.charAt(at))) {
            at++;
        }
    }
}
