package io.stave.server.redis;

import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.Message;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.util.Access;
import io.stave.server.util.AccessException;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Who a client has said he is, and what he may do. */
public final class Login {

    private final Access access;

    /** What he may do; null if he first has to say who he is. */
    private volatile @Nullable Grant grant;

    private @Nullable String secret;

    /** The state of the tokens that the grant is from. */
    private @Nullable Object tokens;

    Login(Access access) {
        this.access = access;
    }

    /** Sees whether his rights are still the same, if tokens were made or withdrawn; returns whether that was so. */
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
     * Says who he is.
     *
     * @return what he may do
     * @throws ReplyException if the token is not known
     */
    Grant as(String user, String token) {
        Grant found;
        try {
            found = access.isOpen() ? access.anonymous() : access.of(token);
        } catch (AccessException e) {
            found = null;
        }
        // An address like redis://:TOKEN@host makes some clients name a user without a name.
        if (found == null || isNeeded() && !List.of("", "default", found.name()).contains(user)) {
            throw new ReplyException("WRONGPASS invalid username-password pair or user is disabled.");
        }
        secret = isNeeded() ? token : null;
        grant = found;
        return found;
    }

    /** Forgets who he is. */
    void clear() {
        secret = null;
        tokens = null;
    }

    /** Whether a token is needed. */
    public boolean isNeeded() {
        return !access.isOpen();
    }

    /** Whether he has said who he is, or need not. */
    public boolean isKnown() {
        return grant != null;
    }

    /**
     * Checks that he may do something with a namespace; null for the server as a whole.
     *
     * @throws ReplyException if he has not said who he is
     * @throws AccessException if he may not
     */
    void check(Right right, @Nullable Namespace about) {
        checkKnown();
        if (grant != null) {
            grant.check(right, about);
        }
    }

    void checkKnown() {
        if (grant == null) {
            if (access.isJoining()) {
                Grant unused = access.anonymous(); // says why not
            }
            throw new ReplyException("NOAUTH Authentication required.");
        }
    }

    /** {@return what he may do} */
    public Grant grant() {
        checkKnown();
        return Objects.requireNonNull(grant);
    }

    /**
     * Whether he may hear a message: his token has to be good for the namespace of its sender, and the sender's for
     * his.
     *
     * @param chosen the namespace that he uses
     */
    boolean mayHear(Message message, Namespace chosen) {
        Grant rights = grant;
        return rights != null
                && (rights.namespace() == null || rights.namespace().equals(message.namespace()))
                && (!message.onlyThere() || chosen.equals(message.namespace()));
    }

    /** {@return the name of his token} */
    String name() {
        Grant rights = grant;
        return rights == null ? "(none)" : rights.name();
    }
}
