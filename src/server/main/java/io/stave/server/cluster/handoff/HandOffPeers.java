package io.stave.server.cluster.handoff;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.HandOffTracker;
import io.stave.server.cluster.members.NodeReport;
import io.stave.server.cluster.members.PeerMonitor;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.ControlServer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The peers that keep second copies of this node's hand-offs (writes accepted while the leader was unreachable), so
 * that those survive the loss of this node.
 */
public interface HandOffPeers extends ControlClient, ControlServer {

    /** The peers that currently respond. */
    List<Endpoint> responding();

    /**
     * The time up to which a peer has settled all its hand-offs, or {@link HandOffTracker#UNSETTLED}; null if it does
     * not respond.
     */
    @Nullable
    Long settled(PeerId node);

    /** {@return the implementation for a real cluster} */
    static HandOffPeers of(PeerMonitor members, ControlPlane control) {
        return new HandOffPeers() {
            @Override
            public List<Endpoint> responding() {
                return members.responding();
            }

            @Override
            public @Nullable Long settled(PeerId node) {
                NodeReport report = members.reportOf(node);
                return report == null ? null : report.settled();
            }

            @Override
            public CompletableFuture<Struct> ask(Endpoint node, String what, Struct fields) {
                return control.ask(node, what, fields);
            }

            @Override
            public void serve(String what, Function<Struct, CompletableFuture<Struct>> service) {
                control.serve(what, service);
            }
        };
    }
}
