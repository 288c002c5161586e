package io.stave.server.redis.lua.library;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.LuaArguments;
import io.stave.server.redis.lua.LuaFunction;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.Operators;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The {@code string} library, whose functions are also available as methods on strings. */
final class StringLibrary {

    private static final String MAGIC = "^$*+?.([%-";

    static final LuaTable TABLE = create();

    static {
        Operators.STRING_METATABLE.set("__index", TABLE);
        Operators.STRING_METATABLE.seal();
    }

    private StringLibrary() {}

    private static LuaTable create() {
        LuaTable library = new LuaTable();
        LuaFunction.add(
                library,
                "len",
                (run, with) -> LuaFunction.values((double) with.string(1).length()));
        LuaFunction.add(library, "sub", (run, with) -> {
            LuaString text = with.string(1);
            int from = Math.max(1, position(with.integer(2), text));
            int to = Math.min(text.length(), position(with.integer(3, -1), text));
            return LuaFunction.values(from > to ? LuaString.EMPTY : part(run, text, from - 1, to));
        });
        LuaFunction.add(library, "upper", (run, with) -> LuaFunction.values(changeCase(run, with.string(1), 'a', 'z')));
        LuaFunction.add(library, "lower", (run, with) -> LuaFunction.values(changeCase(run, with.string(1), 'A', 'Z')));
        LuaFunction.add(library, "reverse", (run, with) -> {
            LuaString text = with.string(1);
            run.build(text.length());
            byte[] bytes = new byte[text.length()];
            for (int i = 0; i < bytes.length; i++) {
                bytes[i] = (byte) text.at(bytes.length - 1 - i);
            }
            return LuaFunction.values(LuaString.of(bytes));
        });
        LuaFunction.add(library, "rep", StringLibrary::repeat);
        LuaFunction.add(library, "byte", (run, with) -> {
            LuaString text = with.string(1);
            int first = position(with.integer(2, 1), text);
            int from = Math.max(1, first);
            int to = Math.min(text.length(), position(with.integer(3, first), text));
            run.build((long) Math.max(0, to - from + 1) * LuaTable.ENTRY_BYTES);
            Object[] codes = new Object[Math.max(0, to - from + 1)];
            for (int i = 0; i < codes.length; i++) {
                codes[i] = (double) text.at(from - 1 + i);
            }
            return codes;
        });
        LuaFunction.add(library, "char", (run, with) -> {
            byte[] bytes = new byte[with.count()];
            for (int i = 0; i < bytes.length; i++) {
                int code = with.integer(i + 1);
                if (code < 0 || code > 0xFF) {
                    throw with.badArgument(i + 1, "invalid value");
                }
                bytes[i] = (byte) code;
            }
            return LuaFunction.values(LuaString.of(bytes));
        });
        LuaFunction.add(library, "format", (run, with) -> LuaFunction.values(StringFormat.of(run, with)));
        LuaFunction.add(library, "find", (run, with) -> find(run, with, true));
        LuaFunction.add(library, "match", (run, with) -> find(run, with, false));
        LuaFunction.add(
                library, "gmatch", (run, with) -> LuaFunction.values(new Matches(with.string(1), with.string(2))));
        library.set("gfind", library.get("gmatch"));
        LuaFunction.add(library, "gsub", StringLibrary::replace);
        // Returns a stub, which cannot be loaded.
        LuaFunction.add(library, "dump", (run, with) -> LuaFunction.values(LuaString.of(new byte[] {033})));
        return BaseLibrary.sealed(library);
    }

    /** Resolves a position. Negative positions count from the end. */
    private static int position(int given, LuaString text) {
        return given < 0 ? text.length() + given + 1 : given;
    }

    private static LuaString part(LuaState run, LuaString text, int from, int to) {
        run.build(to - from);
        return text.substring(from, to);
    }

    static LuaString join(LuaString first, LuaString second) {
        byte[] bytes = Arrays.copyOf(first.bytes(), first.length() + second.length());
        System.arraycopy(second.bytes(), 0, bytes, first.length(), second.length());
        return LuaString.of(bytes);
    }

    /** Flips the case of the ASCII letters in a range. */
    private static LuaString changeCase(LuaState run, LuaString text, char first, char last) {
        run.build(text.length());
        byte[] bytes = text.bytes().clone();
        for (int i = 0; i < bytes.length; i++) {
            if (bytes[i] >= first && bytes[i] <= last) {
                bytes[i] ^= 0x20;
            }
        }
        return LuaString.of(bytes);
    }

