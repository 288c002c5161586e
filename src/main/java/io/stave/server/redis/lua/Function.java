package io.stave.server.redis.lua;

/** Something that can be called. */
public abstract class Function {

    /** No values. */
    public static final Object[] NOTHING = {};

    /** Does it. The arguments may be kept, and the results as well. */
    public abstract Object[] call(Run run, Object[] arguments);

    /** One value. */
    public static Object[] values(Object value) {
        return new Object[] {value};
    }

    /** A value, and others behind it. */
    public static Object[] prepend(Object first, Object[] rest) {
        Object[] all = new Object[rest.length + 1];
        all[0] = first;
        System.arraycopy(rest, 0, all, 1, rest.length);
        return all;
    }

    /** What a library does. */
    @FunctionalInterface
    public interface Body {
        /** Does it. */
        Object[] call(Run run, Arguments arguments);
    }

    /** Adds a function to a library. */
    public static void add(Table library, String name, Body body) {
        library.set(name, new Native(name, body));
    }

    /** One of a library. */
    private static final class Native extends Function {
        private final String name;
        private final Body body;

        Native(String name, Body body) {
            this.name = name;
            this.body = body;
        }

        @Override
        public Object[] call(Run run, Object[] arguments) {
            try {
                return run.callNative(body, new Arguments(run, name, arguments));
            } catch (Table.SealedException e) {
                throw run.error(String.valueOf(e.getMessage()));
            }
        }
    }
}
