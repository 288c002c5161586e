package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import org.jspecify.annotations.Nullable;

/** What operators do with values of any type, and with those that have metatables. */
public final class Operators {

    public static final LuaString CALL = LuaString.of("__call");
    private static final LuaString INDEX = LuaString.of("__index");
    private static final LuaString NEW_INDEX = LuaString.of("__newindex");
    private static final LuaString CONCAT = LuaString.of("__concat");
    private static final LuaString EQUAL = LuaString.of("__eq");
    private static final LuaString LESS = LuaString.of("__lt");
    private static final LuaString AT_MOST = LuaString.of("__le");
    private static final LuaString MINUS = LuaString.of("__unm");
    private static final LuaString TO_STRING = LuaString.of("__tostring");

    /** The metatable of all strings, which the library for them fills. */
    public static final Table STRINGS = new Table();

    /** So many tables may refer to each other when a key is looked for. */
    private static final int MOST_INDIRECTIONS = 100;

    private Operators() {}

    public static Object first(Object[] values) {
        return values.length == 0 ? NIL : values[0];
    }

    public static boolean isTrue(Object value) {
        return value != NIL && value != Boolean.FALSE && !Boolean.FALSE.equals(value);
    }

    /** {@return the name of a value's type} */
    public static String type(Object value) {
        return value == NIL
                ? "nil"
                : value instanceof Boolean
                        ? "boolean"
                        : value instanceof Double
                                ? "number"
                                : value instanceof LuaString
                                        ? "string"
                                        : value instanceof Table
                                                ? "table"
                                                : value instanceof Function
                                                        ? "function"
                                                        : value instanceof Coroutine ? "thread" : "userdata";
    }

    public static String describe(String name, Object value) {
        return name.isEmpty() || name.startsWith("'")
                ? "a " + type(value) + " value"
                : name + "(a " + type(value) + " value)";
    }

    public static Object metamethod(Object value, LuaString event) {
        return value instanceof Table table
                ? table.metamethod(event)
                : value instanceof LuaString ? STRINGS.get(event) : NIL;
    }

    /** A number, or a string as one; null if it is none. */
    public static @Nullable Double toNumber(Object value) {
        return value instanceof Double number
                ? number
                : value instanceof LuaString text ? Numbers.parse(text.toString()) : null;
    }

    /** A string, or a number as one; null if it is something else. */
    public static @Nullable LuaString toText(Object value) {
        return value instanceof LuaString text
                ? text
                : value instanceof Double number ? LuaString.of(Numbers.format(number)) : null;
    }

    public static LuaString toString(Run run, Object value) {
        Object own = metamethod(value, TO_STRING);
        if (own != NIL) {
            LuaString text = toText(first(run.call(own, value)));
            if (text == null) {
                throw run.error("'tostring' must return a string to 'print'");
            }
            return text;
        }
        LuaString text = toText(value);
        if (text != null) {
            return text;
        }
        if (type(value).equals("userdata")) {
            return LuaString.of(value.toString());
        }
        return LuaString.of(
                value == NIL || value instanceof Boolean
                        ? value.toString().toLowerCase(java.util.Locale.ROOT)
                        : type(value) + ": 0x" + String.format("%08x", System.identityHashCode(value)));
    }

    /** The value of a key, as metatables have it. */
    public static Object index(Run run, Object of, Object key, String name) {
        Object from = of;
        for (int i = 0; i < MOST_INDIRECTIONS; i++) {
            Object value = from instanceof Table table ? table.get(key) : NIL;
            if (value != NIL) {
                return value;
            }
            Object next = metamethod(from, INDEX);
            if (next == NIL) {
                if (from instanceof Table) {
                    return NIL;
                }
                throw run.error("attempt to index " + describe(i == 0 ? name : "", from));
            }
            if (next instanceof Function) {
                return first(run.call(next, from, key));
            }
            from = next;
        }
        throw run.error("loop in gettable");
    }

    public static void setIndex(Run run, Object of, Object key, Object value, String name) {
        Object into = of;
        for (int i = 0; i < MOST_INDIRECTIONS; i++) {
            Object next = metamethod(into, NEW_INDEX);
            if (into instanceof Table table && (next == NIL || table.get(key) != NIL)) {
                set(run, table, key, value);
                return;
            }
            if (next == NIL) {
                throw run.error("attempt to index " + describe(i == 0 ? name : "", into));
            }
            if (next instanceof Function) {
                Object[] unused = run.call(next, into, key, value);
                return;
            }
            into = next;
        }
        throw run.error("loop in settable");
    }

