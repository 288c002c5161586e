package io.stave.server.cluster.group;

import io.stave.Compression;
import io.stave.Options;
import io.stave.server.cluster.control.QuorumRecovery;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.TransferThrottle;
import io.stave.server.replica.KeyEventSource;
import io.stave.server.replica.QuotaShares;
import io.stave.server.replica.ScanExecutor;
import io.stave.server.replica.procedures.ProcedureRunner;
import io.stave.server.service.Namespace;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The state shared by all Raft groups on a node.
 *
 * @param workers runs tasks that may block on disk I/O
 * @param scans runs tasks that may read all keys
 * @param maintenance runs long tasks that no request waits for, such as Raft snapshots
 * @param throttle throttles snapshot transfers to new replicas
 * @param handOffs decides what log entries must record for hand-offs
 * @param quotaShares divides the namespaces' quotas among the shards
 * @param region the node's region; empty if not set
 * @param compression how merges store the replicas' values; null to keep them as they are
 * @param epoch the current recovery epoch, see {@link QuorumRecovery}
 * @param featureVersions the feature version that all nodes support
 * @param procedures runs scripts
 * @param keys publishes key events
 * @param rebuilds counts the damaged replicas that were rebuilt
 */
public record NodeContext(
        Executor workers,
        Executor scans,
        Executor maintenance,
        NodeHost machine,
        ClusterClock clock,
        RaftLogStore log,
        TransferThrottle throttle,
        HandOffTracker handOffs,
        QuotaShares quotaShares,
        String region,
        @Nullable Compression compression,
        AtomicLong epoch,
        FeatureVersions featureVersions,
        ProcedureRunner procedures,
        KeyEventSource keys,
        AtomicLong rebuilds) {

    private static final int MAINTENANCE_THREADS = 4;

    /** The directory of the hand-off store. */
    public static Path handOffs(Path root) {
        return root.resolve("handoff");
    }

    public static NodeContext of(
            Path root, Executor workers, NodeHost machine, Map<Namespace, Long> quotas, String region) {
        return of(root, workers, machine, quotas, region, null);
    }

    public static NodeContext of(
            Path root,
            Executor workers,
            NodeHost machine,
            Map<Namespace, Long> quotas,
            String region,
            @Nullable Compression compression) {
        return new NodeContext(
                workers,
                new ScanExecutor(workers),
                maintenancePool(),
                machine,
                new ClusterClock(machine::millis, System::nanoTime),
                new RaftLogStore(root, machine),
                new TransferThrottle(System::nanoTime),
                new HandOffTracker(machine::nanos, new HandOffStore(handOffs(root))),
                new QuotaShares(quotas),
                region,
                compression,
                new AtomicLong(),
                new FeatureVersions(),
                new ProcedureRunner(),
                new KeyEventSource(),
                new AtomicLong());
    }

    /** Its threads exit when idle, so it needs no shutdown. */
    private static Executor maintenancePool() {
        ThreadPoolExecutor pool = new ThreadPoolExecutor(
                MAINTENANCE_THREADS,
                MAINTENANCE_THREADS,
                1,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                PeerNetwork.threads("stave-maintenance"));
        pool.allowCoreThreadTimeOut(true);
        return pool;
    }

    /** Adds this node's compression setting to a replica's options. It applies once every node can read the result. */
    public Options withCompression(Options options) {
        return compression == null
                ? options
                : options.compression(compression, () -> featureVersions.has(FeatureVersions.COMPRESSION));
    }
}
