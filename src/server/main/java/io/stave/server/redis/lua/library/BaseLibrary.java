package io.stave.server.redis.lua.library;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.Coroutine;
import io.stave.server.redis.lua.LuaArguments;
import io.stave.server.redis.lua.LuaError;
import io.stave.server.redis.lua.LuaFunction;
import io.stave.server.redis.lua.LuaNumbers;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.Operators;
import io.stave.server.redis.lua.Script;
import io.stave.server.redis.lua.Script.SyntaxException;
import java.io.ByteArrayOutputStream;

/** Lua's base library, and the global environment that contains all other libraries. */
public final class BaseLibrary {

    private static final LuaString METATABLE = LuaString.of("__metatable");
    private static final LuaString ERR = LuaString.of("err");
    private static final int MAX_CHUNK_NAME_LENGTH = 60;

    private BaseLibrary() {}

    private static final LuaTable ALL = create();

    /** {@return a new, unsealed copy of the standard globals} */
    public static LuaTable globals() {
        LuaTable globals = ALL.copy();
        globals.set("_G", globals);
        return globals;
    }

    private static LuaTable create() {
        LuaTable globals = new LuaTable();
        globals.set("_VERSION", LuaString.of("Lua 5.1"));
        addBasics(globals);
        addTables(globals);
        addCalls(globals);
        addCode(globals);
        globals.set("string", StringLibrary.TABLE);
        globals.set("table", sealed(TableLibrary.create()));
        globals.set("math", sealed(MathLibrary.create()));
        globals.set("bit", sealed(BitLibrary.create()));
        globals.set("struct", sealed(StructLibrary.create()));
        globals.set("cjson", sealed(JsonLibrary.create()));
        globals.set("cmsgpack", sealed(MessagePackLibrary.create()));
        globals.set("coroutine", sealed(Coroutine.library()));
        return globals;
    }

    static LuaTable sealed(LuaTable library) {
        library.seal();
        return library;
    }

    private static void addBasics(LuaTable globals) {
        LuaFunction.add(globals, "type", (run, with) -> LuaFunction.values(LuaString.of(Operators.type(with.any(1)))));
        LuaFunction.add(globals, "tostring", (run, with) -> LuaFunction.values(Operators.toString(run, with.any(1))));
        LuaFunction.add(globals, "tonumber", (run, with) -> LuaFunction.values(toNumber(with)));
        LuaFunction.add(globals, "select", (run, with) -> {
            if (with.get(1) instanceof LuaString text && text.toString().equals("#")) {
                return LuaFunction.values((double) (with.count() - 1));
            }
            int index = with.integer(1);
            int from = index < 0 ? with.count() + index : index;
            if (from < 1) {
                throw with.badArgument(1, "index out of range");
            }
            return with.from(1 + from);
        });
        LuaFunction.add(globals, "assert", (run, with) -> {
            if (Operators.isTrue(with.any(1))) {
                return with.all();
            }
            throw run.error(with.has(2) ? with.string(2).toString() : "assertion failed!");
        });
        LuaFunction.add(globals, "error", (run, with) -> {
            Object value = with.get(1);
            LuaString text = Operators.toText(value);
            String where = text == null ? "" : run.where(with.integer(2, 1));
            throw run.raise(text == null || where.isEmpty() ? value : StringLibrary.join(LuaString.of(where), text));
        });
        LuaFunction.add(globals, "collectgarbage", (run, with) -> LuaFunction.values(0.0));
        LuaFunction.add(globals, "gcinfo", (run, with) -> LuaFunction.values(0.0));
    }

