package io.stave.server.lifecycle;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.server.access.AccessControl;
import io.stave.server.access.AccessException;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests access control on a server that listens on a non-loopback address. */
class ExposureCheckTest {

    @TempDir
    private Path directory;

    @Test
    void nonLoopbackAddressRequiresTokenAndTlsByDefault() throws IOException {
        AccessControl access = new AccessControl(directory);
        ExposureCheck.check(settings("127.0.0.1", false), access);
        ExposureCheck.check(settings("0.0.0.0", true), access);
        assertThrows(StartException.class, () -> ExposureCheck.check(settings("0.0.0.0", false), access));
        Settings encrypted = TestServer.in(directory)
                .host("0.0.0.0", false)
                .tls(Path.of("certificate"), Path.of("key"))
                .settings();
        assertThrows(StartException.class, () -> ExposureCheck.check(encrypted, access));
        String unused = access.create(new Grant("first", Right.READ, null));
        assertThrows(StartException.class, () -> ExposureCheck.check(settings("0.0.0.0", false), access));
        ExposureCheck.check(encrypted, access);
    }

    @Test
    void revokingTheLastTokenKeepsAuthRequiredOnAPublicAddress() throws IOException {
        AccessControl server = new AccessControl(directory);
        String unused = server.create(new Grant("last", Right.READ, null));
        ExposureCheck.check(settings("0.0.0.0", true), server);
        assertTrue(new AccessControl(directory).delete("last"));
        server.refresh();
        assertThrows(AccessException.class, server::anonymous);
    }

    /** With --insecure, no token is needed at startup. The first token turns on authentication permanently. */
    @Test
    void publicServerRequiresAuthOnceATokenHasEverExisted() throws IOException {
        AccessControl server = new AccessControl(directory);
        ExposureCheck.check(settings("0.0.0.0", true), server);
        server.anonymous().check(Right.READ, null);
        AccessControl command = new AccessControl(directory);
        String unused = command.create(new Grant("first", Right.READ, null));
        assertTrue(command.delete("first"));
        server.refresh();
        assertThrows(AccessException.class, server::anonymous, "even though the server never loaded the token");
        AccessControl restarted = new AccessControl(directory);
        ExposureCheck.check(settings("0.0.0.0", true), restarted);
        assertThrows(AccessException.class, restarted::anonymous);
        AccessControl local = new AccessControl(directory);
        ExposureCheck.check(settings("127.0.0.1", false), local);
        local.anonymous().check(Right.READ, null);
    }

    @Test
    void joinedNodeAllowsAnonymousAccessOnlyWithTheInsecureFlag() throws IOException {
        AccessControl node = new AccessControl(directory);
        node.setJoining(true);
        ExposureCheck.check(settings("0.0.0.0", true), node);
        assertFalse(node.isOpen(), "the cluster may have tokens");
        node.setJoining(false);
        assertTrue(node.isOpen());
        node.setJoining(true);
        assertThrows(StartException.class, () -> ExposureCheck.check(settings("0.0.0.0", false), node));
        node.setJoining(false);
        assertFalse(node.isOpen());
    }

    private Settings settings(String host, boolean insecure) {
        return TestServer.in(directory)
                .host(host, insecure)
                .durability(Durability.SYNC)
                .maxConnections(10)
                .settings();
    }
}
