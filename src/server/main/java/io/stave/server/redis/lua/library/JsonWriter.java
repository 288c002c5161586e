package io.stave.server.redis.lua.library;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.LuaNumbers;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.Operators;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;

/** Encodes Lua values as JSON. */
final class JsonWriter {

    private static final String ESCAPED = "\"\\/\b\f\n\r\t";
    private static final String ESCAPE_LETTERS = "\"\\/bfnrt";

    private final LuaState run;
    private final JsonLibrary.Options options;
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private int depth;

    JsonWriter(LuaState run, JsonLibrary.Options options) {
        this.run = run;
        this.options = options;
    }

    LuaString write(Object value) {
        append(value);
        return LuaString.of(out.toByteArray());
    }

    private void text(String text) {
        run.build(2L * text.length());
        out.writeBytes(text.getBytes(StandardCharsets.US_ASCII));
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private void append(Object value) {
        run.step();
        if (value instanceof LuaString string) {
            quote(string);
        } else if (value instanceof Double number) {
            number(number);
        } else if (value instanceof Boolean || value == NIL || value == JsonLibrary.NULL) {
            text(value instanceof Boolean ? value.toString() : "null");
        } else if (value instanceof LuaTable table) {
            if (++depth > options.writeDepth) {
                throw run.error("Cannot serialise, excessive depth (" + depth + ")");
            }
            int[] count = {0};
            int length = JsonLibrary.arrayLength(run, table, count);
            boolean isSparse = options.sparseRatio > 0
                    && length > (long) count[0] * options.sparseRatio
                    && length > options.sparseSafe;
            if (isSparse && !options.convertsSparse) {
                throw run.error("Cannot serialise table: excessively sparse array");
            }
            if (length > 0 && !isSparse) {
                array(table, length);
            } else {
                object(table);
            }
            depth--;
        } else {
            throw run.error("Cannot serialise " + Operators.type(value) + ": type not supported");
        }
    }

    private void number(double number) {
        if (!Double.isNaN(number) && !Double.isInfinite(number)) {
            text(LuaNumbers.general(number, options.digits, false));
        } else if (options.writesInvalidAsNull) {
            text("null");
        } else if (options.writesInvalid) {
            text(LuaNumbers.special(number));
        } else {
            throw run.error("Cannot serialise number: must not be NaN or Inf");
        }
    }

    private void array(LuaTable table, int length) {
        out.write('[');
        for (int i = 1; i <= length; i++) {
            if (i > 1) {
                out.write(',');
            }
            append(table.get(i));
        }
        out.write(']');
    }

    private void object(LuaTable table) {
        char before = '{';
        for (Object[] next = BaseLibrary.next(run, table, NIL);
                next[0] != NIL;
                next = BaseLibrary.next(run, table, next[0])) {
            out.write(before);
            before = ',';
            if (next[0] instanceof Double number) {
                out.write('"');
                number(number);
                out.write('"');
            } else if (next[0] instanceof LuaString key) {
                quote(key);
            } else {
                throw run.error(
                        "Cannot serialise " + Operators.type(next[0]) + ": table key must be a number or string");
            }
            out.write(':');
            append(next[1]);
        }
        text(before == '{' ? "{}" : "}");
    }

    private void quote(LuaString string) {
        run.build(2L * string.length());
        out.write('"');
        for (byte one : string.bytes()) {
            int place = ESCAPED.indexOf(one);
            if (place >= 0) {
                out.write('\\');
                out.write(ESCAPE_LETTERS.charAt(place));
            } else if ((one >= 0 && one < ' ') || one == 0x7F) {
                out.writeBytes(String.format("\\u%04x", one).getBytes(StandardCharsets.US_ASCII));
            } else {
                out.write(one);
            }
        }
        out.write('"');
    }
}
