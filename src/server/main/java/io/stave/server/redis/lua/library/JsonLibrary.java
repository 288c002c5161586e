package io.stave.server.redis.lua.library;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.LuaArguments;
import io.stave.server.redis.lua.LuaFunction;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.Operators;
import org.jspecify.annotations.Nullable;

/** The {@code cjson} library. */
final class JsonLibrary {

    private static final int INSTANCE_BYTES = 2 << 10;

    /** The Lua value of JSON {@code null}. */
    static final Object NULL = new Object() {
        @Override
        public String toString() {
            return "userdata: (nil)";
        }
    };

    /** The encoding and decoding settings that a script can change. */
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

    /** The options of one instance of the library. */
    private interface Settings {
        Options of(LuaState run);
    }

    /** The global instance, which all scripts share; each run has its own options. */
    static LuaTable create() {
        return create(run -> run.libraryState(Options.class, Options::new));
    }

    private static LuaTable create(Settings settings) {
        LuaTable library = new LuaTable();
        library.set("null", NULL);
        library.set("_NAME", LuaString.of("cjson"));
        library.set("_VERSION", LuaString.of("2.1.0"));
        LuaFunction.add(library, "encode", (run, with) -> {
            if (with.count() != 1) {
                throw with.badArgument(1, "expected 1 argument");
            }
            return LuaFunction.values(new JsonWriter(run, settings.of(run)).write(with.get(1)));
        });
        LuaFunction.add(library, "decode", (run, with) -> {
            if (with.count() != 1) {
                throw with.badArgument(1, "expected 1 argument");
            }
            return LuaFunction.values(new JsonReader(run, settings.of(run), with.string(1)).read());
        });
        LuaFunction.add(library, "new", (run, with) -> {
            run.build(INSTANCE_BYTES);
            Options own = new Options();
            return LuaFunction.values(create(unused -> own));
        });
        addOptions(library, settings);
        return library;
    }

    private static void addOptions(LuaTable library, Settings settings) {
        LuaFunction.add(library, "encode_max_depth", (run, with) -> {
            settings.of(run).writeDepth = positive(with, 1, settings.of(run).writeDepth);
            return LuaFunction.values((double) settings.of(run).writeDepth);
        });
        LuaFunction.add(library, "decode_max_depth", (run, with) -> {
            settings.of(run).readDepth = positive(with, 1, settings.of(run).readDepth);
            return LuaFunction.values((double) settings.of(run).readDepth);
        });
        LuaFunction.add(library, "encode_number_precision", (run, with) -> {
            int digits = positive(with, 1, settings.of(run).digits);
            if (digits > 14) {
                throw with.badArgument(1, "expected integer between 1 and 14");
            }
            settings.of(run).digits = digits;
            return LuaFunction.values((double) digits);
        });
        LuaFunction.add(library, "encode_keep_buffer", (run, with) -> {
            settings.of(run).keepsBuffer = with.has(1) ? Operators.isTrue(with.get(1)) : settings.of(run).keepsBuffer;
            return LuaFunction.values(settings.of(run).keepsBuffer);
        });
        LuaFunction.add(library, "encode_invalid_numbers", (run, with) -> {
            if (with.has(1)) {
                settings.of(run).writesInvalidAsNull =
                        with.get(1) instanceof LuaString text && text.toString().equals("null");
                settings.of(run).writesInvalid = Boolean.TRUE.equals(with.get(1));
            }
            return LuaFunction.values(
                    settings.of(run).writesInvalidAsNull
                            ? LuaString.of("null")
                            : (Object) settings.of(run).writesInvalid);
        });
        LuaFunction.add(library, "decode_invalid_numbers", (run, with) -> {
            settings.of(run).readsInvalid = with.has(1) ? Operators.isTrue(with.get(1)) : settings.of(run).readsInvalid;
            return LuaFunction.values(settings.of(run).readsInvalid);
        });
        LuaFunction.add(library, "encode_sparse_array", (run, with) -> {
            settings.of(run).convertsSparse =
                    with.has(1) ? Operators.isTrue(with.get(1)) : settings.of(run).convertsSparse;
            settings.of(run).sparseRatio = with.integer(2, settings.of(run).sparseRatio);
            settings.of(run).sparseSafe = with.integer(3, settings.of(run).sparseSafe);
            return new Object[] {
                settings.of(run).convertsSparse,
                (double) settings.of(run).sparseRatio,
                (double) settings.of(run).sparseSafe
            };
        });
    }

    private static int positive(LuaArguments with, int index, int otherwise) {
        int number = with.integer(index, otherwise);
        if (number < 1) {
            throw with.badArgument(index, "expected integer between 1 and 2147483647");
        }
        return number;
    }

    /** Returns the largest key if all keys are positive integers, 0 for an empty table, and -1 otherwise. */
    static int arrayLength(LuaState run, LuaTable table, int @Nullable [] count) {
        double max = 0;
        int found = 0;
        for (Object[] next = BaseLibrary.next(run, table, NIL);
                next[0] != NIL;
                next = BaseLibrary.next(run, table, next[0])) {
            if (!(next[0] instanceof Double key) || key < 1 || key != Math.rint(key) || key > Integer.MAX_VALUE) {
                return -1;
            }
            max = Math.max(max, key);
            found++;
        }
        if (count != null) {
            count[0] = found;
        }
        return (int) max;
    }
}
