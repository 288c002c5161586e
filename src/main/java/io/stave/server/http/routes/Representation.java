package io.stave.server.http.routes;

import io.stave.server.http.exchange.HttpException;
import io.stave.server.service.Value;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What the bytes of a value are: text or an image, and whether they are packed. The store keeps one text about a value,
 * its content type, and has the encoding there as a parameter: {@code text/css;stave-content-encoding=gzip}.
 *
 * @param type for example {@code image/png}; null if nobody said
 * @param encoding what has to be undone to get that, for example {@code gzip}; null if nothing
 */
public record Representation(
        @Nullable String type, @Nullable String encoding) {

    private static final String PARAMETER = ";stave-content-encoding=";
    private static final Pattern ENCODING = Pattern.compile("[\\w!#$%&'*+.^`|~-]+(\\s*,\\s*[\\w!#$%&'*+.^`|~-]+)*");
    private static final String NO_ENCODING = "identity";

    /** {@return what the store has kept of a value} */
    public static Representation of(Value value) {
        String kept = value.contentType();
        int end = kept == null ? -1 : kept.lastIndexOf(PARAMETER);
        return kept == null || end < 0
                ? new Representation(kept, null)
                : new Representation(
                        end == 0 ? null : kept.substring(0, end), kept.substring(end + PARAMETER.length()));
    }

    /**
     * {@return what the store is to keep}
     *
     * @param type null or empty if nobody says
     * @param encoding likewise
     * @throws HttpException if it cannot be kept
     */
    public static @Nullable String kept(@Nullable String type, @Nullable String encoding) {
        String known = type == null ? "" : type;
        if (encoding != null && !encoding.isEmpty() && !encoding.equalsIgnoreCase(NO_ENCODING)) {
            if (!ENCODING.matcher(encoding).matches()) {
                throw HttpException.invalid("a Content-Encoding is a word such as gzip, or several with commas");
            }
            known += PARAMETER + encoding;
        }
        if (!Value.isContentType(known)) {
            throw HttpException.invalid("a content type has at most 255 characters, all of them ASCII, less "
                    + PARAMETER.length() + " and those of the encoding if there is one");
        }
        return known.isEmpty() ? null : known;
    }
}
