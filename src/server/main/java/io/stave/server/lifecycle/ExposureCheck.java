package io.stave.server.lifecycle;

import io.stave.server.access.AccessControl;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;

/** A startup check that keeps a server from being exposed to a network by accident. */
final class ExposureCheck {

    private ExposureCheck() {}

    /**
     * Requires a token and TLS on non-loopback addresses, unless {@code --insecure} is set.
     *
     * @throws StartException if either is missing
     */
    static void check(Settings settings, AccessControl access) {
        List<String> reached =
                settings.hosts().stream().filter(host -> !isLoopback(host)).toList();
        if (reached.isEmpty()) {
            return;
        }
        access.requireTokensOnceCreated();
        if (settings.insecure()) {
            return;
        }
        if (access.isOpen()) {
            throw new StartException(
                    "on " + reached.get(0) + " anyone on the network could read and write: create a token with "
                            + "'stave token create NAME --data " + settings.data()
                            + "', or pass --insecure if that is intended",
                    null);
        }
        access.guard(); // a joining node does not know yet whether the cluster has tokens
        if (settings.certificate() == null) {
            throw new StartException(
                    "on " + reached.get(0) + " tokens and data would cross the network unencrypted: provide a "
                            + "certificate with --tls-cert and --tls-key, or pass --insecure if that is intended",
                    null);
        }
    }

    static boolean isLoopback(String host) {
        try {
            return InetAddress.getByName(host).isLoopbackAddress();
        } catch (UnknownHostException e) {
            throw new StartException("there is no address '" + host + "' on this machine", e);
        }
    }
}
