package io.stave.server.util;

import io.stave.server.service.Namespace;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * What the holder of a token may do.
 *
 * @param name what the token is called
 * @param right the most that is allowed; each right has those before it
 * @param namespace the only one it is good for; null for all
 */
public record Grant(String name, Right right, @Nullable Namespace namespace) {

    /** The rights, each with those before it. */
    public enum Right {
        READ,
        WRITE,
        ADMIN;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** Of everybody, where no token was ever made. */
    static final Grant ANYBODY = new Grant("anybody", Right.ADMIN, null);

    /**
     * Checks a request.
     *
     * @param needed what it takes
     * @param wanted the namespace it is about; null for the server as a whole
     * @throws AccessException if it is not allowed
     */
    public void check(Right needed, @Nullable Namespace wanted) {
        if (right.compareTo(needed) < 0) {
            throw new AccessException(true, "the token '" + name + "' may " + right + ", and this takes " + needed);
        }
        if (namespace != null && (wanted == null || !namespace.equals(wanted))) {
            throw new AccessException(
                    true, "the token '" + name + "' is good for the namespace " + namespace + " alone");
        }
    }
}
