package io.stave.server.redis.lua;

import io.stave.server.redis.lua.Script.SyntaxException;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Set;

/** Cuts a script into words. */
final class Lexer {

    /** The kinds of words that are not the same everywhere; all others are their own kind. */
    static final String NAME = "<name>";

    static final String STRING = "<string>";
    static final String NUMBER = "<number>";
    static final String END = "<eof>";

    private static final Set<String> KEYWORDS = Set.of(
            "and",
            "break",
            "do",
            "else",
            "elseif",
            "end",
            "false",
            "for",
            "function",
            "if",
            "in",
            "local",
            "nil",
            "not",
            "or",
            "repeat",
            "return",
            "then",
            "true",
            "until",
            "while");

    private static final String[] SYMBOLS = {
        "...", "..", "==", "~=", "<=", ">=", "+", "-", "*", "/", "%", "^", "#", "<", ">", "=", "(", ")", "{", "}", "[",
        "]", ";", ":", ",", "."
    };

    private static final String SHORT = "abfnrtv";
    private static final String MEANT = "\007\b\f\n\r\t\013";

    /**
     * A word.
     *
     * @param value that of a string or a number; the text of a name
     */
    record Word(String kind, Object value, int line) {

        boolean is(String wanted) {
            return kind.equals(wanted);
        }

        String text() {
            return is(NUMBER) ? Numbers.format((Double) value) : is(NAME) || is(STRING) ? value.toString() : kind;
        }
    }

    private final byte[] text;
    private final String source;
    private int at;
    private int line = 1;

    Lexer(byte[] text, String source) {
        this.text = text;
        this.source = source;
    }

    private int character(int ahead) {
        return at + ahead < text.length ? text[at + ahead] & 0xFF : -1;
    }

    SyntaxException error(String message, int where, String near) {
        return new SyntaxException(source + ":" + where + ": " + message + " near '" + near + "'");
    }

    Word next() {
        skip();
        int first = character(0);
        if (first < 0) {
            return new Word(END, END, line);
        }
        if (isLetter(first)) {
            int begin = at;
            while (isLetter(character(0)) || Numbers.isDigit(character(0))) {
                at++;
            }
            String name = new String(text, begin, at - begin, StandardCharsets.ISO_8859_1);
            return KEYWORDS.contains(name) ? new Word(name, name, line) : new Word(NAME, name, line);
        }
        if (Numbers.isDigit(first) || first == '.' && Numbers.isDigit(character(1))) {
            return number();
        }
        if (first == '"' || first == '\'') {
            return quoted(first);
        }
        int level = first == '[' ? level() : -1;
        if (level >= 0) {
            int begun = line;
            return new Word(STRING, longText(level, "string"), begun);
        }
        for (String symbol : SYMBOLS) {
            if (isHere(symbol)) {
                at += symbol.length();
                return new Word(symbol, symbol, line);
            }
        }
        throw error("unexpected symbol", line, Character.toString(first));
    }

    private boolean isHere(String symbol) {
        for (int i = 0; i < symbol.length(); i++) {
            if (character(i) != symbol.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    private static boolean isLetter(int character) {
        return character >= 'a' && character <= 'z' || character >= 'A' && character <= 'Z' || character == '_';
    }

    /** Passes over spaces and comments. */
    private void skip() {
        while (true) {
            int next = character(0);
            if (next == '\n') {
                line++;
                at++;
            } else if (next == ' ' || next >= '\t' && next <= '\r') {
                at++;
            } else if (next == '-' && character(1) == '-') {
                at += 2;
                int level = character(0) == '[' ? level() : -1;
                if (level >= 0) {
                    LuaString unused = longText(level, "comment");
                } else {
                    while (character(0) >= 0 && character(0) != '\n') {
                        at++;
                    }
                }
            } else {
                return;
            }
        }
    }

    /** How many {@code =} there are between two brackets that open a long string; -1 if this is none. */
    private int level() {
        int level = 0;
        while (character(1 + level) == '=') {
            level++;
        }
        return character(1 + level) == '[' ? level : -1;
    }

    private LuaString longText(int level, String what) {
        int begun = line;
        at += level + 2;
        if (character(0) == '\r') {
            at++;
        }
        if (character(0) == '\n') {
            at++;
            line++;
        }
        String end = "]" + "=".repeat(level) + "]";
        int begin = at;
        while (!isHere(end)) {
            if (character(0) < 0) {
                throw error("unfinished long " + what + " (starting at line " + begun + ")", line, END);
            }
            line += character(0) == '\n' ? 1 : 0;
            at++;
        }
        LuaString found = LuaString.of(java.util.Arrays.copyOfRange(text, begin, at));
        at += end.length();
        return found;
    }

    private Word quoted(int quote) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        int begin = at++;
        while (character(0) != quote) {
            int next = character(0);
            if (next < 0 || next == '\n') {
                String near = new String(text, begin, at - begin, StandardCharsets.UTF_8);
                throw error("unfinished string", line, next < 0 ? END : near);
            }
            at++;
            bytes.write(next == '\\' ? escaped() : next);
        }
        at++;
        return new Word(STRING, LuaString.of(bytes.toByteArray()), line);
    }

    private int escaped() {
        int next = character(0);
        if (Numbers.isDigit(next)) {
            int code = 0;
            for (int i = 0; i < 3 && Numbers.isDigit(character(0)); i++) {
                code = 10 * code + character(0) - '0';
                at++;
            }
            if (code > 0xFF) {
                throw error("escape sequence too large", line, "\\" + code);
            }
            return code;
        }
        if (next < 0) {
            throw error("unfinished string", line, END);
        }
        at++;
        line += next == '\n' ? 1 : 0;
        int place = SHORT.indexOf(next);
        return place < 0 ? next : MEANT.charAt(place);
    }

    private Word number() {
        int begin = at;
        while (Numbers.isDigit(character(0)) || character(0) == '.') {
            at++;
        }
        if (character(0) == 'e' || character(0) == 'E') {
            at++;
            if (character(0) == '+' || character(0) == '-') {
                at++;
            }
        }
        while (isLetter(character(0)) || Numbers.isDigit(character(0))) {
            at++;
        }
        String written = new String(text, begin, at - begin, StandardCharsets.ISO_8859_1);
        Double number = Numbers.parse(written);
        if (number == null) {
            throw error("malformed number", line, written);
        }
        return new Word(NUMBER, number, line);
    }
}
