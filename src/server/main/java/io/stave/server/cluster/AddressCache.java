package io.stave.server.cluster;

import java.security.Security;

/**
 * Shortens the JVM's cache of host names. By default it keeps an address for 30 seconds and a failed lookup for 10,
 * during which a peer that restarted at another address, as a pod does, cannot be reached.
 */
public final class AddressCache {

    private static final String TTL = "networkaddress.cache.ttl";
    private static final String NEGATIVE_TTL = "networkaddress.cache.negative.ttl";

    /** The value in the JDK's own {@code java.security}. */
    private static final String DEFAULT_NEGATIVE_SECONDS = "10";

    private static final String SECONDS = "1";

    private AddressCache() {}

    /** Keeps what the operator has configured. Has no effect after the first lookup, when the JVM reads its policy. */
    public static void shorten() {
        if (Security.getProperty(TTL) == null && System.getProperty("sun.net.inetaddr.ttl") == null) {
            Security.setProperty(TTL, SECONDS);
        }
        if (DEFAULT_NEGATIVE_SECONDS.equals(Security.getProperty(NEGATIVE_TTL))) {
            Security.setProperty(NEGATIVE_TTL, SECONDS);
        }
    }
}
