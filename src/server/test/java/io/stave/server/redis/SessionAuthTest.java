package io.stave.server.redis;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.access.AccessControl;
import io.stave.server.access.AccessException;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.Namespace;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a connection's rights follow changes to the tokens. */
class SessionAuthTest {

    @Test
    void revokingATokenDeauthenticatesItsOpenConnections(@TempDir Path directory) throws IOException {
        AccessControl access = new AccessControl(directory);
        SessionAuth login = new SessionAuth(access);
        assertTrue(login.refresh());
        assertTrue(login.isAuthenticated(), "no token exists yet");
        String token = access.create(new Grant("leaver", Right.WRITE, null));
        assertTrue(login.refresh());
        assertFalse(login.isAuthenticated());
        Grant grant = login.authenticate("default", token);
        login.check(grant.right(), Namespace.DEFAULT);
        assertThrows(AccessException.class, () -> login.check(Right.ADMIN, Namespace.DEFAULT));
        String other = access.create(new Grant("other", Right.READ, null));
        assertTrue(login.refresh());
        assertTrue(login.isAuthenticated());
        assertTrue(access.delete("leaver"));
        assertTrue(login.refresh());
        assertFalse(login.isAuthenticated());
        assertThrows(
                ReplyException.class, () -> login.authenticate("leaver", other), "the token belongs to another user");
    }
}