    /** Sets a value without a look at the metatable. */
    public static void set(Run run, Table table, Object key, Object value) {
        run.allocate(Table.ENTRY_BYTES);
        try {
            table.set(key(run, key), value);
        } catch (Table.SealedException e) {
            throw run.error(String.valueOf(e.getMessage()));
        }
    }

    /** Checks that a value can be a key. */
    public static Object key(Run run, Object key) {
        if (key == NIL) {
            throw run.error("table index is nil");
        }
        if (key instanceof Double number && number.isNaN()) {
            throw run.error("table index is NaN");
        }
        return key;
    }

    public static Object calculate(Run run, Arithmetic how, Object a, Object b, String left, String right) {
        Double first = toNumber(a);
        Double second = toNumber(b);
        if (first != null && second != null) {
            return how.of(first, second);
        }
        Object own = either(a, b, how.event);
        if (own != NIL) {
            return first(run.call(own, a, b));
        }
        throw run.error("attempt to perform arithmetic on " + (first == null ? describe(left, a) : describe(right, b)));
    }

    private static Object either(Object a, Object b, LuaString event) {
        Object own = metamethod(a, event);
        return own == NIL ? metamethod(b, event) : own;
    }

    public static Object negate(Run run, Object value, String name) {
        Double number = toNumber(value);
        if (number != null) {
            return -number;
        }
        Object own = metamethod(value, MINUS);
        if (own == NIL) {
            throw run.error("attempt to perform arithmetic on " + describe(name, value));
        }
        return first(run.call(own, value, value));
    }

    public static Object length(Run run, Object value, String name) {
        if (value instanceof LuaString text) {
            return (double) text.length();
        }
        if (value instanceof Table table) {
            return (double) table.length();
        }
        throw run.error("attempt to get length of " + describe(name, value));
    }

    public static Object concatenate(Run run, Object a, Object b, String left, String right) {
        LuaString first = toText(a);
        LuaString second = toText(b);
        if (first == null || second == null) {
            Object own = either(a, b, CONCAT);
            if (own == NIL) {
                throw run.error("attempt to concatenate " + (first == null ? describe(left, a) : describe(right, b)));
            }
            return first(run.call(own, a, b));
        }
        long length = (long) first.length() + second.length();
        run.allocate(length);
        byte[] bytes = java.util.Arrays.copyOf(first.bytes(), (int) length);
        System.arraycopy(second.bytes(), 0, bytes, first.length(), second.length());
        return LuaString.of(bytes);
    }

    public static boolean areEqual(Run run, Object a, Object b) {
        if (a == b) {
            return !(a instanceof Double number) || !number.isNaN();
        }
        if (a instanceof Double first && b instanceof Double second) {
            return first.doubleValue() == second.doubleValue();
        }
        if (a instanceof Table first && b instanceof Table second) {
            Object own = first.metamethod(EQUAL);
            return own != NIL && own == second.metamethod(EQUAL) && isTrue(first(run.call(own, a, b)));
        }
        return a.equals(b);
    }

    public static boolean isLess(Run run, Object a, Object b) {
        if (a instanceof Double first && b instanceof Double second) {
            return first < second;
        }
        if (a instanceof LuaString first && b instanceof LuaString second) {
            return first.compareTo(second) < 0;
        }
        return compare(run, a, b, LESS);
    }

    public static boolean isAtMost(Run run, Object a, Object b) {
        if (a instanceof Double first && b instanceof Double second) {
            return first <= second;
        }
        if (a instanceof LuaString first && b instanceof LuaString second) {
            return first.compareTo(second) <= 0;
        }
        if (a instanceof Table first && b instanceof Table && first.metamethod(AT_MOST) == NIL) {
            return !compare(run, b, a, LESS);
        }
        return compare(run, a, b, AT_MOST);
    }

    private static boolean compare(Run run, Object a, Object b, LuaString event) {
        Object own = metamethod(a, event);
        if (own == NIL || own != metamethod(b, event)) {
            String first = type(a);
            String second = type(b);
            throw run.error("attempt to compare "
                    + (first.equals(second) ? "two " + first + " values" : first + " with " + second));
        }
        return isTrue(first(run.call(own, a, b)));
    }
}
