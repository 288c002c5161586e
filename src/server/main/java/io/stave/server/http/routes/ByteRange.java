package io.stave.server.http.routes;

import io.stave.server.http.exchange.HttpException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The requested byte range of a value.
 *
 * @param from the start offset, inclusive
 * @param to the end offset, exclusive
 */
public record ByteRange(long from, long to) {

    private static final Pattern SYNTAX =
            Pattern.compile("bytes=[\\s,]*(\\d*)-(\\d*)[\\s,]*", Pattern.CASE_INSENSITIVE);

    /**
     * Parses a {@code Range} header.
     *
     * @return null if the header is to be ignored: it has several ranges or another unit, or the value is empty (some
     *     clients request the start of every value)
     * @throws HttpException if the range is not satisfiable
     */
    static @Nullable ByteRange of(String header, long length) {
        Matcher matcher = SYNTAX.matcher(header);
        if (length == 0 || !matcher.matches()) {
            return null;
        }
        String first = matcher.group(1);
        String last = matcher.group(2);
        if (first.isEmpty()) {
            if (last.isEmpty()) {
                return null;
            }
            long count = Math.min(number(last), length);
            return satisfiable(length - count, length, length);
        }
        long from = number(first);
        long end = last.isEmpty() ? Long.MAX_VALUE : number(last);
        return end < from ? null : satisfiable(from, Math.min(length - 1, end) + 1, length);
    }

    private static long number(String digits) {
        try {
            return Long.parseLong(digits);
        } catch (NumberFormatException e) {
            return Long.MAX_VALUE; // beyond the length of any value
        }
    }

    private static ByteRange satisfiable(long from, long to, long length) {
        if (from >= to) {
            throw new HttpException(
                            416, "NO_SUCH_RANGE", "the value has " + length + " bytes, none of them in this range")
                    .with("Content-Range", "bytes */" + length);
        }
        return new ByteRange(from, to);
    }

    public long length() {
        return to - from;
    }
}
