package io.stave.backup.repository;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Reads the JSON of a manifest in one pass, and quotes strings for it. The library must not depend on a JSON parser.
 * Malformed input throws {@link IOException}.
 */
final class Json {

    /** A manifest has three levels. */
    static final int MAX_DEPTH = 32;

    private static final Pattern LITERAL = Pattern.compile("true|false|null|-?\\d++(\\.\\d++)?([eE][+-]?\\d++)?");

    /** Reads the value of a field. */
    interface Field {
        void read(String name) throws IOException;
    }

    /** Reads an element of an array. */
    interface Element {
        void read() throws IOException;
    }

    private final byte[] bytes;
    private int at;
    private int depth;

    Json(byte[] bytes) {
        this.bytes = bytes;
    }

    static String quote(String text) {
        StringBuilder quoted = new StringBuilder("\"");
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (c < ' ' || c > '~' || c == '"' || c == '\\') {
                quoted.append(String.format(Locale.ROOT, "\\u%04x", (int) c));
            } else {
                quoted.append(c);
            }
        }
        return quoted.append('"').toString();
    }

    void object(Field field) throws IOException {
        sequence('{', '}', () -> {
            String name = string();
            expect(':');
            field.read(name);
        });
    }

    void array(Element element) throws IOException {
        sequence('[', ']', element);
    }

    private void sequence(char open, char close, Element element) throws IOException {
        expect(open);
        if (++depth > MAX_DEPTH) {
            throw malformed("at most " + MAX_DEPTH + " levels");
        }
        if (!accept(close)) {
            do {
                element.read();
            } while (accept(','));
            expect(close);
        }
        depth--;
    }

    /** Reads an object, each of whose values is as for {@link #scalar}. */
    Map<String, String> scalars() throws IOException {
        Map<String, String> fields = new HashMap<>();
        object(name -> fields.put(name, scalar()));
        return fields;
    }

    /** Returns a string, or the text of a number or literal. An object or array is skipped, and reads as empty. */
    String scalar() throws IOException {
        switch (peek()) {
            case '"' -> {
                return string();
            }
            case '{' -> object(name -> scalar());
            case '[' -> array(this::scalar);
            default -> {
                return literal();
            }
        }
        return "";
    }

    private String literal() throws IOException {
        int from = at;
        while (at < bytes.length && ",]} \t\r\n".indexOf(bytes[at]) < 0) {
            at++;
        }
        String text = text(from);
        if (!LITERAL.matcher(text).matches()) {
            throw malformed("a value");
        }
        return text;
    }

    private String string() throws IOException {
        expect('"');
        StringBuilder value = new StringBuilder();
        for (int from = at; at < bytes.length; ) {
            if (bytes[at] == '"') {
                value.append(text(from));
                at++;
                return value.toString();
            } else if (bytes[at] == '\\') {
                value.append(text(from)).append(escape());
                from = at;
            } else {
                at++;
            }
        }
        throw malformed("the end of a string");
    }

    private char escape() throws IOException {
        int kind = at + 1 < bytes.length ? "\"\\/bfnrtu".indexOf(bytes[at + 1]) : -1;
        if (kind < 0) {
            throw malformed("an escape sequence");
        }
        at += 2;
        if (bytes[at - 1] != 'u') {
            return "\"\\/\b\f\n\r\t".charAt(kind);
        }
        int from = at;
        at = Math.min(bytes.length, at + 4);
        String digits = text(from);
        if (!digits.matches("\\p{XDigit}{4}")) {
            throw malformed("four hexadecimal digits");
        }
        return (char) Integer.parseInt(digits, 16);
    }

    private String text(int from) {
        return new String(bytes, from, at - from, StandardCharsets.UTF_8);
    }

    /** Checks that nothing follows. */
    void end() throws IOException {
        if (peek() != -1 || at < bytes.length) {
            throw malformed("the end");
        }
    }

    private int peek() {
        while (at < bytes.length && " \t\r\n".indexOf(bytes[at]) >= 0) {
            at++;
        }
        return at < bytes.length ? bytes[at] : -1;
    }

    private boolean accept(char token) {
        boolean found = peek() == token;
        at += found ? 1 : 0;
        return found;
    }

    private void expect(char token) throws IOException {
        if (!accept(token)) {
            throw malformed("'" + token + "'");
        }
    }

    private IOException malformed(String expected) {
        return new IOException("expected " + expected + " at offset " + at);
    }
}
