package io.stave.server.cluster.group;

import io.stave.server.cluster.control.Recovery;
import io.stave.server.cluster.machine.Machine;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.wire.TransferPace;
import io.stave.server.replica.KeyWatch;
import io.stave.server.replica.Scans;
import io.stave.server.replica.procedures.Procedures;
import io.stave.server.service.Namespace;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;

/**
 * What all groups of replicas on a node share.
 *
 * @param workers for what may wait for a disk
 * @param scans the same for what may read all keys
 * @param pace how fast data goes to new replicas
 * @param handOffs what entries of the log have to note
 * @param quotas how many bytes of keys and values a namespace may have, where that is limited
 * @param region where the node is; empty if nobody has said
 * @param epoch how often the cluster has gone on without nodes that were lost, see {@link Recovery}
 * @param forms what all nodes can read
 * @param procedures runs scripts
 * @param keys tells what is done to keys
 */
public record NodeContext(
        Executor workers,
        Executor scans,
        Machine machine,
        ClusterClock clock,
        LogStore log,
        TransferPace pace,
        HandOffWatch handOffs,
        Map<Namespace, Long> quotas,
        String region,
        AtomicLong epoch,
        Forms forms,
        Procedures procedures,
        KeyWatch keys) {

    /** Where writes are that this node keeps for the cluster. */
    public static Path handOffs(Path root) {
        return root.resolve("handoff");
    }

    public static NodeContext of(
            Path root, Executor workers, Machine machine, Map<Namespace, Long> quotas, String region) {
        return new NodeContext(
                workers,
                new Scans(workers),
                machine,
                new ClusterClock(machine::millis, System::nanoTime),
                new LogStore(root, machine),
                new TransferPace(System::nanoTime),
                new HandOffWatch(machine::nanos, new HandOffStore(handOffs(root))),
                quotas,
                region,
                new AtomicLong(),
                new Forms(),
                new Procedures(),
                new KeyWatch());
    }
}
