package io.stave.crash.support;

import java.util.Map;
import java.util.Set;

/** The documented errors that cluster clients may receive. Any other error is a bug in the server or the test. */
public final class KnownErrors {

    public static final String UNKNOWN = "OUTCOME_UNKNOWN";
    public static final String CROSS_SLOT = "CROSS_SLOT";

    private static final String ERROR = "\"error\":\"";

    /** The allowed error codes for each HTTP status. */
    public static final Map<Integer, Set<String>> HTTP = Map.of(
            401, Set.of("UNAUTHORIZED"), // a joining node does not know the tokens yet
            404, Set.of("KEY_NOT_FOUND"),
            409, Set.of(UNKNOWN, CROSS_SLOT),
            410, Set.of("CHANGES_LOST"),
            412, Set.of("PRECONDITION_FAILED"),
            422, Set.of("IDEMPOTENCY_KEY_REUSED"),
            503, Set.of("BUSY", "UNAVAILABLE", "NOT_READY"),
            507, Set.of("DISK_FULL"));

    /** Redis error prefixes and their equivalent error codes. */
    public static final Map<String, String> REDIS = Map.of(
            "-TRYAGAIN", "BUSY",
            "-LOADING", "UNAVAILABLE",
            "-EXECABORT", "UNAVAILABLE",
            "-MISCONF", "DISK_FULL",
            "-NOAUTH", "UNAUTHORIZED",
            "-CROSSSLOT", CROSS_SLOT);

    private KnownErrors() {}

    /** Returns the error code of an HTTP response; empty if it has none. */
    public static String ofHttp(int status, String response) {
        int start = response.indexOf(ERROR) + ERROR.length();
        String code = start < ERROR.length() ? "" : response.substring(start, response.indexOf('"', start));
        Set<String> known = HTTP.get(status);
        if (known == null || !code.isEmpty() && !known.contains(code)) {
            throw new AssertionError(response);
        }
        return code;
    }

    public static String ofRedis(String line) {
        if (line.startsWith("-ERR") && line.contains("may have taken effect or not")) {
            return UNKNOWN;
        }
        String code = REDIS.get(line.split(" ")[0]);
        if (code == null) {
            throw new AssertionError(line);
        }
        return code;
    }

    /** Returns the HTTP status for an error code. */
    public static int status(String code) {
        return HTTP.entrySet().stream()
                .filter(status -> status.getValue().contains(code))
                .findFirst()
                .orElseThrow()
                .getKey();
    }
}
