package io.stave.server.redis.lua.library;

import io.stave.server.redis.lua.LuaArguments;
import io.stave.server.redis.lua.LuaFunction;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import java.util.function.IntBinaryOperator;

/** The {@code bit} library: bitwise operations on the low 32 bits of numbers. */
final class BitLibrary {

    private static final int MAX_HEX_DIGITS = 8;

    private BitLibrary() {}

    static LuaTable create() {
        LuaTable library = new LuaTable();
        LuaFunction.add(library, "tobit", (run, with) -> LuaFunction.values((double) bits(with, 1)));
        LuaFunction.add(library, "bnot", (run, with) -> LuaFunction.values((double) ~bits(with, 1)));
        LuaFunction.add(
                library, "bswap", (run, with) -> LuaFunction.values((double) Integer.reverseBytes(bits(with, 1))));
        LuaFunction.add(library, "tohex", (run, with) -> {
            int digits = with.has(2) ? bits(with, 2) : MAX_HEX_DIGITS;
            String all = String.format(digits < 0 ? "%08X" : "%08x", bits(with, 1));
            return LuaFunction.values(LuaString.of(
                    all.substring(MAX_HEX_DIGITS - (int) Math.min(MAX_HEX_DIGITS, Math.abs((long) digits)))));
        });
        fold(library, "band", (a, b) -> a & b);
        fold(library, "bor", (a, b) -> a | b);
        fold(library, "bxor", (a, b) -> a ^ b);
        shift(library, "lshift", (bits, by) -> bits << by);
        shift(library, "rshift", (bits, by) -> bits >>> by);
        shift(library, "arshift", (bits, by) -> bits >> by);
        shift(library, "rol", Integer::rotateLeft);
        shift(library, "ror", Integer::rotateRight);
        return library;
    }

    private static int bits(LuaArguments with, int index) {
        double number = Math.rint(with.number(index));
        return (int) (long) (Math.abs(number) < 0x1p62 ? number : number % 0x1p32);
    }

    private static void fold(LuaTable library, String name, IntBinaryOperator operator) {
        LuaFunction.add(library, name, (run, with) -> {
            int result = bits(with, 1);
            for (int i = 2; i <= with.count(); i++) {
                result = operator.applyAsInt(result, bits(with, i));
            }
            return LuaFunction.values((double) result);
        });
    }

    private static void shift(LuaTable library, String name, IntBinaryOperator operator) {
        LuaFunction.add(
                library,
                name,
                (run, with) -> LuaFunction.values((double) operator.applyAsInt(bits(with, 1), bits(with, 2) & 31)));
    }
}
