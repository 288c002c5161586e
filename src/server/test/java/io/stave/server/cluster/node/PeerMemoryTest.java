package io.stave.server.cluster.node;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.node.PeerMemory.Log;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PeerMemoryTest {

    private static final String A = "127.0.0.1:7380:1";
    private static final String B = "127.0.0.1:7381:2";

    @TempDir
    Path directory;

    private final Map<String, Log> logs = new HashMap<>();
    private PeerMemory b;

    @BeforeEach
    void start() throws IOException {
        b = open("b", B, new StartHistory(1, List.of(1L)), Map.of());
    }

    private PeerMemory open(String place, String name, StartHistory run, Map<String, Log> itsLogs) throws IOException {
        return new PeerMemory(Files.createDirectories(directory.resolve(place)), name, run, () -> itsLogs);
    }

    private PeerMemory openA(long run, Long... ids) throws IOException {
        return open("a", A, new StartHistory(run, List.of(ids)), logs);
    }

    /** A reports its state to B and receives what B remembers about it. */
    private String exchangeState(PeerMemory a) {
        String unused = b.receive(A, a.messageFor(B));
        return a.receive(B, b.messageFor(A));
    }

    @Test
    void restartedNodeWithIntactStateIsAcceptedByItsPeer() throws IOException {
        logs.put("1/" + A, new Log(5, 7));
        assertEquals("", exchangeState(openA(1, 10L)));
        logs.put("1/" + A, new Log(5, 5)); // A leader may overwrite unapplied entries.
        assertEquals("", exchangeState(openA(2, 20L, 10L)));
    }

    @Test
    void peerDetectsADataDirectoryRestoredFromAnOldCopy() throws IOException {
        assertEquals("", exchangeState(openA(2, 20L, 10L)));
        assertTrue(exchangeState(openA(2, 21L, 10L)).contains("older copy"));
        assertTrue(
                exchangeState(openA(3, 30L, 21L, 10L)).contains("older copy"),
                "the first rejection must not change what the peer remembers");
    }

    @Test
    void peerDetectsThatANodeLostAcknowledgedLogEntries() throws IOException {
        logs.put("1/" + A, new Log(9, 9));
        assertEquals("", exchangeState(openA(1, 10L)));
        logs.put("1/" + A, new Log(3, 8));
        assertTrue(exchangeState(openA(2, 20L, 10L)).contains("entry 9"));
    }

    @Test
    void wipedNodeRejoiningWithANewIdIsAccepted() throws IOException {
        logs.put("1/" + A, new Log(9, 9));
        assertEquals("", exchangeState(openA(2, 20L, 10L)));
        String name = "127.0.0.1:7380:3";
        PeerMemory emptied =
                open("emptied", name, new StartHistory(1, List.of(30L)), Map.of("1/" + name, new Log(3, 3)));
        assertEquals(
                "", emptied.receive(B, b.messageFor(A)), "state about the previous node at this address is ignored");
        assertEquals("", b.receive(name, emptied.messageFor(B)));
        assertEquals("", emptied.receive(B, b.messageFor(name)));
    }

    @Test
    void peerStillDetectsARolledBackNodeAfterItsOwnRestart() throws IOException {
        assertEquals("", exchangeState(openA(2, 20L, 10L)));
        start();
        assertTrue(exchangeState(openA(2, 21L, 10L)).contains("older copy"));
    }
}
