package io.stave.server.redis.lua.library;

import io.stave.server.redis.lua.LuaFunction;
import io.stave.server.redis.lua.LuaNumbers;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.Operators;
import org.jspecify.annotations.Nullable;

/** A backtracking matcher for Lua patterns. */
final class LuaPattern {

    private static final int MAX_CAPTURES = 32;

    /** Special capture lengths: a capture that is still open, and a position capture. */
    private static final int OPEN = -1;

    private static final int POSITION = -2;

    private final LuaState run;
    private final LuaString text;
    private final LuaString pattern;
    private final int[] starts = new int[MAX_CAPTURES];
    private final int[] lengths = new int[MAX_CAPTURES];
    private int captures;

    LuaPattern(LuaState run, LuaString text, LuaString pattern) {
        this.run = run;
        this.text = text;
        this.pattern = pattern;
    }

    /** Matches at a text offset. Returns the end of the match, or -1. */
    int match(int place, int from) {
        captures = 0;
        try {
            return at(place, from);
        } catch (StackOverflowError e) {
            throw run.error("pattern too complex");
        }
    }

    private int at(int place, int patternPlace) {
        int s = place;
        int p = patternPlace;
        while (true) {
            run.step();
            if (p == pattern.length()) {
                return s;
            }
            switch (pattern.at(p)) {
                case '(' -> {
                    return next(p + 1) == ')' ? open(s, p + 2, POSITION) : open(s, p + 1, OPEN);
                }
                case ')' -> {
                    return close(s, p + 1);
                }
                case '$' -> {
                    if (p + 1 == pattern.length()) {
                        return s == text.length() ? s : -1;
                    }
                }
                case '%' -> {
                    int kind = next(p + 1);
                    if (kind == 'b') {
                        s = balanced(s, p + 2);
                        if (s < 0) {
                            return -1;
                        }
                        p += 4;
                        continue;
                    }
                    if (kind == 'f') {
                        int set = p + 2;
                        if (next(set) != '[') {
                            throw run.error("missing '[' after '%f' in pattern");
                        }
                        p = classEnd(set);
                        int before = s == 0 ? 0 : text.at(s - 1);
                        int now = s == text.length() ? 0 : text.at(s);
                        if (isInSet(before, set, p - 1) || !isInSet(now, set, p - 1)) {
                            return -1;
                        }
                        continue;
                    }
                    if (LuaNumbers.isDigit(kind)) {
                        s = matchBackReference(s, kind);
                        if (s < 0) {
                            return -1;
                        }
                        p += 2;
                        continue;
                    }
                }
                default -> {}
            }
            int end = classEnd(p);
            int repeated = next(end);
            boolean isHere = s < text.length() && matchesSingle(text.at(s), p, end);
            if (repeated == '?') {
                if (isHere) {
                    int found = at(s + 1, end + 1);
                    if (found >= 0) {
                        return found;
                    }
                }
                p = end + 1;
            } else if (repeated == '*' || repeated == '+') {
                return repeated == '+' && !isHere ? -1 : matchGreedy(repeated == '+' ? s + 1 : s, p, end);
            } else if (repeated == '-') {
                return matchLazy(s, p, end);
            } else if (isHere) {
                s++;
                p = end;
            } else {
                return -1;
            }
        }
    }

    /** Returns a pattern character, or -1 past the end. */
    private int next(int place) {
        return place < pattern.length() ? pattern.at(place) : -1;
    }

    private int matchGreedy(int place, int p, int end) {
        int count = 0;
        while (place + count < text.length() && matchesSingle(text.at(place + count), p, end)) {
            count++;
        }
        for (; count >= 0; count--) {
            int found = at(place + count, end + 1);
            if (found >= 0) {
                return found;
            }
        }
        return -1;
    }

    private int matchLazy(int place, int p, int end) {
        for (int s = place; ; s++) {
            int found = at(s, end + 1);
            if (found >= 0 || s >= text.length() || !matchesSingle(text.at(s), p, end)) {
                return found;
            }
        }
    }

    private int open(int place, int p, int kind) {
        if (captures == MAX_CAPTURES) {
            throw run.error("too many captures");
        }
        starts[captures] = place;
        lengths[captures++] = kind;
        int found = at(place, p);
        if (found < 0) {
            captures--;
        }
        return found;
    }

    private int close(int place, int p) {
        int last = captures - 1;
        while (last >= 0 && lengths[last] != OPEN) {
            last--;
        }
        if (last < 0) {
            throw run.error("invalid pattern capture");
        }
        lengths[last] = place - starts[last];
        int found = at(place, p);
        if (found < 0) {
            lengths[last] = OPEN;
        }
        return found;
    }

    private int balanced(int place, int p) {
        if (p + 1 >= pattern.length()) {
            throw run.error("unbalanced pattern");
        }
        if (place >= text.length() || text.at(place) != pattern.at(p)) {
            return -1;
        }
        int depth = 1;
        for (int s = place + 1; s < text.length(); s++) {
            if (text.at(s) == pattern.at(p + 1)) {
                if (--depth == 0) {
                    return s + 1;
                }
            } else if (text.at(s) == pattern.at(p)) {
                depth++;
            }
        }
        return -1;
    }

