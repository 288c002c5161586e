package io.stave.server.redis.lua.library;

import io.stave.server.redis.lua.Arguments;
import io.stave.server.redis.lua.Function;
import io.stave.server.redis.lua.Run;
import io.stave.server.redis.lua.Table;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.DoubleUnaryOperator;

/** The library {@code math}. */
final class MathLibrary {

    private MathLibrary() {}

    static Table create() {
        Table library = new Table();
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
        Function.add(library, "atan2", (run, with) -> Function.values(Math.atan2(with.number(1), with.number(2))));
        Function.add(library, "pow", (run, with) -> Function.values(Math.pow(with.number(1), with.number(2))));
        Function.Body remainder = (run, with) -> Function.values(with.number(1) % with.number(2));
        Function.add(library, "fmod", remainder);
        Function.add(library, "mod", remainder);
        Function.add(library, "modf", (run, with) -> {
            double number = with.number(1);
            double whole = number < 0 ? Math.ceil(number) : Math.floor(number);
            return new Object[] {whole, Double.isInfinite(number) ? 0.0 : number - whole};
        });
        Function.add(library, "ldexp", (run, with) -> Function.values(with.number(1) * Math.pow(2, with.integer(2))));
        Function.add(library, "frexp", (run, with) -> {
            double number = with.number(1);
            if (number == 0 || Double.isNaN(number) || Double.isInfinite(number)) {
                return new Object[] {number, 0.0};
            }
            int exponent = Math.getExponent(number) + 1;
            return new Object[] {number / Math.pow(2, exponent), (double) exponent};
        });
        Function.add(library, "max", (run, with) -> {
            double most = with.number(1);
            for (int i = 2; i <= with.count(); i++) {
                most = with.number(i) > most ? with.number(i) : most;
            }
            return Function.values(most);
        });
        Function.add(library, "min", (run, with) -> {
            double least = with.number(1);
            for (int i = 2; i <= with.count(); i++) {
                least = with.number(i) < least ? with.number(i) : least;
            }
            return Function.values(least);
        });
        Function.add(library, "random", (run, with) -> Function.values(random(run, with)));
        Function.add(library, "randomseed", (run, with) -> {
            generator(run).seed(with.integer(1));
            return Function.NOTHING;
        });
        return library;
    }

    private static void add(Table library, String name, DoubleUnaryOperator function) {
        Function.add(library, name, (run, with) -> Function.values(function.applyAsDouble(with.number(1))));
    }

    private static Generator generator(Run run) {
        return run.kept(
                Generator.class, () -> new Generator(ThreadLocalRandom.current().nextInt()));
    }

    private static double random(Run run, Arguments with) {
        double random = generator(run).next();
        if (with.count() == 0) {
            return random;
        }
        if (with.count() > 2) {
            throw run.error("wrong number of arguments");
        }
        int least = with.count() == 1 ? 1 : with.integer(1);
        int most = with.integer(with.count());
        if (least > most) {
            throw with.wrong(with.count(), "interval is empty");
        }
        return Math.floor(random * ((double) most - least + 1)) + least;
    }

    /** The generator that Redis has: with the same seed the same numbers. */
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
