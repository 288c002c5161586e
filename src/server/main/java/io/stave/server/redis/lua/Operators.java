package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import org.jspecify.annotations.Nullable;

/** The semantics of Lua's operators, including coercions and metamethods. */
public final class Operators {

    public static final LuaString CALL = LuaString.of("__call");
    private static final LuaString INDEX = LuaString.of("__index");
    private static final LuaString NEW_INDEX = LuaString.of("__newindex");
    private static final LuaString CONCAT = LuaString.of("__concat");
    private static final LuaString EQUAL = LuaString.of("__eq");
    private static final LuaString LESS = LuaString.of("__lt");
    private static final LuaString LESS_OR_EQUAL = LuaString.of("__le");
    private static final LuaString MINUS = LuaString.of("__unm");
    private static final LuaString TO_STRING = LuaString.of("__tostring");

    /** The metatable of all strings, filled in by the string library. */
    public static final LuaTable STRING_METATABLE = new LuaTable();

    /** The longest {@code __index} or {@code __newindex} chain that is followed. */
    private static final int MAX_METATABLE_CHAIN = 100;

    private Operators() {}

    public static Object first(Object[] values) {
        return values.length == 0 ? NIL : values[0];
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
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
                                        : value instanceof LuaTable
                                                ? "table"
                                                : value instanceof LuaFunction
                                                        ? "function"
                                                        : value instanceof Coroutine ? "thread" : "userdata";
    }

    public static String describe(String name, Object value) {
        return name.isEmpty() || name.startsWith("'")
                ? "a " + type(value) + " value"
                : name + "(a " + type(value) + " value)";
    }

    public static Object metamethod(Object value, LuaString event) {
        return value instanceof LuaTable table
                ? table.metamethod(event)
                : value instanceof LuaString ? STRING_METATABLE.get(event) : NIL;
    }

    /** Coerces a value to a number, or returns null if that is impossible. */
    public static @Nullable Double toNumber(Object value) {
        return value instanceof Double number
                ? number
                : value instanceof LuaString text ? LuaNumbers.parse(text.toString()) : null;
    }

    /** Coerces a string or number to a string. Returns null for other types. */
    public static @Nullable LuaString toText(Object value) {
        return value instanceof LuaString text
                ? text
                : value instanceof Double number ? LuaString.of(LuaNumbers.format(number)) : null;
    }

    public static LuaString toString(LuaState run, Object value) {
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

    /** Looks up a key, honouring {@code __index}. */
    public static Object index(LuaState run, Object of, Object key, String name) {
        Object from = of;
        for (int i = 0; i < MAX_METATABLE_CHAIN; i++) {
            Object value = from instanceof LuaTable table ? table.get(key) : NIL;
            if (value != NIL) {
                return value;
            }
            Object next = metamethod(from, INDEX);
            if (next == NIL) {
                if (from instanceof LuaTable) {
                    return NIL;
                }
                throw run.error("attempt to index " + describe(i == 0 ? name : "", from));
            }
            if (next instanceof LuaFunction) {
                return first(run.call(next, from, key));
            }
            from = next;
        }
        throw run.error("loop in gettable");
    }

    public static void setIndex(LuaState run, Object of, Object key, Object value, String name) {
        Object into = of;
        for (int i = 0; i < MAX_METATABLE_CHAIN; i++) {
            Object next = metamethod(into, NEW_INDEX);
            if (into instanceof LuaTable table && (next == NIL || table.get(key) != NIL)) {
                set(run, table, key, value);
                return;
            }
            if (next == NIL) {
                throw run.error("attempt to index " + describe(i == 0 ? name : "", into));
            }
            if (next instanceof LuaFunction) {
                Object[] unused = run.call(next, into, key, value);
                return;
            }
            into = next;
        }
        throw run.error("loop in settable");
    }

    /** Sets a key, ignoring the metatable. */
    public static void set(LuaState run, LuaTable table, Object key, Object value) {
        run.allocate(LuaTable.ENTRY_BYTES);
        try {
            table.set(key(run, key), value);
        } catch (LuaTable.SealedException e) {
            throw run.error(String.valueOf(e.getMessage()));
        }
    }

    /** Checks that a value is a valid table key. */
    public static Object key(LuaState run, Object key) {
        if (key == NIL) {
            throw run.error("table index is nil");
        }
        if (key instanceof Double number && number.isNaN()) {
            throw run.error("table index is NaN");
        }
        return key;
    }

    public static Object calculate(LuaState run, Arithmetic how, Object a, Object b, String left, String right) {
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

    public static Object negate(LuaState run, Object value, String name) {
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

    public static Object length(LuaState run, Object value, String name) {
        if (value instanceof LuaString text) {
            return (double) text.length();
        }
        if (value instanceof LuaTable table) {
            return (double) table.length();
        }
        throw run.error("attempt to get length of " + describe(name, value));
    }

    public static Object concatenate(LuaState run, Object a, Object b, String left, String right) {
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

    @SuppressWarnings("ReferenceEquality") // identity is meant
    public static boolean areEqual(LuaState run, Object a, Object b) {
        if (a == b) {
            return !(a instanceof Double number) || !number.isNaN();
        }
        if (a instanceof Double first && b instanceof Double second) {
            return first.doubleValue() == second.doubleValue();
        }
        if (a instanceof LuaTable first && b instanceof LuaTable second) {
            Object own = first.metamethod(EQUAL);
            return own != NIL && own == second.metamethod(EQUAL) && isTrue(first(run.call(own, a, b)));
        }
        return a.equals(b);
    }

    public static boolean isLess(LuaState run, Object a, Object b) {
        if (a instanceof Double first && b instanceof Double second) {
            return first < second;
        }
        if (a instanceof LuaString first && b instanceof LuaString second) {
            return first.compareTo(second) < 0;
        }
        return compare(run, a, b, LESS);
    }

    public static boolean isLessOrEqual(LuaState run, Object a, Object b) {
        if (a instanceof Double first && b instanceof Double second) {
            return first <= second;
        }
        if (a instanceof LuaString first && b instanceof LuaString second) {
            return first.compareTo(second) <= 0;
        }
        if (a instanceof LuaTable first && b instanceof LuaTable && first.metamethod(LESS_OR_EQUAL) == NIL) {
            return !compare(run, b, a, LESS);
        }
        return compare(run, a, b, LESS_OR_EQUAL);
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private static boolean compare(LuaState run, Object a, Object b, LuaString event) {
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