    private static Object toNumber(LuaArguments with) {
        int base = with.integer(2, 10);
        Double number;
        if (base == 10) {
            number = Operators.toNumber(with.any(1));
        } else {
            if (base < 2 || base > 36) {
                throw with.badArgument(2, "base out of range");
            }
            String digits = with.string(1).toString().strip();
            boolean isNegative = digits.startsWith("-");
            String rest = isNegative ? digits.substring(1) : digits;
            number = LuaNumbers.parse(base == 16 && rest.matches("0[xX].+") ? rest.substring(2) : rest, base);
            number = number != null && isNegative ? (Double) (-number) : number;
        }
        return number == null ? NIL : number;
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private static void addTables(LuaTable globals) {
        LuaFunction.add(globals, "next", (run, with) -> next(run, with.table(1), with.get(2)));
        Object next = globals.get("next");
        LuaFunction.add(globals, "pairs", (run, with) -> new Object[] {next, with.table(1), NIL});
        LuaFunction.Body indexed = (run, with) -> {
            int index = with.integer(2) + 1;
            Object value = with.table(1).get(index);
            return value == NIL ? LuaFunction.values(NIL) : new Object[] {(double) index, value};
        };
        LuaTable one = new LuaTable();
        LuaFunction.add(one, "ipairs", indexed);
        Object step = one.get("ipairs");
        LuaFunction.add(globals, "ipairs", (run, with) -> new Object[] {step, with.table(1), 0.0});
        LuaFunction.add(
                globals,
                "rawget",
                (run, with) -> LuaFunction.values(with.table(1).get(with.any(2))));
        LuaFunction.add(globals, "rawset", (run, with) -> {
            Operators.set(run, with.table(1), with.any(2), with.any(3));
            return LuaFunction.values(with.table(1));
        });
        LuaFunction.add(
                globals,
                "rawequal",
                (run, with) -> LuaFunction.values(with.any(1) == with.any(2)
                        || (!(with.any(1) instanceof LuaTable) && Operators.areEqual(run, with.any(1), with.any(2)))));
        LuaFunction.add(globals, "getmetatable", (run, with) -> {
            LuaTable found = with.any(1) instanceof LuaTable table
                    ? table.metatable()
                    : with.any(1) instanceof LuaString ? Operators.STRING_METATABLE : null;
            Object shown = found == null ? NIL : found.get(METATABLE);
            return LuaFunction.values(shown != NIL ? shown : found == null ? NIL : found);
        });
        LuaFunction.add(globals, "setmetatable", (run, with) -> {
            LuaTable table = with.table(1);
            if (with.any(2) != NIL && !(with.any(2) instanceof LuaTable)) {
                throw with.badArgument(2, "nil or table expected");
            }
            if (table.metamethod(METATABLE) != NIL) {
                throw run.error("cannot change a protected metatable");
            }
            table.metatable(with.any(2) instanceof LuaTable metatable ? metatable : null);
            return LuaFunction.values(table);
        });
        LuaFunction.add(globals, "unpack", (run, with) -> {
            LuaTable table = with.table(1);
            int from = with.integer(2, 1);
            long count = (long) with.integer(3, table.length()) - from + 1;
            if (count <= 0) {
                return LuaFunction.NO_VALUES;
            }
            run.build(count * LuaTable.ENTRY_BYTES);
            Object[] values = new Object[(int) count];
            for (int i = 0; i < count; i++) {
                values[i] = table.get(from + i);
            }
            return values;
        });
    }

    static Object[] next(LuaState run, LuaTable table, Object key) {
        try {
            Object[] next = table.next(key);
            return next == null ? LuaFunction.values(NIL) : next;
        } catch (IllegalArgumentException e) {
            throw run.error(String.valueOf(e.getMessage()));
        }
    }

    private static void addCalls(LuaTable globals) {
        // As in Redis, catching a command's error yields only its message.
        LuaFunction.add(globals, "pcall", (run, with) -> {
            Object function = with.any(1);
            try {
                return LuaFunction.prepend(true, run.call(function, with.from(2)));
            } catch (LuaError e) {
                Object text = e.value() instanceof LuaTable table ? table.get(ERR) : NIL;
                return new Object[] {false, text instanceof LuaString ? text : e.value()};
            } catch (StackOverflowError e) {
                return new Object[] {false, LuaString.of("stack overflow")};
            }
        });
        LuaFunction.add(globals, "xpcall", (run, with) -> {
            Object function = with.any(1);
            try {
                return LuaFunction.prepend(true, run.call(function));
            } catch (LuaError e) {
                return LuaFunction.prepend(false, run.call(with.any(2), e.value()));
            } catch (StackOverflowError e) {
                return LuaFunction.prepend(false, run.call(with.any(2), LuaString.of("stack overflow")));
            }
        });
    }

    private static void addCode(LuaTable globals) {
        LuaFunction.add(globals, "loadstring", (run, with) -> {
            LuaString text = with.string(1);
            return load(run, text, with.has(2) ? with.string(2).toString() : text.toString());
        });
        LuaFunction.add(globals, "load", (run, with) -> {
            ByteArrayOutputStream text = new ByteArrayOutputStream();
            Object piece = Operators.first(run.call(with.function(1)));
            while (piece instanceof LuaString more && more.length() > 0) {
                run.build(text.size() + more.length());
                text.writeBytes(more.bytes());
                piece = Operators.first(run.call(with.function(1)));
            }
            return load(
                    run,
                    LuaString.of(text.toByteArray()),
                    with.has(2) ? with.string(2).toString() : "=(load)");
        });
    }

    private static Object[] load(LuaState run, LuaString text, String name) {
        String line = name.lines().findFirst().orElse("");
        String shown = name.startsWith("=") || name.startsWith("@")
                ? name.substring(1)
                : "[string \""
                        + (line.length() < name.length() || line.length() > MAX_CHUNK_NAME_LENGTH
                                ? line.substring(0, Math.min(line.length(), MAX_CHUNK_NAME_LENGTH)) + "..."
                                : line)
                        + "\"]";
        if (text.length() > 0 && text.at(0) == 033) {
            return new Object[] {NIL, LuaString.of(shown + ": bad code in precompiled chunk")};
        }
        run.build(2L * text.length());
        try {
            return LuaFunction.values(run.function(Script.of(text.bytes(), shown, run::build)));
        } catch (SyntaxException e) {
            return new Object[] {NIL, LuaString.of(String.valueOf(e.getMessage()))};
        }
    }
}