    private static Object[] repeat(LuaState run, LuaArguments with) {
        byte[] text = with.string(1).bytes();
        double times = Math.max(0, Math.floor(with.number(2)));
        double length = text.length * times;
        run.build((long) length);
        byte[] bytes = new byte[(int) length];
        for (int i = 0; i < bytes.length; i += text.length) {
            System.arraycopy(text, 0, bytes, i, text.length);
        }
        return LuaFunction.values(LuaString.of(bytes));
    }

    private static Object[] find(LuaState run, LuaArguments with, boolean places) {
        LuaString text = with.string(1);
        LuaString pattern = with.string(2);
        int begin = Math.min(text.length(), Math.max(0, position(with.integer(3, 1), text) - 1));
        if (places && (Operators.isTrue(with.get(4)) || isPlain(pattern))) {
            int found = indexOf(run, text, pattern, begin);
            return found < 0
                    ? LuaFunction.values(NIL)
                    : new Object[] {(double) (found + 1), (double) (found + pattern.length())};
        }
        boolean isAnchored = pattern.length() > 0 && pattern.at(0) == '^';
        LuaPattern matcher = new LuaPattern(run, text, pattern);
        for (int i = begin; i <= text.length(); i++) {
            int end = matcher.match(i, isAnchored ? 1 : 0);
            if (end >= 0) {
                Object[] captured = matcher.captured(i, end, !places);
                return places
                        ? LuaFunction.prepend((double) (i + 1), LuaFunction.prepend((double) end, captured))
                        : captured;
            }
            if (isAnchored) {
                break;
            }
        }
        return LuaFunction.values(NIL);
    }

    private static boolean isPlain(LuaString pattern) {
        for (byte one : pattern.bytes()) {
            if (MAGIC.indexOf(one) >= 0) {
                return false;
            }
        }
        return true;
    }

    private static int indexOf(LuaState run, LuaString text, LuaString wanted, int begin) {
        int length = wanted.length();
        for (int i = begin; i <= text.length() - length; i++) {
            run.step();
            if (Arrays.equals(text.bytes(), i, i + length, wanted.bytes(), 0, length)) {
                return i;
            }
        }
        return -1;
    }

    /** The iterator returned by {@code gmatch}. */
    private static final class Matches extends LuaFunction {
        private final LuaString text;
        private final LuaString pattern;
        private int place;

        Matches(LuaString text, LuaString pattern) {
            this.text = text;
            this.pattern = pattern;
        }

        @Override
        public Object[] call(LuaState run, Object[] arguments) {
            LuaPattern matcher = new LuaPattern(run, text, pattern);
            for (int i = place; i <= text.length(); i++) {
                int end = matcher.match(i, 0);
                if (end >= 0) {
                    place = end == i ? end + 1 : end;
                    return matcher.captured(i, end, true);
                }
            }
            place = text.length() + 1;
            return values(NIL);
        }
    }

    private static Object[] replace(LuaState run, LuaArguments with) {
        LuaString text = with.string(1);
        LuaString pattern = with.string(2);
        Object by = with.get(3) instanceof Double ? with.string(3) : with.get(3);
        if (!(by instanceof LuaString || by instanceof LuaTable || by instanceof LuaFunction)) {
            throw with.badArgument(3, "string/function/table expected");
        }
        int max = with.integer(4, text.length() + 1);
        boolean isAnchored = pattern.length() > 0 && pattern.at(0) == '^';
        LuaPattern matcher = new LuaPattern(run, text, pattern);
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int place = 0;
        int count = 0;
        while (count < max) {
            int end = matcher.match(place, isAnchored ? 1 : 0);
            if (end >= 0) {
                count++;
                @Nullable LuaString replacement = matcher.replacement(by, place, end);
                LuaString next = replacement == null ? text.substring(place, end) : replacement;
                run.build(2L * next.length());
                out.writeBytes(next.bytes());
            }
            if (end > place) {
                place = end;
            } else if (place < text.length()) {
                out.write(text.at(place++));
            } else {
                break;
            }
            if (isAnchored) {
                break;
            }
        }
        if (place < text.length()) {
            out.write(text.bytes(), place, text.length() - place);
        }
        run.build(out.size());
        return new Object[] {LuaString.of(out.toByteArray()), (double) count};
    }
}
