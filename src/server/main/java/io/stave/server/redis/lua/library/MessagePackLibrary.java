package io.stave.server.redis.lua.library;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.LuaArguments;
import io.stave.server.redis.lua.LuaFunction;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.Operators;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;

/** The {@code cmsgpack} library. */
final class MessagePackLibrary {

    /** Tables nested more deeply are encoded as nil, so that cyclic tables can be packed. */
    private static final int MAX_DEPTH = 16;

    private static final int MAX_UINT16 = 0xFFFF;

    private MessagePackLibrary() {}

    static LuaTable create() {
        LuaTable library = new LuaTable();
        library.set("_NAME", LuaString.of("cmsgpack"));
        library.set("_VERSION", LuaString.of("lua-cmsgpack 0.4.0"));
        LuaFunction.add(library, "pack", (run, with) -> {
            if (with.count() == 0) {
                throw with.badArgument(0, "MessagePack pack needs input.");
            }
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            for (Object value : with.all()) {
                write(run, value, 0, out);
            }
            return LuaFunction.values(LuaString.of(out.toByteArray()));
        });
        LuaFunction.add(library, "unpack", (run, with) -> unpack(run, with, 0, 0));
        LuaFunction.add(library, "unpack_one", (run, with) -> unpack(run, with, 1, with.integer(2, 0)));
        LuaFunction.add(library, "unpack_limit", (run, with) -> unpack(run, with, with.integer(2), with.integer(3, 0)));
        return library;
    }

    private static void number(int kind, long number, int size, ByteArrayOutputStream out) {
        out.write(kind);
        for (int i = size - 1; i >= 0; i--) {
            out.write((int) (number >>> (Byte.SIZE * i)));
        }
    }

    private static void write(LuaState run, Object value, int depth, ByteArrayOutputStream out) {
        run.step();
        run.build(Long.BYTES);
        if (value instanceof LuaString text) {
            int length = text.length();
            if (length < 32) {
                out.write(0xA0 | length);
            } else if (length <= 0xFF) {
                number(0xD9, length, 1, out);
            } else {
                number(length <= MAX_UINT16 ? 0xDA : 0xDB, length, length <= MAX_UINT16 ? 2 : 4, out);
            }
            run.build(2L * length);
            out.writeBytes(text.bytes());
        } else if (value instanceof Boolean flag) {
            out.write(flag ? 0xC3 : 0xC2);
        } else if (value instanceof Double number) {
            write(number, out);
        } else if (value instanceof LuaTable table && depth < MAX_DEPTH) {
            write(run, table, depth, out);
        } else {
            out.write(0xC0);
        }
    }

    private static void write(double number, ByteArrayOutputStream out) {
        if (number != Math.rint(number) || number < -0x1p63 || number >= 0x1p63) {
            if ((float) number == number) {
                number(0xCA, Float.floatToRawIntBits((float) number), 4, out);
            } else {
                number(0xCB, Double.doubleToRawLongBits(number), 8, out);
            }
            return;
        }
        long whole = (long) number;
        if (whole >= -32 && whole <= 0x7F) {
            out.write((int) whole);
        } else if (whole >= 0) {
            int size = whole <= 0xFF ? 0 : whole <= MAX_UINT16 ? 1 : whole <= 0xFFFFFFFFL ? 2 : 3;
            number(0xCC + size, whole, 1 << size, out);
        } else {
            int size = whole >= Byte.MIN_VALUE ? 0 : whole >= Short.MIN_VALUE ? 1 : whole >= Integer.MIN_VALUE ? 2 : 3;
            number(0xD0 + size, whole, 1 << size, out);
        }
    }

    private static void write(LuaState run, LuaTable table, int depth, ByteArrayOutputStream out) {
        int[] count = {0};
        int length = JsonLibrary.arrayLength(run, table, count);
        if (length == count[0] && length >= 0) {
            if (length <= 15) {
                out.write(0x90 | length);
            } else {
                number(length <= MAX_UINT16 ? 0xDC : 0xDD, length, length <= MAX_UINT16 ? 2 : 4, out);
            }
            for (int i = 1; i <= length; i++) {
                write(run, table.get(i), depth + 1, out);
            }
            return;
        }
        int entries = 0;
        for (Object[] next = BaseLibrary.next(run, table, NIL);
                next[0] != NIL;
                next = BaseLibrary.next(run, table, next[0])) {
            entries++;
        }
        if (entries <= 15) {
            out.write(0x80 | entries);
        } else {
            number(entries <= MAX_UINT16 ? 0xDE : 0xDF, entries, entries <= MAX_UINT16 ? 2 : 4, out);
        }
        for (Object[] next = BaseLibrary.next(run, table, NIL);
                next[0] != NIL;
                next = BaseLibrary.next(run, table, next[0])) {
            write(run, next[0], depth + 1, out);
            write(run, next[1], depth + 1, out);
        }
    }

