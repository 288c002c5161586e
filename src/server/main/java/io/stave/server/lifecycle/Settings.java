package io.stave.server.lifecycle;

import io.stave.Compression;
import io.stave.Durability;
import io.stave.server.service.Namespace;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The configuration of a server.
 *
 * @param data the directory of the store and the tokens
 * @param hosts the addresses to listen on, at least one
 * @param httpPort the HTTP port; 0 for any free port
 * @param redisPort the Redis port; 0 for any free port
 * @param durability what an acknowledged write survives
 * @param compression how merges store values; null to keep the data as it is
 * @param scrubPeriod the time for one pass of the background scrub; zero for no scrub
 * @param cacheBytes the size of the record cache, for all shards together; 0 for none
 * @param certificate the PEM certificate chain; null for no TLS
 * @param privateKey the PEM private key
 * @param allowed the networks that may connect, such as {@code 10.0.0.0/8}; empty for all
 * @param insecure whether to allow network access without tokens or TLS
 * @param maxConnections the connection limit per protocol
 * @param slow the threshold for logging slow requests
 * @param requestsPerSecond the rate limits of namespaces
 * @param bytes the storage quotas of namespaces
 * @param join the invitation with which an empty node joins a cluster, or null
 * @param clusterAddress the address at which peers reach this node; null to detect it when joining
 * @param region this node's region; empty if unset
 * @param zone this node's failure domain; empty if unset
 * @param weight this node's relative share of the data
 */
public record Settings(
        Path data,
        List<String> hosts,
        int httpPort,
        int redisPort,
        Durability durability,
        @Nullable Compression compression,
        Duration scrubPeriod,
        long cacheBytes,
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

    /** {@return the advertised address} */
    public String host() {
        return hosts.get(0);
    }
}
