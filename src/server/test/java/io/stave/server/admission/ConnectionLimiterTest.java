package io.stave.server.admission;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.List;
import org.junit.jupiter.api.Test;

class ConnectionLimiterTest {

    private static ConnectionLimiter connections(String... networks) {
        return new ConnectionLimiter(10, List.of(networks), new SimpleMeterRegistry());
    }

    private static boolean isAccepted(ConnectionLimiter connections, String address) throws IOException {
        InetAddress from = InetAddress.getByName(address);
        EmbeddedChannel channel = new EmbeddedChannel() {
            @Override
            protected SocketAddress remoteAddress0() {
                return new InetSocketAddress(from, 1);
            }
        };
        boolean accepted = connections.accept(channel, false);
        channel.close();
        return accepted;
    }

    @Test
    void connectionLimitReservesFileDescriptorsForTheStore() {
        assertEquals(90, ConnectionLimiter.maxConnections(256, 25));
        assertEquals(1, ConnectionLimiter.maxConnections(64, 60));
        for (long handles = 128; handles < 1 << 20; handles *= 2) {
            long left = handles - 30 - 2 * ConnectionLimiter.maxConnections(handles, 30);
            assertTrue(left >= 24 + handles / 16 + 3, handles + " handles, and " + left + " left");
        }
    }

    @Test
    void onlyAllowedNetworksMayConnect() throws IOException {
        ConnectionLimiter some = connections("10.0.0.0/8", "192.168.1.7", "fd00::/16");
        for (String address : List.of("10.0.0.1", "10.255.255.255", "192.168.1.7", "fd00::1")) {
            assertTrue(isAccepted(some, address), address);
        }
        for (String address : List.of("11.0.0.1", "9.255.255.255", "192.168.1.8", "127.0.0.1", "fd01::1", "::1")) {
            assertFalse(isAccepted(some, address), address);
        }
        assertTrue(isAccepted(connections(), "11.0.0.1"));
        for (String wrong : List.of("10.0.0.0/33", "10.0.0.0/-1", "10.0.0.0/x", "")) {
            assertThrows(IllegalArgumentException.class, () -> connections(wrong), wrong);
        }
    }
}
