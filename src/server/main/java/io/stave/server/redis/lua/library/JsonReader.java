package io.stave.server.redis.lua.library;

import io.stave.server.redis.lua.LuaError;
import io.stave.server.redis.lua.LuaNumbers;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Decodes JSON into Lua values. */
final class JsonReader {

    private static final String ESCAPE_LETTERS = "\"\\/bfnrt";
    private static final String ESCAPE_VALUES = "\"\\/\b\f\n\r\t";

    private final LuaState run;
    private final JsonLibrary.Options options;
    private final LuaString text;
    private int at;
    private int depth;

    JsonReader(LuaState run, JsonLibrary.Options options, LuaString text) {
        this.options = options;
        this.run = run;
        this.text = text;
    }

    Object read() {
        if (text.length() >= 2 && (text.at(0) == 0 || text.at(1) == 0)) {
            throw run.error("JSON parser does not support UTF-16 or UTF-32");
        }
        Object value = value();
        if (peek() >= 0) {
            throw expected("the end");
        }
        return value;
    }

    /** Skips whitespace and returns the next character without consuming it, or -1 at the end. */
    private int peek() {
        while (at < text.length() && (text.at(at) == ' ' || (text.at(at) >= '\t' && text.at(at) <= '\r'))) {
            at++;
        }
        return at < text.length() ? text.at(at) : -1;
    }

    private LuaError expected(String what) {
        int next = peek();
        String found = switch (next) {
            case -1 -> "T_END";
            case '{' -> "T_OBJ_BEGIN";
            case '}' -> "T_OBJ_END";
            case '[' -> "T_ARR_BEGIN";
            case ']' -> "T_ARR_END";
            case ',' -> "T_COMMA";
            case ':' -> "T_COLON";
            case '"' -> "T_STRING";
            default ->
                isHere("true") || isHere("false")
                        ? "T_BOOLEAN"
                        : isHere("null") ? "T_NULL" : isNumber(next) ? "T_NUMBER" : "invalid token";
        };
        return run.error("Expected " + what + " but found " + found + " at character " + (at + 1));
    }

    private static boolean isNumber(int character) {
        return LuaNumbers.isDigit(character) || character == '-';
    }

    private boolean isHere(String word) {
        for (int i = 0; i < word.length(); i++) {
            if (at + i >= text.length() || text.at(at + i) != word.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    private Object value() {
        run.step();
        run.build(LuaTable.ENTRY_BYTES);
        int next = peek();
        if (next == '{' || next == '[') {
            if (++depth > options.readDepth) {
                throw run.error("Found too many nested data structures (" + depth + ") at character " + at);
            }
            LuaTable table = next == '{' ? object() : array();
            depth--;
            return table;
        }
        if (next == '"') {
            return string();
        }
        for (String word : new String[] {"true", "false", "null"}) {
            if (isHere(word)) {
                at += word.length();
                return word.equals("null") ? JsonLibrary.NULL : (Object) word.equals("true");
            }
        }
        Double number = number();
        if (number == null) {
            throw expected("value");
        }
        return number;
    }

    private @Nullable Double number() {
        int end = at;
        while (end < text.length() && (Character.isLetterOrDigit(text.at(end)) || "+-.".indexOf(text.at(end)) >= 0)) {
            end++;
        }
        String written = new String(text.bytes(), at, end - at, StandardCharsets.ISO_8859_1);
        Double number = switch (written.toLowerCase(java.util.Locale.ROOT)) {
            case "inf", "infinity", "+inf" -> Double.POSITIVE_INFINITY;
            case "-inf", "-infinity" -> Double.NEGATIVE_INFINITY;
            case "nan", "-nan" -> Double.NaN;
            default -> LuaNumbers.parse(written);
        };
        boolean isStrict = written.matches("-?(0|[1-9][0-9]*)(\\.[0-9]+)?([eE][+-]?[0-9]+)?");
        if (number == null || (!isStrict && !options.readsInvalid)) {
            return null;
        }
        at = end;
        return number;
    }

    private LuaTable array() {
        LuaTable table = new LuaTable();
        at++;
        if (peek() == ']') {
            at++;
            return table;
        }
        for (int i = 1; ; i++) {
            table.set(i, value());
            int next = peek();
            if (next != ',' && next != ']') {
                throw expected("comma or array end");
            }
            at++;
            if (next == ']') {
                return table;
            }
        }
    }

    private LuaTable object() {
        LuaTable table = new LuaTable();
        at++;
        if (peek() == '}') {
            at++;
            return table;
        }
        while (true) {
            if (peek() != '"') {
                throw expected("object key string");
            }
            LuaString key = string();
            if (peek() != ':') {
                throw expected("colon");
            }
            at++;
            table.set(key, value());
            int next = peek();
            if (next != ',' && next != '}') {
                throw expected("comma or object end");
            }
            at++;
            if (next == '}') {
                return table;
            }
        }
    }

    private LuaString string() {
        int begin = ++at;
        while (at < text.length() && text.at(at) != '"' && text.at(at) != '\\') {
            at++;
        }
        run.build(at - begin);
        if (at < text.length() && text.at(at) == '"') {
            return text.substring(begin, at++);
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(text.bytes(), begin, at - begin);
        while (at < text.length() && text.at(at) != '"') {
            int next = text.at(at++);
            if (next != '\\') {
                out.write(next);
                continue;
            }
            int kind = at < text.length() ? text.at(at++) : -1;
            int place = ESCAPE_LETTERS.indexOf(kind);
            if (kind == 'u') {
                out.writeBytes(Character.toString(character()).getBytes(StandardCharsets.UTF_8));
            } else if (place >= 0) {
                out.write(ESCAPE_VALUES.charAt(place));
            } else {
                throw run.error("Expected value but found invalid escape code at character " + (at - 1));
            }
        }
        if (at == text.length()) {
            throw run.error("Expected value but found unexpected end of string at character " + (at + 1));
        }
        at++;
        run.build(2L * out.size());
        return LuaString.of(out.toByteArray());
    }

    /** Decodes a Unicode escape, or a surrogate pair of two. */
    private int character() {
        int first = code();
        if (!Character.isHighSurrogate((char) first)) {
            return first;
        }
        if (!isHere("\\u")) {
            throw invalid();
        }
        at += 2;
        int second = code();
        if (!Character.isLowSurrogate((char) second)) {
            throw invalid();
        }
        return Character.toCodePoint((char) first, (char) second);
    }

    private int code() {
        Double code = at + 4 > text.length()
                ? null
                : LuaNumbers.parse(text.substring(at, at + 4).toString(), 16);
        if (code == null) {
            throw invalid();
        }
        at += 4;
        return code.intValue();
    }

    private LuaError invalid() {
        return run.error("Expected value but found invalid unicode escape code at character " + at);
    }
}