    /** Matches the text of an earlier capture. */
    private int matchBackReference(int place, int digit) {
        int index = digit - '1';
        if (index < 0 || index >= captures || lengths[index] == OPEN) {
            throw run.error("invalid capture index");
        }
        int length = Math.max(0, lengths[index]);
        boolean isHere = length <= text.length() - place
                && java.util.Arrays.equals(
                        text.bytes(), starts[index], starts[index] + length, text.bytes(), place, place + length);
        return isHere ? place + length : -1;
    }

    /** Returns the end of the character class that starts at a pattern offset. */
    private int classEnd(int place) {
        int p = place;
        int first = next(p++);
        if (first == '%') {
            if (p >= pattern.length()) {
                throw run.error("malformed pattern (ends with '%')");
            }
            return p + 1;
        }
        if (first == '[') {
            if (next(p) == '^') {
                p++;
            }
            do {
                if (p >= pattern.length()) {
                    throw run.error("malformed pattern (missing ']')");
                }
                if (next(p++) == '%' && p < pattern.length()) {
                    p++;
                }
            } while (next(p) != ']');
            return p + 1;
        }
        return p;
    }

    private boolean matchesSingle(int character, int p, int end) {
        return switch (pattern.at(p)) {
            case '.' -> true;
            case '%' -> isOfClass(character, pattern.at(p + 1));
            case '[' -> isInSet(character, p, end - 1);
            default -> pattern.at(p) == character;
        };
    }

    /** Returns whether a character is in the set between the brackets at these offsets. */
    private boolean isInSet(int character, int begin, int end) {
        int p = begin + 1;
        boolean wanted = true;
        if (pattern.at(p) == '^') {
            wanted = false;
            p++;
        }
        for (; p < end; p++) {
            if (pattern.at(p) == '%') {
                p++;
                if (isOfClass(character, pattern.at(p))) {
                    return wanted;
                }
            } else if (next(p + 1) == '-' && p + 2 < end) {
                if (pattern.at(p) <= character && character <= pattern.at(p + 2)) {
                    return wanted;
                }
                p += 2;
            } else if (pattern.at(p) == character) {
                return wanted;
            }
        }
        return !wanted;
    }

    private static boolean isOfClass(int c, int name) {
        boolean isLetter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        boolean isDigit = LuaNumbers.isDigit(c);
        boolean is;
        switch (name | 0x20) {
            case 'a' -> is = isLetter;
            case 'c' -> is = c < ' ' || c == 0x7F;
            case 'd' -> is = isDigit;
            case 'l' -> is = c >= 'a' && c <= 'z';
            case 'p' -> is = c > ' ' && c < 0x7F && !isLetter && !isDigit;
            case 's' -> is = c == ' ' || (c >= '\t' && c <= '\r');
            case 'u' -> is = c >= 'A' && c <= 'Z';
            case 'w' -> is = isLetter || isDigit;
            case 'x' -> is = isDigit || ((c | 0x20) >= 'a' && (c | 0x20) <= 'f');
            case 'z' -> is = c == 0;
            default -> {
                return name == c;
            }
        }
        boolean isName = (name >= 'a' && name <= 'z') || (name >= 'A' && name <= 'Z');
        return isName ? is == ((name & 0x20) != 0) : name == c;
    }

    /** Returns the captures. If there are none and {@code whole} is set, returns the whole match. */
    Object[] captured(int from, int to, boolean whole) {
        int count = captures == 0 && whole ? 1 : captures;
        Object[] found = new Object[count];
        for (int i = 0; i < count; i++) {
            found[i] = captured(i, from, to);
        }
        return found;
    }

    Object captured(int index, int from, int to) {
        if (index >= captures) {
            if (index != 0) {
                throw run.error("invalid capture index");
            }
            run.allocate(to - from);
            return text.substring(from, to);
        }
        if (lengths[index] == OPEN) {
            throw run.error("unfinished capture");
        }
        run.allocate(Math.max(0, lengths[index]));
        return lengths[index] == POSITION
                ? (Object) (double) (starts[index] + 1)
                : text.substring(starts[index], starts[index] + lengths[index]);
    }

    /** Computes the {@code gsub} replacement from a string, table or function. Returns null to keep the match. */
    @Nullable
    LuaString replacement(Object by, int from, int to) {
        Object value;
        if (by instanceof LuaTable table) {
            value = Operators.index(run, table, captured(0, from, to), "");
        } else if (by instanceof LuaFunction) {
            value = Operators.first(run.call(by, captured(from, to, true)));
        } else {
            return written((LuaString) by, from, to);
        }
        if (!Operators.isTrue(value)) {
            return null;
        }
        LuaString replacement = Operators.toText(value);
        if (replacement == null) {
            throw run.error("invalid replacement value (a " + Operators.type(value) + ")");
        }
        return replacement;
    }

    private LuaString written(LuaString by, int from, int to) {
        java.io.ByteArrayOutputStream out = new java.io.ByteArrayOutputStream();
        for (int i = 0; i < by.length(); i++) {
            int next = by.at(i);
            if (next != '%' || ++i == by.length()) {
                out.write(next == '%' ? 0 : next);
            } else if (!LuaNumbers.isDigit(by.at(i))) {
                out.write(by.at(i));
            } else {
                int digit = by.at(i) - '0';
                LuaString part = digit == 0
                        ? text.substring(from, to)
                        : java.util.Objects.requireNonNull(Operators.toText(captured(digit - 1, from, to)));
                run.build(part.length());
                out.writeBytes(part.bytes());
            }
        }
        return LuaString.of(out.toByteArray());
    }
}
