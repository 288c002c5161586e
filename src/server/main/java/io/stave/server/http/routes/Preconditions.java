package io.stave.server.http.routes;

import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.service.Condition;
import io.stave.server.service.Value;
import io.vertx.core.http.HttpHeaders;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates {@code If-Match}, {@code If-None-Match} and {@code If-Range}. An ETag is the quoted version. Where a path
 * serves both JSON and raw bytes, the ETag of the bytes has a suffix, so that caches do not confuse the two.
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

    /** {@return the ETag of a value in the given format} */
    static String tag(long version, ResponseFormat shape) {
        return "\"" + text(version, shape) + "\"";
    }

    private static String text(long version, ResponseFormat shape) {
        return shape == ResponseFormat.CHOSEN_BYTES ? version + BYTES : Long.toString(version);
    }

    /** Converts the request's headers to a write condition. */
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
                    "a write accepts one condition: 'If-Match' with one version or *, or 'If-None-Match: *'");
        }
        return match.equals(ANY) ? Condition.PRESENT : Condition.version(version(match));
    }

    /** Parses an ETag. A foreign one yields a version that matches no key. */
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

    /** Whether a read passes {@code If-Match}. If not, the response is 412. */
    static boolean mayRead(Exchange exchange, Value value) {
        String match = exchange.header(IF_MATCH);
        return match == null || containsTag(match, value);
    }

    /** Checks a write's condition in advance, against the current value. */
    static boolean mayWrite(Exchange exchange, @Nullable Value found) {
        String match = exchange.header(IF_MATCH);
        return found == null ? match == null : match != null && containsTag(match, found);
    }

    /** The raw conditional headers. */
    static String text(Exchange exchange) {
        return exchange.header(IF_MATCH) + "\n" + exchange.header(IF_NONE_MATCH);
    }

    /** Whether the client's cached copy is current. */
    static boolean isNotModified(Exchange exchange, Value value, ResponseFormat shape) {
        String noneMatch = exchange.header(IF_NONE_MATCH);
        return noneMatch != null && containsTag(noneMatch, text(value.version(), shape));
    }

    /**
     * Whether {@code If-Range} allows a partial response. Ranges must come from identical bytes, which a weak ETag, as
     * made by compressing proxies, does not guarantee.
     */
    static boolean rangeApplies(Exchange exchange, Value value, ResponseFormat shape) {
        String onlyOf = exchange.header(IF_RANGE);
        return onlyOf == null || (!onlyOf.startsWith(WEAK) && bare(onlyOf).equals(text(value.version(), shape)));
    }

    /** Whether the list contains an ETag of the value, in any format. */
    private static boolean containsTag(String tags, Value value) {
        return containsTag(tags, text(value.version(), ResponseFormat.JSON))
                || containsTag(tags, text(value.version(), ResponseFormat.CHOSEN_BYTES));
    }

    /** Whether the list contains this ETag, weak or strong. */
    static boolean containsTag(String tags, String wanted) {
        if (tags.equals(ANY)) {
            return true;
        }
        for (String tag : tags.split(",", -1)) {
            if (bare(tag).equals(wanted)) {
                return true;
            }
        }
        return false;
    }

    /** The error response for a failed precondition. */
    static HttpException failed(byte[] key, @Nullable Value found) {
        HttpException refusal = new HttpException(
                        412,
                        "PRECONDITION_FAILED",
                        found == null
                                ? "the condition does not hold; read the key to get its current state"
                                : "the condition does not hold: the key has version " + found.version()
                                        + ", which is the ETag of this response")
                .about(key);
        return found == null ? refusal : refusal.with("ETag", tag(found.version()));
    }
}
