package io.stave.server.http.routes;

import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.service.Condition;
import io.stave.server.service.Value;
import io.vertx.core.http.HttpHeaders;
import org.jspecify.annotations.Nullable;

/**
 * {@code If-Match}, {@code If-None-Match} and {@code If-Range}. An entity tag is a version in quotes. Where clients may
 * choose between JSON and bytes, that of the bytes says so behind the version: a cache must not take one for the other.
 */
public final class Preconditions {

    private static final CharSequence IF_MATCH = HttpHeaders.createOptimized("if-match");
    private static final CharSequence IF_NONE_MATCH = HttpHeaders.createOptimized("if-none-match");
    private static final CharSequence IF_RANGE = HttpHeaders.createOptimized("if-range");
    private static final String BYTES = "-bytes";
    private static final String ANY = "*";
    private static final String WEAK = "W/";

    private Preconditions() {}

    public static String tag(long version) {
        return "\"" + version + "\"";
    }

    /** {@return the tag of what is sent of a value} */
    static String tag(long version, Shape shape) {
        return "\"" + text(version, shape) + "\"";
    }

    private static String text(long version, Shape shape) {
        return shape == Shape.CHOSEN_BYTES ? version + BYTES : Long.toString(version);
    }

    /** What a write depends on. */
    static Condition ofWrite(Exchange exchange) {
        String match = exchange.header(IF_MATCH);
        String noneMatch = exchange.header(IF_NONE_MATCH);
        if (match == null && noneMatch == null) {
            return Condition.NONE;
        }
        if (match == null && ANY.equals(noneMatch)) {
            return Condition.ABSENT;
        }
        if (match == null || noneMatch != null || match.indexOf(',') >= 0) {
            throw HttpException.invalid(
                    "a write takes one condition: 'If-Match' with one version or *, or 'If-None-Match: *'");
        }
        return match.equals(ANY) ? Condition.PRESENT : Condition.version(version(match));
    }

    /** A version that no key has, if the tag is not one of ours: it cannot match. */
    private static long version(String tag) {
        try {
            String text = bare(tag);
            long version =
                    Long.parseLong(text.endsWith(BYTES) ? text.substring(0, text.length() - BYTES.length()) : text);
            return version < 1 ? Long.MAX_VALUE : version;
        } catch (NumberFormatException e) {
            return Long.MAX_VALUE;
        }
    }

    private static String bare(String tag) {
        String text = tag.strip();
        if (text.startsWith(WEAK)) {
            text = text.substring(WEAK.length());
        }
        return text.length() > 1 && text.startsWith("\"") && text.endsWith("\"")
                ? text.substring(1, text.length() - 1)
                : text;
    }

    /** Whether a read may have an answer: if not, it is 412. */
    static boolean mayRead(Exchange exchange, Value value) {
        String match = exchange.header(IF_MATCH);
        return match == null || names(match, value);
    }

    /** Whether the condition of a write holds, as far as is known before it. */
    static boolean mayWrite(Exchange exchange, @Nullable Value found) {
        String match = exchange.header(IF_MATCH);
        return found == null ? match == null : match != null && names(match, found);
    }

    /** The conditions as they were sent. */
    static String text(Exchange exchange) {
        return exchange.header(IF_MATCH) + "\n" + exchange.header(IF_NONE_MATCH);
    }

    /** Whether the client has already what it would be sent. */
    static boolean isKnown(Exchange exchange, Value value, Shape shape) {
        String noneMatch = exchange.header(IF_NONE_MATCH);
        return noneMatch != null && names(noneMatch, text(value.version(), shape));
    }

    /**
     * Whether the client wants the part that it names. If it has other parts, they must be of the same bytes: a weak
     * tag, which proxies make when they pack an answer, does not promise that.
     */
    static boolean wantsPart(Exchange exchange, Value value, Shape shape) {
        String onlyOf = exchange.header(IF_RANGE);
        return onlyOf == null || !onlyOf.startsWith(WEAK) && bare(onlyOf).equals(text(value.version(), shape));
    }

    /** Whether a list of tags has one of a value. */
    private static boolean names(String tags, Value value) {
        return names(tags, text(value.version(), Shape.JSON)) || names(tags, text(value.version(), Shape.CHOSEN_BYTES));
    }

    /** Whether a list has a tag with this text, weak or not. */
    static boolean names(String tags, String wanted) {
        if (tags.equals(ANY)) {
            return true;
        }
        for (String tag : tags.split(",")) {
            if (bare(tag).equals(wanted)) {
                return true;
            }
        }
        return false;
    }

    /** A write whose condition did not hold. */
    static HttpException failed(byte[] key, @Nullable Value found) {
        HttpException refusal = new HttpException(
                        412,
                        "PRECONDITION_FAILED",
                        found == null
                                ? "the condition does not hold; read the key to see what there is"
                                : "the condition does not hold: the key has version " + found.version()
                                        + ", which is the ETag of this answer")
                .about(key);
        return found == null ? refusal : refusal.with("ETag", tag(found.version()));
    }
}
