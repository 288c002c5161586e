package io.stave.server.http.routes;

import io.vertx.core.http.HttpHeaders;
import org.jspecify.annotations.Nullable;

/** The format in which a value is sent. */
public enum ResponseFormat {
    /** Raw bytes, on a path that serves nothing else. */
    BYTES("stave-namespace"),
    /** Raw bytes, selected by content negotiation. */
    CHOSEN_BYTES("accept, stave-namespace"),
    /** The value and its metadata as JSON. */
    JSON("accept, stave-namespace");

    private static final String OCTETS = "application/octet-stream";
    private static final String APPLICATION_JSON = "application/json";

    /** The {@code Vary} header. */
    @SuppressWarnings("ImmutableEnumChecker") // an immutable, pre-encoded string
    final CharSequence vary;

    ResponseFormat(String vary) {
        this.vary = HttpHeaders.createOptimized(vary);
    }

    /**
     * {@return raw bytes if the client accepts them explicitly and does not prefer JSON, otherwise JSON}
     *
     * @param accept the {@code Accept} header, or null
     */
    public static ResponseFormat of(@Nullable String accept) {
        if (accept == null) {
            return JSON;
        }
        double octets = 0;
        double json = 0;
        for (String range : accept.split(",", -1)) {
            String[] parts = range.split(";", -1);
            String type = parts[0].strip();
            if (type.equalsIgnoreCase(OCTETS)) {
                octets = quality(parts);
            } else if (type.equalsIgnoreCase(APPLICATION_JSON)) {
                json = quality(parts);
            }
        }
        return octets > 0 && octets >= json ? CHOSEN_BYTES : JSON;
    }

    /** The quality value of a media range, from 0 to 1. */
    private static double quality(String[] parts) {
        for (int i = 1; i < parts.length; i++) {
            String parameter = parts[i].strip();
            if (parameter.regionMatches(true, 0, "q=", 0, 2)) {
                try {
                    return Double.parseDouble(parameter.substring(2));
                } catch (NumberFormatException e) {
                    return 1; // ignore a malformed q
                }
            }
        }
        return 1;
    }
}
