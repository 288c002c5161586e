package io.stave.server.run;

import io.stave.Durability;
import io.stave.server.service.Namespace;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * How a server is to run.
 *
 * @param data directory of the store and the tokens
 * @param hosts the addresses to listen on, at least one
 * @param httpPort port for HTTP; 0 for any that is free
 * @param redisPort port for the Redis protocol; likewise
 * @param durability what an acknowledged write survives
 * @param certificate file with the certificate chain, PEM; null for no TLS
 * @param privateKey file with its key, PEM
 * @param allowed networks that may connect, as {@code 10.0.0.0/8}; empty for all
 * @param insecure whether it is meant that strangers get in, or listen
 * @param maxConnections how many connections each protocol takes
 * @param slow requests that take longer are logged
 * @param requestsPerSecond what namespaces may ask for, where that is limited
 * @param bytes what they may have, likewise
 * @param join what a member of a cluster has given to this node, which has no data yet; null if it is not to join one
 * @param clusterAddress where the other nodes of the cluster reach this one; null for what is found out when it joins
 * @param region where this node of a cluster is; empty if nobody has said
 * @param zone what may fail together with this node of a cluster; empty if nobody has said
 * @param weight how much data it is to have compared with others
 */
public record Settings(
        Path data,
        List<String> hosts,
        int httpPort,
        int redisPort,
        Durability durability,
        @Nullable Path certificate,
        @Nullable Path privateKey,
        List<String> allowed,
        boolean insecure,
        int maxConnections,
        Duration slow,
        Map<Namespace, Long> requestsPerSecond,
        Map<Namespace, Long> bytes,
        @Nullable String join,
        @Nullable String clusterAddress,
        String region,
        String zone,
        int weight) {

    /** {@return the address that others are told} */
    public String host() {
        return hosts.get(0);
    }
}
