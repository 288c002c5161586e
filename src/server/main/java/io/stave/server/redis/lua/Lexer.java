package io.stave.server.redis.lua;

import io.stave.server.redis.lua.Script.SyntaxException;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Set;

/** Splits Lua source into tokens. */
final class Lexer {

    /** The token kinds that are not literal text. For keywords and symbols, the kind is the text itself. */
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

    private static final String ESCAPE_LETTERS = "abfnrtv";
    private static final String ESCAPE_VALUES = "\007\b\f\n\r\t\013";

    /**
     * A token.
     *
     * @param value the value of a string or number, or the text of a name
     */
    record Token(String kind, Object value, int line) {

        boolean is(String wanted) {
            return kind.equals(wanted);
        }

        String text() {
            return is(NUMBER) ? LuaNumbers.format((Double) value) : is(NAME) || is(STRING) ? value.toString() : kind;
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

    Token next() {
        skip();
        int first = character(0);
        if (first < 0) {
            return new Token(END, END, line);
        }
        if (isLetter(first)) {
            int begin = at;
            while (isLetter(character(0)) || LuaNumbers.isDigit(character(0))) {
                at++;
            }
            String name = new String(text, begin, at - begin, StandardCharsets.ISO_8859_1);
            return KEYWORDS.contains(name) ? new Token(name, name, line) : new Token(NAME, name, line);
        }
        if (LuaNumbers.isDigit(first) || (first == '.' && LuaNumbers.isDigit(character(1)))) {
            return number();
        }
        if (first == '"' || first == '\'') {
            return quoted(first);
        }
        int level = first == '[' ? level() : -1;
        if (level >= 0) {
            int begun = line;
            return new Token(STRING, longString(level, "string"), begun);
        }
        for (String symbol : SYMBOLS) {
            if (isHere(symbol)) {
                at += symbol.length();
                return new Token(symbol, symbol, line);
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
        return (character >= 'a' && character <= 'z') || (character >= 'A' && character <= 'Z') || character == '_';
    }

    /** Skips whitespace and comments. */
    private void skip() {
        while (true) {
            int next = character(0);
            if (next == '\n') {
                line++;
                at++;
            } else if (next == ' ' || (next >= '\t' && next <= '\r')) {
                at++;
            } else if (next == '-' && character(1) == '-') {
                at += 2;
                int level = character(0) == '[' ? level() : -1;
                if (level >= 0) {
                    LuaString unused = longString(level, "comment");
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

    /** Returns the number of {@code =} signs in an opening long bracket, or -1 if this is not one. */
    private int level() {
        int level = 0;
        while (character(1 + level) == '=') {
            level++;
        }
        return character(1 + level) == '[' ? level : -1;
    }

    private LuaString longString(int level, String what) {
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

    private Token quoted(int quote) {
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
        return new Token(STRING, LuaString.of(bytes.toByteArray()), line);
    }

    private int escaped() {
        int next = character(0);
        if (LuaNumbers.isDigit(next)) {
            int code = 0;
            for (int i = 0; i < 3 && LuaNumbers.isDigit(character(0)); i++) {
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
        int place = ESCAPE_LETTERS.indexOf(next);
        return place < 0 ? next : ESCAPE_VALUES.charAt(place);
    }

    private Token number() {
        int begin = at;
        while (LuaNumbers.isDigit(character(0)) || character(0) == '.') {
            at++;
        }
        if (character(0) == 'e' || character(0) == 'E') {
            at++;
            if (character(0) == '+' || character(0) == '-') {
                at++;
            }
        }
        while (isLetter(character(0)) || LuaNumbers.isDigit(character(0))) {
            at++;
        }
        String written = new String(text, begin, at - begin, StandardCharsets.ISO_8859_1);
        Double number = LuaNumbers.parse(written);
        if (number == null) {
            throw error("malformed number", line, written);
        }
        return new Token(NUMBER, number, line);
    }
}
