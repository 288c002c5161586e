package io.stave.server.redis.lua.library;

import io.stave.server.redis.lua.LuaArguments;
import io.stave.server.redis.lua.LuaFunction;
import io.stave.server.redis.lua.LuaNumbers;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;

/** The {@code struct} library, which packs and unpacks C-style binary data. */
final class StructLibrary {

    private static final int MAX_INTEGER_SIZE = 32;
    private static final int DEFAULT_ALIGNMENT = 8;

    private final LuaState run;
    private final LuaString format;
    private int at;
    private boolean isBigEndian;
    private int alignment = 1;

    private StructLibrary(LuaState run, LuaString format) {
        this.run = run;
        this.format = format;
    }

    static LuaTable create() {
        LuaTable library = new LuaTable();
        LuaFunction.add(library, "pack", (run, with) -> new StructLibrary(run, with.string(1)).pack(with));
        LuaFunction.add(library, "unpack", (run, with) -> new StructLibrary(run, with.string(1)).unpack(with));
        LuaFunction.add(library, "size", (run, with) -> {
            StructLibrary parts = new StructLibrary(run, with.string(1));
            long size = 0;
            while (parts.hasNext()) {
                int kind = parts.format.at(parts.at++);
                int length = parts.size(kind);
                if (kind == 's' || (kind == 'c' && length == 0)) {
                    throw with.badArgument(1, kind == 's' ? "variable-length format" : "variable-size format");
                }
                size += parts.padding(size, kind, length) + length;
            }
            return LuaFunction.values((double) size);
        });
        return library;
    }

    private boolean hasNext() {
        return at < format.length();
    }

    private int number(int otherwise) {
        if (!hasNext() || !LuaNumbers.isDigit(format.at(at))) {
            return otherwise;
        }
        long number = 0;
        while (hasNext() && LuaNumbers.isDigit(format.at(at))) {
            number = 10 * number + format.at(at++) - '0';
            if (number > Integer.MAX_VALUE) {
                throw run.error("integral size overflow");
            }
        }
        return (int) number;
    }

    /** Returns the size of a format item. Applies byte order and alignment options, which have size 0. */
    private int size(int kind) {
        switch (kind) {
            case 'b', 'B', 'x' -> {
                return 1;
            }
            case 'h', 'H' -> {
                return 2;
            }
            case 'f' -> {
                return 4;
            }
            case 'l', 'L', 'T', 'd' -> {
                return 8;
            }
            case 'i', 'I' -> {
                int size = number(4);
                if (size > MAX_INTEGER_SIZE) {
                    throw run.error("integral size " + size + " is larger than limit of " + MAX_INTEGER_SIZE);
                }
                return size;
            }
            case 'c' -> {
                return number(1);
            }
            case 's', ' ' -> {
                return 0;
            }
            case '>' -> isBigEndian = true;
            case '<' -> isBigEndian = false;
            case '!' -> {
                alignment = number(DEFAULT_ALIGNMENT);
                if (alignment == 0 || (alignment & alignment - 1) != 0) {
                    throw run.error("alignment is not a power of 2");
                }
            }
            default -> throw run.error("invalid format option '" + (char) kind + "'");
        }
        return 0;
    }

    private int padding(long place, int kind, int size) {
        if (size == 0 || kind == 'c') {
            return 0;
        }
        int unit = Math.min(size, alignment);
        return (int) (unit - (place & unit - 1) & unit - 1);
    }

    private Object[] pack(LuaArguments with) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int argument = 2;
        while (hasNext()) {
            int kind = format.at(at++);
            int size = size(kind);
            run.build(2L * size);
            out.writeBytes(new byte[padding(out.size(), kind, size)]);
            switch (kind) {
                case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I' -> write(whole(with.number(argument++)), size, out);
                case 'x' -> out.write(0);
                case 'f' -> write(Float.floatToRawIntBits((float) with.number(argument++)), size, out);
                case 'd' -> write(Double.doubleToRawLongBits(with.number(argument++)), size, out);
                case 'c', 's' -> {
                    LuaString text = with.string(argument++);
                    int length = size == 0 ? text.length() : size;
                    if (text.length() < length) {
                        throw with.badArgument(argument - 1, "string too short");
                    }
                    run.build(2L * length);
                    out.write(text.bytes(), 0, length);
                    if (kind == 's') {
                        out.write(0);
                    }
                }
                default -> {}
            }
        }
        return LuaFunction.values(LuaString.of(out.toByteArray()));
    }

    private static long whole(double number) {
        return number < 0x1p63 ? (long) number : (long) (number - 0x1p63) + Long.MIN_VALUE;
    }

    private void write(long number, int size, ByteArrayOutputStream out) {
        for (int i = 0; i < size; i++) {
            int place = isBigEndian ? size - 1 - i : i;
            out.write(place < Long.BYTES ? (int) (number >>> (Byte.SIZE * place)) : 0);
        }
    }

    private Object[] unpack(LuaArguments with) {
        LuaString data = with.string(2);
        int place = with.integer(3, 1) - 1;
        if (place < 0) {
            throw with.badArgument(3, "offset must be 1 or greater");
        }
        List<Object> found = new ArrayList<>();
        while (hasNext()) {
            int kind = format.at(at++);
            int size = size(kind);
            place += padding(place, kind, size);
            if ((long) place + size > data.length()) {
                throw with.badArgument(2, "data string too short");
            }
            run.build(LuaTable.ENTRY_BYTES);
            switch (kind) {
                case 'b', 'h', 'l', 'i' -> found.add((double) read(data, place, size, true));
                case 'B', 'H', 'L', 'T', 'I' -> found.add(unsigned(read(data, place, size, false)));
                case 'f' -> found.add((double) Float.intBitsToFloat((int) read(data, place, size, false)));
                case 'd' -> found.add(Double.longBitsToDouble(read(data, place, size, false)));
                case 'c' -> {
                    if (size == 0) {
                        if (found.isEmpty() || !(found.get(found.size() - 1) instanceof Double length)) {
                            throw run.error("format 'c0' needs a previous size");
                        }
                        found.remove(found.size() - 1);
                        size = length.intValue();
                        if (size < 0 || (long) place + size > data.length()) {
                            throw with.badArgument(2, "data string too short");
                        }
                    }
                    run.build(size);
                    found.add(data.substring(place, place + size));
                }
                case 's' -> {
                    int end = place;
                    while (end < data.length() && data.at(end) != 0) {
                        end++;
                    }
                    if (end == data.length()) {
                        throw with.badArgument(2, "unfinished string in data");
                    }
                    run.build(end - place);
                    found.add(data.substring(place, end));
                    size = end - place + 1;
                }
                default -> {}
            }
            place += size;
        }
        found.add((double) (place + 1));
        return found.toArray();
    }

    private long read(LuaString data, int place, int size, boolean isSigned) {
        long number = 0;
        for (int i = 0; i < Math.min(size, Long.BYTES); i++) {
            number |= (long) data.at(isBigEndian ? place + size - 1 - i : place + i) << (Byte.SIZE * i);
        }
        int unused = Long.SIZE - Byte.SIZE * size;
        return isSigned && unused > 0 ? number << unused >> unused : number;
    }

    private static double unsigned(long number) {
        return number >= 0 ? number : (number >>> 1) * 2.0 + (number & 1);
    }
}
