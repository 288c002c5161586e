package io.stave.server.http.routes;

import io.stave.server.http.exchange.HttpException;
import io.stave.server.service.Value;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The content type and content encoding of a value. The store keeps only a content type, so the encoding is stored as a
 * parameter of it: {@code text/css;stave-content-encoding=gzip}.
 *
 * @param type for example {@code image/png}; null if unspecified
 * @param encoding for example {@code gzip}; null if none
 */
public record Representation(
        @Nullable String type, @Nullable String encoding) {

    private static final String PARAMETER = ";stave-content-encoding=";
    private static final Pattern ENCODING = Pattern.compile("[\\w!#$%&'*+.^`|~-]+(\\s*,\\s*[\\w!#$%&'*+.^`|~-]+)*");
    private static final String NO_ENCODING = "identity";

    /** {@return the representation stored with a value} */
    public static Representation of(Value value) {
        String kept = value.contentType();
        int end = kept == null ? -1 : kept.lastIndexOf(PARAMETER);
        return kept == null || end < 0
                ? new Representation(kept, null)
                : new Representation(
                        end == 0 ? null : kept.substring(0, end), kept.substring(end + PARAMETER.length()));
    }

    /**
     * {@return the content type to store}
     *
     * @param type null or empty if unspecified
     * @param encoding null or empty if unspecified
     * @throws HttpException if either is invalid or too long
     */
    public static @Nullable String encode(@Nullable String type, @Nullable String encoding) {
        String known = type == null ? "" : type;
        if (encoding != null && !encoding.isEmpty() && !encoding.equalsIgnoreCase(NO_ENCODING)) {
            if (!ENCODING.matcher(encoding).matches()) {
                throw HttpException.invalid("Content-Encoding must be a token such as gzip, or a comma-separated list");
            }
            known += PARAMETER + encoding;
        }
        if (!Value.isContentType(known)) {
            throw HttpException.invalid("a content type is limited to 255 ASCII characters, including any encoding and "
                    + PARAMETER.length() + " characters to store it");
        }
        return known.isEmpty() ? null : known;
    }
}
