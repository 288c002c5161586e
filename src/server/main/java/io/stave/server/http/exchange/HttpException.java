package io.stave.server.http.exchange;

import io.stave.ChangesLostException;
import io.stave.server.access.AccessException;
import io.stave.server.service.ServiceException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** An HTTP error response: a status, a stable error code, and a message that says what to do. */
public final class HttpException extends RuntimeException {

    private static final long serialVersionUID = 1;
    private static final Logger LOG = System.getLogger("io.stave");
    private static final String RETRY_AFTER_SECONDS = "1";

    private final int status;
    private final String code;
    private final transient Map<String, String> headers = new LinkedHashMap<>();
    private transient byte @Nullable [] key;

    public HttpException(int status, String code, String message) {
        // No stack trace: this is an ordinary response, and a busy server produces many.
        super(message, null, false, false);
        this.status = status;
        this.code = code;
    }

    /** A malformed request. */
    public static HttpException invalid(String message) {
        return new HttpException(400, "INVALID_REQUEST", message);
    }

    /** Maps a failure to its error response. */
    public static HttpException of(Throwable failure) {
        if (failure instanceof HttpException known) {
            return known;
        }
        if (failure instanceof ServiceException known) {
            return of(known);
        }
        if (failure instanceof AccessException known) {
            return known.known()
                    ? new HttpException(403, "FORBIDDEN", String.valueOf(known.getMessage()))
                    : new HttpException(
                                    401,
                                    "UNAUTHORIZED",
                                    known.getMessage() + "; send it as 'Authorization: Bearer TOKEN', or as the "
                                            + "password of any user")
                            .with("WWW-Authenticate", "Basic realm=\"stave\", charset=\"UTF-8\", Bearer");
        }
        if (failure instanceof ChangesLostException) {
            return new HttpException(
                    410,
                    "CHANGES_LOST",
                    "changes after this cursor may be missing; request a new cursor without 'after', then read all keys");
        }
        if (failure instanceof OutOfMemoryError) {
            return busy("there is not enough memory for this request now; try again soon");
        }
        LOG.log(Level.ERROR, "an HTTP request failed", failure);
        return new HttpException(500, "INTERNAL_ERROR", "the request failed; see the server log");
    }

    private static HttpException of(ServiceException failure) {
        int status = switch (failure.reason()) {
            case INVALID_NAMESPACE, KEY_TOO_LONG -> 400;
            case VALUE_TOO_LONG -> 413;
            case IDEMPOTENCY_KEY_REUSED -> 422;
            case QUOTA_EXCEEDED, DISK_FULL -> 507;
            case BUSY, UNAVAILABLE, MOVED -> 503;
            case DAMAGED -> 500;
            // Not 5xx: many clients retry those automatically, which is unsafe here.
            case OUTCOME_UNKNOWN, CROSS_SLOT -> 409;
        };
        HttpException refusal =
                new HttpException(status, failure.reason().name(), String.valueOf(failure.getMessage()));
        return status == 503 ? refusal.with("Retry-After", RETRY_AFTER_SECONDS) : refusal;
    }

    /** The server is overloaded. */
    public static HttpException busy(String message) {
        return new HttpException(503, "BUSY", message).with("Retry-After", RETRY_AFTER_SECONDS);
    }

    /** This server cannot serve the request now; a retry or another node may succeed. */
    public static HttpException unavailable(String message) {
        return new HttpException(503, "UNAVAILABLE", message).with("Retry-After", RETRY_AFTER_SECONDS);
    }

    /** Adds a response header. */
    public HttpException with(String name, String value) {
        headers.put(name, value);
        return this;
    }

    /** Includes the affected key in the response. */
    public HttpException about(byte[] concerned) {
        key = concerned;
        return this;
    }

    byte @Nullable [] key() {
        return key;
    }

    public int status() {
        return status;
    }

    public String code() {
        return code;
    }

    public Map<String, String> headers() {
        return headers;
    }

    /** Whether the server is at fault rather than the request. */
    boolean isServerError() {
        return status >= 500 || code.equals(ServiceException.Reason.OUTCOME_UNKNOWN.name());
    }
}
