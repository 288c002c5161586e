package io.stave.server.lifecycle;

import io.stave.Durability;
import io.stave.Options;
import io.stave.server.service.Namespace;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Builds a test server that listens on free loopback ports. */
public final class TestServer {

    private final Path data;
    private List<String> hosts = List.of("127.0.0.1");
    private boolean insecure;
    private Durability durability = Durability.OS;
    private @Nullable Path certificate;
    private @Nullable Path privateKey;
    private List<String> allowed = List.of();
    private int maxConnections = 100;
    private Map<Namespace, Long> requestsPerSecond = Map.of();
    private Map<Namespace, Long> bytes = Map.of();
    private @Nullable String join;

    private TestServer(Path data) {
        this.data = data;
    }

    public static TestServer in(Path data) {
        return new TestServer(data);
    }

    /** Sets the listen address, or several separated by commas. */
    public TestServer host(String address, boolean allowInsecure) {
        hosts = List.of(address.split(","));
        insecure = allowInsecure;
        return this;
    }

    public TestServer durability(Durability level) {
        durability = level;
        return this;
    }

    /** Enables TLS, unless both are null. */
    public TestServer tls(@Nullable Path chain, @Nullable Path key) {
        certificate = chain;
        privateKey = key;
        return this;
    }

    /** Allows only these networks, or all if none is given. */
    public TestServer allow(String... networks) {
        allowed = List.of(networks);
        return this;
    }

    public TestServer maxConnections(int limit) {
        maxConnections = limit;
        return this;
    }

    public TestServer requestsPerSecond(Map<Namespace, Long> limits) {
        requestsPerSecond = limits;
        return this;
    }

    public TestServer bytes(Map<Namespace, Long> limits) {
        bytes = limits;
        return this;
    }

    /** Joins a cluster with a member's invitation, unless that is null. */
    public TestServer join(@Nullable String invitation) {
        join = invitation;
        return this;
    }

    public Settings settings() {
        return new Settings(
                data,
                hosts,
                0,
                0,
                durability,
                null,
                Options.defaults().scrubPeriod(),
                0,
                certificate,
                privateKey,
                allowed,
                insecure,
                maxConnections,
                Duration.ofMinutes(1),
                requestsPerSecond,
                bytes,
                join,
                null,
                "",
                "",
                1);
    }

    public Server start() {
        return Server.start(settings());
    }
}