    private static Object[] unpack(LuaState run, LuaArguments with, int limit, int offset) {
        LuaString data = with.string(1);
        if (limit < 0 || offset < 0) {
            throw run.error(
                    "Invalid request to unpack with offset of " + offset + " and limit of " + data.length() + ".");
        }
        if (offset > data.length()) {
            throw run.error("Start offset " + offset + " greater than input length " + data.length() + ".");
        }
        Reader reader = new Reader(run, data, offset);
        List<Object> found = new ArrayList<>();
        while (reader.at < data.length() && (limit == 0 || found.size() < limit)) {
            found.add(reader.read());
        }
        if (limit > 0) {
            found.add(0, reader.at == data.length() ? -1.0 : (double) reader.at);
        }
        return found.toArray();
    }

    /** Decodes consecutive values. */
    private static final class Reader {
        private final LuaState run;
        private final LuaString data;
        private int at;
        private int depth;

        Reader(LuaState run, LuaString data, int at) {
            this.run = run;
            this.data = data;
            this.at = at;
        }

        private void need(long bytes) {
            if (bytes < 0 || bytes > data.length() - at) {
                throw run.error("Missing bytes in input.");
            }
        }

        private long number(int size) {
            need(size);
            long number = 0;
            for (int i = 0; i < size; i++) {
                number = number << Byte.SIZE | data.at(at++);
            }
            return number;
        }

        private Object text(long length) {
            need(length);
            run.build(length);
            at += (int) length;
            return data.substring(at - (int) length, at);
        }

        Object read() {
            run.step();
            run.build(LuaTable.ENTRY_BYTES);
            int kind = (int) number(1);
            if (kind < 0x80 || kind >= 0xE0) {
                return (double) (byte) kind;
            }
            if (kind < 0xA0) {
                return kind < 0x90 ? map(kind & 0xF) : array(kind & 0xF);
            }
            if (kind < 0xC0) {
                return text(kind & 0x1F);
            }
            return switch (kind) {
                case 0xC0 -> NIL;
                case 0xC2 -> false;
                case 0xC3 -> true;
                case 0xCA -> (double) Float.intBitsToFloat((int) number(4));
                case 0xCB -> Double.longBitsToDouble(number(8));
                case 0xCC, 0xCD, 0xCE -> (double) number(1 << (kind - 0xCC));
                case 0xCF -> unsigned(number(8));
                case 0xD0 -> (double) (byte) number(1);
                case 0xD1 -> (double) (short) number(2);
                case 0xD2 -> (double) (int) number(4);
                case 0xD3 -> (double) number(8);
                case 0xC4, 0xD9 -> text(number(1));
                case 0xC5, 0xDA -> text(number(2));
                case 0xC6, 0xDB -> text(number(4));
                case 0xDC -> array(number(2));
                case 0xDD -> array(number(4));
                case 0xDE -> map(number(2));
                case 0xDF -> map(number(4));
                default -> throw run.error("Bad data format in input.");
            };
        }

        private static double unsigned(long number) {
            return number >= 0 ? number : (number >>> 1) * 2.0 + (number & 1);
        }

        private void enter() {
            if (++depth > 1_000) {
                throw run.error("Bad data format in input.");
            }
        }

        private LuaTable array(long length) {
            enter();
            LuaTable table = new LuaTable();
            for (int i = 1; i <= length; i++) {
                table.set(i, read());
            }
            depth--;
            return table;
        }

        private LuaTable map(long length) {
            enter();
            LuaTable table = new LuaTable();
            for (long i = 0; i < length; i++) {
                Object key = Operators.key(run, read());
                table.set(key, read());
            }
            depth--;
            return table;
        }
    }
}
