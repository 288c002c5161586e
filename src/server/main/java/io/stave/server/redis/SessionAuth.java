package io.stave.server.redis;

import io.stave.server.access.AccessControl;
import io.stave.server.access.AccessException;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.Namespace;
import io.stave.server.service.PubSubMessage;
import io.stave.server.service.ServiceException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A session's authentication state and permissions. */
public final class SessionAuth {

    private final AccessControl access;

    /** The client's permissions; null until it authenticates. */
    private volatile @Nullable Grant grant;

    private @Nullable String secret;

    /** The version of the token set from which the grant was derived. */
    private @Nullable Object tokens;

    SessionAuth(AccessControl access) {
        this.access = access;
    }

    /** Recomputes the permissions if tokens were created or revoked, and returns whether it did. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean refresh() {
        if (tokens == access.state()) {
            return false;
        }
        tokens = access.state();
        try {
            grant = secret == null ? access.anonymous() : access.of(secret);
        } catch (AccessException | ServiceException e) {
            grant = null;
        }
        return true;
    }

    /**
     * Authenticates with a token.
     *
     * @return the permissions granted
     * @throws ReplyException if the token is unknown
     */
    Grant authenticate(String user, String token) {
        Grant found;
        try {
            found = access.isOpen() ? access.anonymous() : access.of(token);
        } catch (AccessException e) {
            found = null;
        }
        // Some clients send an empty user name for a URL like redis://:TOKEN@host.
        if (found == null
                || (isRequired() && !List.of("", "default", found.name()).contains(user))) {
            throw new ReplyException("WRONGPASS invalid username-password pair or user is disabled.");
        }
        secret = isRequired() ? token : null;
        grant = found;
        return found;
    }

    /** Logs out. */
    void clear() {
        secret = null;
        tokens = null;
    }

    /** Returns whether the server requires a token. */
    public boolean isRequired() {
        return !access.isOpen();
    }

    /** Returns whether the client has authenticated or does not need to. */
    public boolean isAuthenticated() {
        return grant != null;
    }

    /**
     * Checks a permission on a namespace, or on the whole server if {@code about} is null.
     *
     * @throws ReplyException if the client has not authenticated
     * @throws AccessException if it lacks the permission
     */
    void check(Right right, @Nullable Namespace about) {
        checkAuthenticated();
        if (grant != null) {
            grant.check(right, about);
        }
    }

    void checkAuthenticated() {
        if (grant == null) {
            if (access.isJoining()) {
                Grant unused = access.anonymous(); // throws with a more specific reason
            }
            throw new ReplyException("NOAUTH Authentication required.");
        }
    }

    /** {@return the client's permissions} */
    public Grant grant() {
        checkAuthenticated();
        return Objects.requireNonNull(grant);
    }

    /**
     * Returns whether the client may receive a message. Its token must cover the sender's namespace, and the sender's
     * token must cover the client's.
     *
     * @param chosen the client's selected namespace
     */
    boolean mayReceive(PubSubMessage message, Namespace chosen) {
        Grant rights = grant;
        return rights != null
                && (rights.namespace() == null || rights.namespace().equals(message.namespace()))
                && (!message.onlyThere() || chosen.equals(message.namespace()));
    }

    /** {@return the name of the client's token} */
    String name() {
        Grant rights = grant;
        return rights == null ? "(none)" : rights.name();
    }
}
