package io.stave.server.redis.lua.library;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.Arguments;
import io.stave.server.redis.lua.Coroutine;
import io.stave.server.redis.lua.Function;
import io.stave.server.redis.lua.LuaError;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.Numbers;
import io.stave.server.redis.lua.Operators;
import io.stave.server.redis.lua.Run;
import io.stave.server.redis.lua.Script;
import io.stave.server.redis.lua.Script.SyntaxException;
import io.stave.server.redis.lua.Table;
import java.io.ByteArrayOutputStream;

/** The functions that are global variables themselves. */
public final class BaseLibrary {

    private static final LuaString METATABLE = LuaString.of("__metatable");
    private static final LuaString ERR = LuaString.of("err");
    private static final int LONGEST_SOURCE = 60;

    private BaseLibrary() {}

    private static final Table ALL = create();

    /** {@return the global variables that every script has; not sealed, so that more can be added} */
    public static Table globals() {
        Table globals = ALL.copy();
        globals.set("_G", globals);
        return globals;
    }

    private static Table create() {
        Table globals = new Table();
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

    static Table sealed(Table library) {
        library.seal();
        return library;
    }

    private static void addBasics(Table globals) {
        Function.add(globals, "type", (run, with) -> Function.values(LuaString.of(Operators.type(with.any(1)))));
        Function.add(globals, "tostring", (run, with) -> Function.values(Operators.toString(run, with.any(1))));
        Function.add(globals, "tonumber", (run, with) -> Function.values(toNumber(with)));
        Function.add(globals, "select", (run, with) -> {
            if (with.get(1) instanceof LuaString text && text.toString().equals("#")) {
                return Function.values((double) (with.count() - 1));
            }
            int index = with.integer(1);
            int from = index < 0 ? with.count() + index : index;
            if (from < 1) {
                throw with.wrong(1, "index out of range");
            }
            return with.from(1 + from);
        });
        Function.add(globals, "assert", (run, with) -> {
            if (Operators.isTrue(with.any(1))) {
                return with.all();
            }
            throw run.error(with.has(2) ? with.string(2).toString() : "assertion failed!");
        });
        Function.add(globals, "error", (run, with) -> {
            Object value = with.get(1);
            LuaString text = Operators.toText(value);
            String where = text == null ? "" : run.where(with.integer(2, 1));
            throw run.raise(text == null || where.isEmpty() ? value : StringLibrary.join(LuaString.of(where), text));
        });
        Function.add(globals, "collectgarbage", (run, with) -> Function.values(0.0));
        Function.add(globals, "gcinfo", (run, with) -> Function.values(0.0));
    }

    private static Object toNumber(Arguments with) {
        int base = with.integer(2, 10);
        Double number;
        if (base == 10) {
            number = Operators.toNumber(with.any(1));
        } else {
            if (base < 2 || base > 36) {
                throw with.wrong(2, "base out of range");
            }
            String digits = with.string(1).toString().strip();
            boolean isNegative = digits.startsWith("-");
            String rest = isNegative ? digits.substring(1) : digits;
            number = Numbers.parse(base == 16 && rest.matches("0[xX].+") ? rest.substring(2) : rest, base);
            number = number != null && isNegative ? (Double) (-number) : number;
        }
        return number == null ? NIL : number;
    }

    private static void addTables(Table globals) {
        Function.add(globals, "next", (run, with) -> next(run, with.table(1), with.get(2)));
        Object next = globals.get("next");
        Function.add(globals, "pairs", (run, with) -> new Object[] {next, with.table(1), NIL});
        Function.Body indexed = (run, with) -> {
            int index = with.integer(2) + 1;
            Object value = with.table(1).get(index);
            return value == NIL ? Function.values(NIL) : new Object[] {(double) index, value};
        };
        Table one = new Table();
        Function.add(one, "ipairs", indexed);
        Object step = one.get("ipairs");
        Function.add(globals, "ipairs", (run, with) -> new Object[] {step, with.table(1), 0.0});
        Function.add(
                globals, "rawget", (run, with) -> Function.values(with.table(1).get(with.any(2))));
        Function.add(globals, "rawset", (run, with) -> {
            Operators.set(run, with.table(1), with.any(2), with.any(3));
            return Function.values(with.table(1));
        });
        Function.add(
                globals,
                "rawequal",
                (run, with) -> Function.values(with.any(1) == with.any(2)
                        || !(with.any(1) instanceof Table) && Operators.areEqual(run, with.any(1), with.any(2))));
        Function.add(globals, "getmetatable", (run, with) -> {
            Table found = with.any(1) instanceof Table table
                    ? table.metatable()
                    : with.any(1) instanceof LuaString ? Operators.STRINGS : null;
            Object shown = found == null ? NIL : found.get(METATABLE);
            return Function.values(shown != NIL ? shown : found == null ? NIL : found);
        });
        Function.add(globals, "setmetatable", (run, with) -> {
            Table table = with.table(1);
            if (with.any(2) != NIL && !(with.any(2) instanceof Table)) {
                throw with.wrong(2, "nil or table expected");
            }
            if (table.metamethod(METATABLE) != NIL) {
                throw run.error("cannot change a protected metatable");
            }
            table.metatable(with.any(2) instanceof Table metatable ? metatable : null);
            return Function.values(table);
        });
        Function.add(globals, "unpack", (run, with) -> {
            Table table = with.table(1);
            int from = with.integer(2, 1);
            long count = (long) with.integer(3, table.length()) - from + 1;
            if (count <= 0) {
                return Function.NOTHING;
            }
            run.build(count * Table.ENTRY_BYTES);
            Object[] values = new Object[(int) count];
            for (int i = 0; i < count; i++) {
                values[i] = table.get(from + i);
            }
            return values;
        });
    }

    static Object[] next(Run run, Table table, Object key) {
        try {
            Object[] next = table.next(key);
            return next == null ? Function.values(NIL) : next;
        } catch (IllegalArgumentException e) {
            throw run.error(String.valueOf(e.getMessage()));
        }
    }

    private static void addCalls(Table globals) {
        // As in Redis, who catches the error of a command gets its text alone.
        Function.add(globals, "pcall", (run, with) -> {
            Object function = with.any(1);
            try {
                return Function.prepend(true, run.call(function, with.from(2)));
            } catch (LuaError e) {
                Object text = e.value() instanceof Table table ? table.get(ERR) : NIL;
                return new Object[] {false, text instanceof LuaString ? text : e.value()};
            } catch (StackOverflowError e) {
                return new Object[] {false, LuaString.of("stack overflow")};
            }
        });
        Function.add(globals, "xpcall", (run, with) -> {
            Object function = with.any(1);
            try {
                return Function.prepend(true, run.call(function));
            } catch (LuaError e) {
                return Function.prepend(false, run.call(with.any(2), e.value()));
            } catch (StackOverflowError e) {
                return Function.prepend(false, run.call(with.any(2), LuaString.of("stack overflow")));
            }
        });
    }

    private static void addCode(Table globals) {
        Function.add(globals, "loadstring", (run, with) -> {
            LuaString text = with.string(1);
            return load(run, text, with.has(2) ? with.string(2).toString() : text.toString());
        });
        Function.add(globals, "load", (run, with) -> {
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

    private static Object[] load(Run run, LuaString text, String name) {
        String line = name.lines().findFirst().orElse("");
        String shown = name.startsWith("=") || name.startsWith("@")
                ? name.substring(1)
                : "[string \""
                        + (line.length() < name.length() || line.length() > LONGEST_SOURCE
                                ? line.substring(0, Math.min(line.length(), LONGEST_SOURCE)) + "..."
                                : line)
                        + "\"]";
        if (text.length() > 0 && text.at(0) == 033) {
            return new Object[] {NIL, LuaString.of(shown + ": bad code in precompiled chunk")};
        }
        run.build(2L * text.length());
        try {
            return Function.values(run.function(Script.of(text.bytes(), shown, run::build)));
        } catch (SyntaxException e) {
            return new Object[] {NIL, LuaString.of(String.valueOf(e.getMessage()))};
        }
    }
}
