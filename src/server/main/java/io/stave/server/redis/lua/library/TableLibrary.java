package io.stave.server.redis.lua.library;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.LuaArguments;
import io.stave.server.redis.lua.LuaFunction;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.Operators;
import java.io.ByteArrayOutputStream;

/** The {@code table} library. */
final class TableLibrary {

    private TableLibrary() {}

    static LuaTable create() {
        LuaTable library = new LuaTable();
        LuaFunction.add(
                library,
                "getn",
                (run, with) -> LuaFunction.values((double) with.table(1).length()));
        LuaFunction.add(library, "setn", (run, with) -> {
            throw run.error("'setn' is obsolete");
        });
        LuaFunction.add(library, "maxn", (run, with) -> {
            double max = 0;
            Object[] next = BaseLibrary.next(run, with.table(1), NIL);
            while (next[0] != NIL) {
                max = next[0] instanceof Double number ? Math.max(max, number) : max;
                next = BaseLibrary.next(run, with.table(1), next[0]);
            }
            return LuaFunction.values(max);
        });
        LuaFunction.add(library, "insert", TableLibrary::insert);
        LuaFunction.add(library, "remove", TableLibrary::remove);
        LuaFunction.add(library, "concat", TableLibrary::concat);
        LuaFunction.add(library, "sort", (run, with) -> {
            Object less = with.has(2) ? with.function(2) : NIL;
            with.table(1).reorder(values -> sort(run, values, less));
            return LuaFunction.NO_VALUES;
        });
        LuaFunction.add(library, "foreach", (run, with) -> {
            Object[] next = BaseLibrary.next(run, with.table(1), NIL);
            while (next[0] != NIL) {
                Object[] found = run.call(with.function(2), next[0], next[1]);
                if (Operators.first(found) != NIL) {
                    return LuaFunction.values(found[0]);
                }
                next = BaseLibrary.next(run, with.table(1), next[0]);
            }
            return LuaFunction.NO_VALUES;
        });
        LuaFunction.add(library, "foreachi", (run, with) -> {
            for (int i = 1; i <= with.table(1).length(); i++) {
                Object[] found =
                        run.call(with.function(2), (double) i, with.table(1).get(i));
                if (Operators.first(found) != NIL) {
                    return LuaFunction.values(found[0]);
                }
            }
            return LuaFunction.NO_VALUES;
        });
        return library;
    }

    private static Object[] insert(LuaState run, LuaArguments with) {
        LuaTable table = with.table(1);
        int end = table.length() + 1;
        if (with.count() == 2) {
            Operators.set(run, table, (double) end, with.get(2));
            return LuaFunction.NO_VALUES;
        }
        if (with.count() != 3) {
            throw run.error("wrong number of arguments to 'insert'");
        }
        int place = with.integer(2);
        for (int i = Math.max(end, place); i > place; i--) {
            run.step();
            Operators.set(run, table, (double) i, table.get(i - 1));
        }
        Operators.set(run, table, (double) place, with.get(3));
        return LuaFunction.NO_VALUES;
    }

    private static Object[] remove(LuaState run, LuaArguments with) {
        LuaTable table = with.table(1);
        int end = table.length();
        int place = with.integer(2, end);
        if (place < 1 || place > end) {
            return LuaFunction.NO_VALUES;
        }
        Object removed = table.get(place);
        for (int i = place; i < end; i++) {
            run.step();
            Operators.set(run, table, (double) i, table.get(i + 1));
        }
        Operators.set(run, table, (double) end, NIL);
        return LuaFunction.values(removed);
    }

    private static Object[] concat(LuaState run, LuaArguments with) {
        LuaTable table = with.table(1);
        byte[] between = with.has(2) ? with.string(2).bytes() : new byte[0];
        int from = with.integer(3, 1);
        int to = with.integer(4, table.length());
        ByteArrayOutputStream joined = new ByteArrayOutputStream();
        for (int i = from; i <= to; i++) {
            run.step();
            LuaString text = Operators.toText(table.get(i));
            if (text == null) {
                throw run.error("invalid value (" + Operators.type(table.get(i)) + ") at index " + i
                        + " in table for 'concat'");
            }
            run.build(2L * (text.length() + between.length));
            joined.writeBytes(text.bytes());
            if (i < to) {
                joined.writeBytes(between);
            }
        }
        return LuaFunction.values(LuaString.of(joined.toByteArray()));
    }

    /** Merge sort. An inconsistent comparator yields an unspecified order but no error. */
    private static void sort(LuaState run, Object[] values, Object less) {
        run.build((long) values.length * LuaTable.ENTRY_BYTES);
        Object[] scratch = values.clone();
        // The comparator may remove values from the table, which leaves these arrays as their only holders.
        run.hold(values);
        run.hold(scratch);
        sort(run, scratch, values, 0, values.length, less);
    }

    private static void sort(LuaState run, Object[] from, Object[] to, int first, int end, Object less) {
        if (end - first < 2) {
            return;
        }
        int middle = (first + end) >>> 1;
        sort(run, to, from, first, middle, less);
        sort(run, to, from, middle, end, less);
        int left = first;
        int right = middle;
        for (int i = first; i < end; i++) {
            run.step();
            boolean takesRight = left == middle || (right < end && isLess(run, from[right], from[left], less));
            to[i] = takesRight ? from[right++] : from[left++];
        }
    }

    private static boolean isLess(LuaState run, Object a, Object b, Object less) {
        return less == NIL ? Operators.isLess(run, a, b) : Operators.isTrue(Operators.first(run.call(less, a, b)));
    }
}
