package io.stave.server.redis.lua.library;

import io.stave.server.redis.lua.Arguments;
import io.stave.server.redis.lua.Function;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.Table;
import java.util.function.IntBinaryOperator;

/** The library {@code bit}: operations on the last 32 bits of numbers. */
final class BitLibrary {

    private static final int MOST_DIGITS = 8;

    private BitLibrary() {}

    static Table create() {
        Table library = new Table();
        Function.add(library, "tobit", (run, with) -> Function.values((double) bits(with, 1)));
        Function.add(library, "bnot", (run, with) -> Function.values((double) ~bits(with, 1)));
        Function.add(library, "bswap", (run, with) -> Function.values((double) Integer.reverseBytes(bits(with, 1))));
        Function.add(library, "tohex", (run, with) -> {
            int digits = with.has(2) ? bits(with, 2) : MOST_DIGITS;
            String all = String.format(digits < 0 ? "%08X" : "%08x", bits(with, 1));
            return Function.values(
                    LuaString.of(all.substring(MOST_DIGITS - (int) Math.min(MOST_DIGITS, Math.abs((long) digits)))));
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

    private static int bits(Arguments with, int index) {
        double number = Math.rint(with.number(index));
        return (int) (long) (Math.abs(number) < 0x1p62 ? number : number % 0x1p32);
    }

    private static void fold(Table library, String name, IntBinaryOperator operator) {
        Function.add(library, name, (run, with) -> {
            int result = bits(with, 1);
            for (int i = 2; i <= with.count(); i++) {
                result = operator.applyAsInt(result, bits(with, i));
            }
            return Function.values((double) result);
        });
    }

    private static void shift(Table library, String name, IntBinaryOperator operator) {
        Function.add(
                library,
                name,
                (run, with) -> Function.values((double) operator.applyAsInt(bits(with, 1), bits(with, 2) & 31)));
    }
}
