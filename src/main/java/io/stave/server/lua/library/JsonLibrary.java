package io.stave.server.lua.library;

import static io.stave.server.lua.Nil.NIL;

import io.stave.server.lua.Arguments;
import io.stave.server.lua.Function;
import io.stave.server.lua.LuaString;
import io.stave.server.lua.Operators;
import io.stave.server.lua.Run;
import io.stave.server.lua.Table;
import org.jspecify.annotations.Nullable;

/** The library {@code cjson}. */
final class JsonLibrary {

    /** What {@code null} becomes. */
    static final Object NULL = new Object() {
        @Override
        public String toString() {
            return "userdata: (nil)";
        }
    };

    /** How a script wants JSON to be read and written. */
    static final class Options {
        int writeDepth = 1_000;
        int readDepth = 1_000;
        int digits = 14;
        boolean writesInvalid;
        boolean writesInvalidAsNull;
        boolean readsInvalid = true;
        boolean convertsSparse;
        int sparseRatio = 2;
        int sparseSafe = 10;
        boolean keepsBuffer = true;
    }

    private JsonLibrary() {}

    static Options options(Run run) {
        return run.kept(Options.class, Options::new);
    }

    static Table create() {
        Table library = new Table();
        library.set("null", NULL);
        library.set("_NAME", LuaString.of("cjson"));
        library.set("_VERSION", LuaString.of("2.1.0"));
        Function.add(library, "encode", (run, with) -> {
            if (with.count() != 1) {
                throw with.wrong(1, "expected 1 argument");
            }
            return Function.values(new JsonWriter(run).write(with.get(1)));
        });
        Function.add(library, "decode", (run, with) -> {
            if (with.count() != 1) {
                throw with.wrong(1, "expected 1 argument");
            }
            return Function.values(new JsonReader(run, with.string(1)).read());
        });
        addOptions(library);
        return library;
    }

    private static void addOptions(Table library) {
        Function.add(library, "encode_max_depth", (run, with) -> {
            options(run).writeDepth = positive(with, 1, options(run).writeDepth);
            return Function.values((double) options(run).writeDepth);
        });
        Function.add(library, "decode_max_depth", (run, with) -> {
            options(run).readDepth = positive(with, 1, options(run).readDepth);
            return Function.values((double) options(run).readDepth);
        });
        Function.add(library, "encode_number_precision", (run, with) -> {
            int digits = positive(with, 1, options(run).digits);
            if (digits > 14) {
                throw with.wrong(1, "expected integer between 1 and 14");
            }
            options(run).digits = digits;
            return Function.values((double) digits);
        });
        Function.add(library, "encode_keep_buffer", (run, with) -> {
            options(run).keepsBuffer = with.has(1) ? Operators.isTrue(with.get(1)) : options(run).keepsBuffer;
            return Function.values(options(run).keepsBuffer);
        });
        Function.add(library, "encode_invalid_numbers", (run, with) -> {
            if (with.has(1)) {
                options(run).writesInvalidAsNull =
                        with.get(1) instanceof LuaString text && text.toString().equals("null");
                options(run).writesInvalid = Boolean.TRUE.equals(with.get(1));
            }
            return Function.values(
                    options(run).writesInvalidAsNull ? LuaString.of("null") : (Object) options(run).writesInvalid);
        });
        Function.add(library, "decode_invalid_numbers", (run, with) -> {
            options(run).readsInvalid = with.has(1) ? Operators.isTrue(with.get(1)) : options(run).readsInvalid;
            return Function.values(options(run).readsInvalid);
        });
        Function.add(library, "encode_sparse_array", (run, with) -> {
            options(run).convertsSparse = with.has(1) ? Operators.isTrue(with.get(1)) : options(run).convertsSparse;
            options(run).sparseRatio = with.integer(2, options(run).sparseRatio);
            options(run).sparseSafe = with.integer(3, options(run).sparseSafe);
            return new Object[] {
                options(run).convertsSparse, (double) options(run).sparseRatio, (double) options(run).sparseSafe
            };
        });
    }

    private static int positive(Arguments with, int index, int otherwise) {
        int number = with.integer(index, otherwise);
        if (number < 1) {
            throw with.wrong(index, "expected integer between 1 and 2147483647");
        }
        return number;
    }

    /** The greatest key if all are whole numbers from 1 on, 0 for an empty table, -1 for any other. */
    static int arrayLength(Run run, Table table, int @Nullable [] count) {
        double most = 0;
        int found = 0;
        for (Object[] next = BaseLibrary.next(run, table, NIL);
                next[0] != NIL;
                next = BaseLibrary.next(run, table, next[0])) {
            if (!(next[0] instanceof Double key) || key < 1 || key != Math.rint(key) || key > Integer.MAX_VALUE) {
                return -1;
            }
            most = Math.max(most, key);
            found++;
        }
        if (count != null) {
            count[0] = found;
        }
        return (int) most;
    }
}
