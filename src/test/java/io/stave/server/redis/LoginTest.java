package io.stave.server.redis;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.Namespace;
import io.stave.server.util.Access;
import io.stave.server.util.AccessException;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a connection may do follows the tokens as they are now. */
class LoginTest {

    @Test
    void aConnectionLosesItsRightsWithItsToken(@TempDir Path directory) throws IOException {
        Access access = new Access(directory);
        Login login = new Login(access);
        assertTrue(login.refresh());
        assertTrue(login.isKnown(), "there is no token yet");
        String token = access.create(new Grant("leaver", Right.WRITE, null));
        assertTrue(login.refresh());
        assertFalse(login.isKnown());
        Grant grant = login.as("default", token);
        login.check(grant.right(), Namespace.DEFAULT);
        assertThrows(AccessException.class, () -> login.check(Right.ADMIN, Namespace.DEFAULT));
        String other = access.create(new Grant("other", Right.READ, null));
        assertTrue(login.refresh());
        assertTrue(login.isKnown());
        assertTrue(access.delete("leaver"));
        assertTrue(login.refresh());
        assertFalse(login.isKnown());
        assertThrows(ReplyException.class, () -> login.as("leaver", other), "it is the token of somebody else");
    }
}
