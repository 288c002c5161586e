package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import java.util.Arrays;

/** The arguments of a function of a library, which are counted from 1. */
public final class Arguments {

    private final Run run;
    private final String function;
    private final Object[] values;

    Arguments(Run run, String function, Object[] values) {
        this.run = run;
        this.function = function;
        this.values = values;
    }

    public int count() {
        return values.length;
    }

    /** All; not to be changed. */
    public Object[] all() {
        return values;
    }

    /** Those from one on. */
    public Object[] from(int first) {
        return first > values.length ? Function.NOTHING : Arrays.copyOfRange(values, first - 1, values.length);
    }

    /** One; nil if there are not so many. */
    public Object get(int index) {
        return index <= values.length ? values[index - 1] : NIL;
    }

    public boolean has(int index) {
        return get(index) != NIL;
    }

    /** One of any type, but it has to be there. */
    public Object any(int index) {
        if (index > values.length) {
            throw wrong(index, "value expected");
        }
        return values[index - 1];
    }

    /** The error for an argument. */
    public LuaError wrong(int index, String why) {
        return run.error("bad argument #" + index + " to '" + function + "' (" + why + ")");
    }

    private LuaError expected(int index, String type) {
        String found = index > values.length ? "no value" : Operators.type(values[index - 1]);
        return wrong(index, type + " expected, got " + found);
    }

    public Table table(int index) {
        if (get(index) instanceof Table table) {
            return table;
        }
        throw expected(index, "table");
    }

    public Function function(int index) {
        if (get(index) instanceof Function found) {
            return found;
        }
        throw expected(index, "function");
    }

    /** A string, or a number as it is written. */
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

    /** A whole number, cut to the range of an int. */
    public int integer(int index) {
        return (int) number(index);
    }

    public int integer(int index, int otherwise) {
        return has(index) ? integer(index) : otherwise;
    }
}
