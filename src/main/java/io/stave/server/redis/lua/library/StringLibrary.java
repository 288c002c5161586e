package io.stave.server.redis.lua.library;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.Arguments;
import io.stave.server.redis.lua.Function;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.Operators;
import io.stave.server.redis.lua.Run;
import io.stave.server.redis.lua.Table;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The library {@code string}, whose functions strings have as methods, too. */
final class StringLibrary {

    private static final String MAGIC = "^$*+?.([%-";

    static final Table TABLE = create();

    static {
        Operators.STRINGS.set("__index", TABLE);
        Operators.STRINGS.seal();
    }

    private StringLibrary() {}

    private static Table create() {
        Table library = new Table();
        Function.add(
                library,
                "len",
                (run, with) -> Function.values((double) with.string(1).length()));
        Function.add(library, "sub", (run, with) -> {
            LuaString text = with.string(1);
            int from = Math.max(1, place(with.integer(2), text));
            int to = Math.min(text.length(), place(with.integer(3, -1), text));
            return Function.values(from > to ? LuaString.EMPTY : part(run, text, from - 1, to));
        });
        Function.add(library, "upper", (run, with) -> Function.values(changed(run, with.string(1), 'a', 'z')));
        Function.add(library, "lower", (run, with) -> Function.values(changed(run, with.string(1), 'A', 'Z')));
        Function.add(library, "reverse", (run, with) -> {
            LuaString text = with.string(1);
            run.build(text.length());
            byte[] bytes = new byte[text.length()];
            for (int i = 0; i < bytes.length; i++) {
                bytes[i] = (byte) text.at(bytes.length - 1 - i);
            }
            return Function.values(LuaString.of(bytes));
        });
        Function.add(library, "rep", StringLibrary::repeat);
        Function.add(library, "byte", (run, with) -> {
            LuaString text = with.string(1);
            int first = place(with.integer(2, 1), text);
            int from = Math.max(1, first);
            int to = Math.min(text.length(), place(with.integer(3, first), text));
            run.build((long) Math.max(0, to - from + 1) * Table.ENTRY_BYTES);
            Object[] codes = new Object[Math.max(0, to - from + 1)];
            for (int i = 0; i < codes.length; i++) {
                codes[i] = (double) text.at(from - 1 + i);
            }
            return codes;
        });
        Function.add(library, "char", (run, with) -> {
            byte[] bytes = new byte[with.count()];
            for (int i = 0; i < bytes.length; i++) {
                int code = with.integer(i + 1);
                if (code < 0 || code > 0xFF) {
                    throw with.wrong(i + 1, "invalid value");
                }
                bytes[i] = (byte) code;
            }
            return Function.values(LuaString.of(bytes));
        });
        Function.add(library, "format", (run, with) -> Function.values(Format.of(run, with)));
        Function.add(library, "find", (run, with) -> find(run, with, true));
        Function.add(library, "match", (run, with) -> find(run, with, false));
        Function.add(library, "gmatch", (run, with) -> Function.values(new Matches(with.string(1), with.string(2))));
        library.set("gfind", library.get("gmatch"));
        Function.add(library, "gsub", StringLibrary::replace);
        // Nobody can load it again.
        Function.add(library, "dump", (run, with) -> Function.values(LuaString.of(new byte[] {033})));
        return BaseLibrary.sealed(library);
    }

    /** A place that is counted from the end if it is negative. */
    private static int place(int given, LuaString text) {
        return given < 0 ? text.length() + given + 1 : given;
    }

    private static LuaString part(Run run, LuaString text, int from, int to) {
        run.build(to - from);
        return text.part(from, to);
    }

    static LuaString join(LuaString first, LuaString second) {
        byte[] bytes = Arrays.copyOf(first.bytes(), first.length() + second.length());
        System.arraycopy(second.bytes(), 0, bytes, first.length(), second.length());
        return LuaString.of(bytes);
    }

    /** Changes small letters to capital ones, or the other way round. */
    private static LuaString changed(Run run, LuaString text, char first, char last) {
        run.build(text.length());
        byte[] bytes = text.bytes().clone();
        for (int i = 0; i < bytes.length; i++) {
            if (bytes[i] >= first && bytes[i] <= last) {
                bytes[i] ^= 0x20;
            }
        }
        return LuaString.of(bytes);
    }

    private static Object[] repeat(Run run, Arguments with) {
        byte[] text = with.string(1).bytes();
        double times = Math.max(0, Math.floor(with.number(2)));
        double length = text.length * times;
        run.build((long) length);
        byte[] bytes = new byte[(int) length];
        for (int i = 0; i < bytes.length; i += text.length) {
            System.arraycopy(text, 0, bytes, i, text.length);
        }
        return Function.values(LuaString.of(bytes));
    }

    private static Object[] find(Run run, Arguments with, boolean places) {
        LuaString text = with.string(1);
        LuaString pattern = with.string(2);
        int begin = Math.min(text.length(), Math.max(0, place(with.integer(3, 1), text) - 1));
        if (places && (Operators.isTrue(with.get(4)) || isPlain(pattern))) {
            int found = indexOf(run, text, pattern, begin);
            return found < 0
                    ? Function.values(NIL)
                    : new Object[] {(double) (found + 1), (double) (found + pattern.length())};
        }
        boolean isAnchored = pattern.length() > 0 && pattern.at(0) == '^';
        Pattern matcher = new Pattern(run, text, pattern);
        for (int i = begin; i <= text.length(); i++) {
            int end = matcher.match(i, isAnchored ? 1 : 0);
            if (end >= 0) {
                Object[] captured = matcher.captured(i, end, !places);
                return places ? Function.prepend((double) (i + 1), Function.prepend((double) end, captured)) : captured;
            }
            if (isAnchored) {
                break;
            }
        }
        return Function.values(NIL);
    }

    private static boolean isPlain(LuaString pattern) {
        for (byte one : pattern.bytes()) {
            if (MAGIC.indexOf(one) >= 0) {
                return false;
            }
        }
        return true;
    }

    private static int indexOf(Run run, LuaString text, LuaString wanted, int begin) {
        int length = wanted.length();
        for (int i = begin; i <= text.length() - length; i++) {
            run.step();
            if (Arrays.equals(text.bytes(), i, i + length, wanted.bytes(), 0, length)) {
                return i;
            }
        }
        return -1;
    }

    /** Finds one match after the other. */
    private static final class Matches extends Function {
        private final LuaString text;
        private final LuaString pattern;
        private int place;

        Matches(LuaString text, LuaString pattern) {
            this.text = text;
            this.pattern = pattern;
        }

        @Override
        public Object[] call(Run run, Object[] arguments) {
            Pattern matcher = new Pattern(run, text, pattern);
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

    private static Object[] replace(Run run, Arguments with) {
        LuaString text = with.string(1);
        LuaString pattern = with.string(2);
        Object by = with.get(3) instanceof Double ? with.string(3) : with.get(3);
        if (!(by instanceof LuaString || by instanceof Table || by instanceof Function)) {
            throw with.wrong(3, "string/function/table expected");
        }
        int most = with.integer(4, text.length() + 1);
        boolean isAnchored = pattern.length() > 0 && pattern.at(0) == '^';
        Pattern matcher = new Pattern(run, text, pattern);
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int place = 0;
        int count = 0;
        while (count < most) {
            int end = matcher.match(place, isAnchored ? 1 : 0);
            if (end >= 0) {
                count++;
                @Nullable LuaString replacement = matcher.replacement(by, place, end);
                LuaString next = replacement == null ? text.part(place, end) : replacement;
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
