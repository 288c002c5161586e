package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.stave.Stats;
import io.stave.metrics.StaveMetrics;
import io.stave.server.replica.Replica;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a node's metrics present its replicas as a single store. */
class NodeStatsTest {

    @TempDir
    private Path directory;

    private final List<Replica> replicas = new ArrayList<>();
    private final NodeStats stats = new NodeStats(() -> List.copyOf(replicas));

    private Replica open(String name) {
        Replica replica = new Replica(directory.resolve(name), unused -> new CompletableFuture<>(), Runnable::run);
        replicas.add(replica);
        return replica;
    }

    @Test
    void nodeCountersNeverDecreaseWhenReplicasAreAddedOrRemoved() {
        try (Replica first = open("first");
                Replica second = open("second")) {
            first.skipTo(1); // one put each
            second.skipTo(1);
            second.skipTo(2);
            // A background fsync may append its marker at any time.
            LongSupplier diskBytes = () ->
                    first.stats().space().diskBytes() + second.stats().space().diskBytes();
            long before = diskBytes.getAsLong();
            Stats both = stats.get();
            assertEquals(3, both.operations().puts());
            assertEquals(3, both.commits().groups());
            assertEquals(2, both.keys());
            assertEquals(2, both.segments().size());
            assertTrue(before <= both.space().diskBytes());
            assertTrue(both.space().diskBytes() <= diskBytes.getAsLong());
            assertTrue(stats.health().live());

            second.close();
            assertFalse(stats.health().live());
            assertEquals(3, stats.get().operations().puts());
            replicas.remove(second);
            Stats one = stats.get();
            assertEquals(3, one.operations().puts());
            assertTrue(both.commits().bytesWritten() <= one.commits().bytesWritten());
            assertEquals(3, one.commits().groups());
            assertEquals(1, one.keys());
            assertTrue(stats.health().live());
            try (Replica again = open("second")) {
                again.skipTo(3);
                assertEquals(4, stats.get().operations().puts());
                assertEquals(2, stats.get().keys());
            }
        }
        assertNull(stats.get());
    }

    /** The meters are those of a single store, regardless of the number of replicas. */
    @Test
    void nodeMetricsStayRegisteredWhenReplicasAreAddedOrRemoved() {
        SimpleMeterRegistry registry = new SimpleMeterRegistry();
        new StaveMetrics(stats::get, stats::health, "server").bindTo(registry);
        List<Meter> before = registry.getMeters();
        try (Replica first = open("first");
                Replica second = open("second")) {
            first.skipTo(1);
            second.skipTo(1);
            assertEquals(
                    2, registry.get("stave.keys").tag("store", "server").gauge().value());
            assertEquals(2, registry.get("stave.puts").functionCounter().count());
            assertEquals(1, registry.get("stave.live").gauge().value());
        }
        assertEquals(before, registry.getMeters());
    }
}
