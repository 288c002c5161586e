package io.stave.server.redis.lua;

/** A callable Lua value: a closure or a library function. */
public abstract class LuaFunction {

    public static final Object[] NO_VALUES = {};

    /** Calls the function. The callee may keep the argument array, and the caller the result array. */
    public abstract Object[] call(LuaState run, Object[] arguments);

    /** Wraps a single result. */
    public static Object[] values(Object value) {
        return new Object[] {value};
    }

    /** Returns {@code first} followed by {@code rest}. */
    public static Object[] prepend(Object first, Object[] rest) {
        Object[] all = new Object[rest.length + 1];
        all[0] = first;
        System.arraycopy(rest, 0, all, 1, rest.length);
        return all;
    }

    /** The implementation of a library function. */
    @FunctionalInterface
    public interface Body {
        Object[] call(LuaState run, LuaArguments arguments);
    }

    /** Adds a function to a library. */
    public static void add(LuaTable library, String name, Body body) {
        library.set(name, new Native(name, body));
    }

    /** A library function implemented in Java. */
    private static final class Native extends LuaFunction {
        private final String name;
        private final Body body;

        Native(String name, Body body) {
            this.name = name;
            this.body = body;
        }

        @Override
        public Object[] call(LuaState run, Object[] arguments) {
            try {
                return run.callNative(body, new LuaArguments(run, name, arguments));
            } catch (LuaTable.SealedException e) {
                throw run.error(String.valueOf(e.getMessage()));
            }
        }
    }
}
