package io.stave.server.redis.lua.library;

import io.stave.server.redis.lua.LuaArguments;
import io.stave.server.redis.lua.LuaFunction;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaTable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.DoubleUnaryOperator;

/** The {@code math} library. */
final class MathLibrary {

    private MathLibrary() {}

    static LuaTable create() {
        LuaTable library = new LuaTable();
        library.set("pi", Math.PI);
        library.set("huge", Double.POSITIVE_INFINITY);
        add(library, "abs", Math::abs);
        add(library, "ceil", Math::ceil);
        add(library, "floor", Math::floor);
        add(library, "sqrt", Math::sqrt);
        add(library, "exp", Math::exp);
        add(library, "log", Math::log);
        add(library, "log10", Math::log10);
        add(library, "sin", Math::sin);
        add(library, "cos", Math::cos);
        add(library, "tan", Math::tan);
        add(library, "asin", Math::asin);
        add(library, "acos", Math::acos);
        add(library, "atan", Math::atan);
        add(library, "sinh", Math::sinh);
        add(library, "cosh", Math::cosh);
        add(library, "tanh", Math::tanh);
        add(library, "deg", Math::toDegrees);
        add(library, "rad", Math::toRadians);
        LuaFunction.add(
                library, "atan2", (run, with) -> LuaFunction.values(Math.atan2(with.number(1), with.number(2))));
        LuaFunction.add(library, "pow", (run, with) -> LuaFunction.values(Math.pow(with.number(1), with.number(2))));
        LuaFunction.Body remainder = (run, with) -> LuaFunction.values(with.number(1) % with.number(2));
        LuaFunction.add(library, "fmod", remainder);
        LuaFunction.add(library, "mod", remainder);
        LuaFunction.add(library, "modf", (run, with) -> {
            double number = with.number(1);
            double whole = number < 0 ? Math.ceil(number) : Math.floor(number);
            return new Object[] {whole, Double.isInfinite(number) ? 0.0 : number - whole};
        });
        LuaFunction.add(
                library, "ldexp", (run, with) -> LuaFunction.values(with.number(1) * Math.pow(2, with.integer(2))));
        LuaFunction.add(library, "frexp", (run, with) -> {
            double number = with.number(1);
            if (number == 0 || Double.isNaN(number) || Double.isInfinite(number)) {
                return new Object[] {number, 0.0};
            }
            int exponent = Math.getExponent(number) + 1;
            return new Object[] {number / Math.pow(2, exponent), (double) exponent};
        });
        LuaFunction.add(library, "max", (run, with) -> {
            double max = with.number(1);
            for (int i = 2; i <= with.count(); i++) {
                max = with.number(i) > max ? with.number(i) : max;
            }
            return LuaFunction.values(max);
        });
        LuaFunction.add(library, "min", (run, with) -> {
            double min = with.number(1);
            for (int i = 2; i <= with.count(); i++) {
                min = with.number(i) < min ? with.number(i) : min;
            }
            return LuaFunction.values(min);
        });
        LuaFunction.add(library, "random", (run, with) -> LuaFunction.values(random(run, with)));
        LuaFunction.add(library, "randomseed", (run, with) -> {
            generator(run).seed(with.integer(1));
            return LuaFunction.NO_VALUES;
        });
        return library;
    }

    private static void add(LuaTable library, String name, DoubleUnaryOperator function) {
        LuaFunction.add(library, name, (run, with) -> LuaFunction.values(function.applyAsDouble(with.number(1))));
    }

    private static Generator generator(LuaState run) {
        return run.libraryState(
                Generator.class, () -> new Generator(ThreadLocalRandom.current().nextInt()));
    }

    private static double random(LuaState run, LuaArguments with) {
        double random = generator(run).next();
        if (with.count() == 0) {
            return random;
        }
        if (with.count() > 2) {
            throw run.error("wrong number of arguments");
        }
        int min = with.count() == 1 ? 1 : with.integer(1);
        int max = with.integer(with.count());
        if (min > max) {
            throw with.badArgument(with.count(), "interval is empty");
        }
        return Math.floor(random * ((double) max - min + 1)) + min;
    }

    /** Redis's random number generator, so that a given seed yields the same sequence. */
    static final class Generator {
        private static final long FACTOR = 0x5DEECE66DL;
        private static final long MASK = (1L << 48) - 1;
        private static final int FIRST = 0x330E;

        private long state;

        Generator(int seed) {
            seed(seed);
        }

        void seed(int seed) {
            state = Integer.toUnsignedLong(seed) << 16 | FIRST;
        }

        double next() {
            state = state * FACTOR + 0xB & MASK;
            return (double) ((state >>> 17) % Integer.MAX_VALUE) / Integer.MAX_VALUE;
        }
    }
}
