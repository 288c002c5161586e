package io.stave.server.run;

import io.stave.server.util.Access;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;

/** Keeps a server from being open to a network by mistake. */
final class Exposure {

    private Exposure() {}

    /**
     * Checks that beyond this machine a token and TLS are needed, unless it is said to be meant otherwise.
     *
     * @throws StartException if not
     */
    static void check(Settings settings, Access access) {
        List<String> reached =
                settings.hosts().stream().filter(host -> !isLoopback(host)).toList();
        if (reached.isEmpty()) {
            return;
        }
        access.guardFromTheFirstToken();
        if (settings.insecure()) {
            return;
        }
        if (access.isOpen()) {
            throw new StartException(
                    "on " + reached.get(0) + " everybody in the network could read and write: make a token with "
                            + "'stave token create NAME --data " + settings.data() + "', or say --insecure if that is "
                            + "meant",
                    null);
        }
        access.guard(); // a node that joins a cluster does not know yet whether there are tokens
        if (settings.certificate() == null) {
            throw new StartException(
                    "on " + reached.get(0) + " tokens and data would cross the network unencrypted: name a "
                            + "certificate with --tls-cert and --tls-key, or say --insecure if that is meant",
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
