package io.stave.server.access;

import io.stave.server.service.Namespace;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The permissions of a token.
 *
 * @param name the token's name
 * @param right its permission level
 * @param namespace the namespace that it is limited to, or null for all
 */
public record Grant(String name, Right right, @Nullable Namespace namespace) {

    /** The permission levels. Each includes the previous ones. Ordinals are sent to peers and must not change. */
    public enum Right {
        READ,
        WRITE,
        ADMIN;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The permissions of every client while the server is open. */
    static final Grant ANYBODY = new Grant("anybody", Right.ADMIN, null);

    /**
     * Authorizes a request.
     *
     * @param needed the required level
     * @param wanted the request's namespace, or null for the whole server
     * @throws AccessException if it is not allowed
     */
    public void check(Right needed, @Nullable Namespace wanted) {
        if (right.compareTo(needed) < 0) {
            throw new AccessException(
                    true, "the token '" + name + "' has " + right + " permission, but this requires " + needed);
        }
        if (namespace != null && (wanted == null || !namespace.equals(wanted))) {
            throw new AccessException(true, "the token '" + name + "' is limited to the namespace " + namespace);
        }
    }
}
