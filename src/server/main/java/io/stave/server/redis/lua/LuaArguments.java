package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import java.util.Arrays;

/** Typed access to the arguments of a library function. Indexes start at 1. */
public final class LuaArguments {

    private final LuaState run;
    private final String function;
    private final Object[] values;

    LuaArguments(LuaState run, String function, Object[] values) {
        this.run = run;
        this.function = function;
        this.values = values;
    }

    public int count() {
        return values.length;
    }

    /** Returns all arguments. The array must not be modified. */
    public Object[] all() {
        return values;
    }

    /** Returns the arguments from the given index on. */
    public Object[] from(int first) {
        return first > values.length ? LuaFunction.NO_VALUES : Arrays.copyOfRange(values, first - 1, values.length);
    }

    /** Returns an argument, or nil if it is missing. */
    public Object get(int index) {
        return index <= values.length ? values[index - 1] : NIL;
    }

    public boolean has(int index) {
        return get(index) != NIL;
    }

    /** Returns a required argument of any type. */
    public Object any(int index) {
        if (index > values.length) {
            throw badArgument(index, "value expected");
        }
        return values[index - 1];
    }

    /** Returns a "bad argument" error. */
    public LuaError badArgument(int index, String why) {
        return run.error("bad argument #" + index + " to '" + function + "' (" + why + ")");
    }

    private LuaError expected(int index, String type) {
        String found = index > values.length ? "no value" : Operators.type(values[index - 1]);
        return badArgument(index, type + " expected, got " + found);
    }

    public LuaTable table(int index) {
        if (get(index) instanceof LuaTable table) {
            return table;
        }
        throw expected(index, "table");
    }

    public LuaFunction function(int index) {
        if (get(index) instanceof LuaFunction found) {
            return found;
        }
        throw expected(index, "function");
    }

    /** Returns a string argument, converting a number if necessary. */
    public LuaString string(int index) {
        LuaString text = Operators.toText(get(index));
        if (text == null) {
            throw expected(index, "string");
        }
        return text;
    }

    public double number(int index) {
        Double number = Operators.toNumber(get(index));
        if (number == null) {
            throw expected(index, "number");
        }
        return number;
    }

    public double number(int index, double otherwise) {
        return has(index) ? number(index) : otherwise;
    }

    /** Returns a number argument, truncated and clamped to an int. */
    public int integer(int index) {
        return (int) number(index);
    }

    public int integer(int index, int otherwise) {
        return has(index) ? integer(index) : otherwise;
    }
}
