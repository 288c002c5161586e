package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import io.stave.Stave;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.Proposal;
import io.stave.server.cluster.group.RaftLog;
import io.stave.server.cluster.group.RaftNodeOptions;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.TransferThrottle;
import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the JRaft configuration and the mapping of its status codes. */
class JRaftUsageTest {

    /** Mistakes here would surface only after a power loss, a partitioned leader or a lost disk. */
    @Test
    void jraftIsConfiguredForDurableVotesAndLinearizableReads(@TempDir Path directory) throws Exception {
        NodeContext node = NodeContext.of(directory, Runnable::run, NodeHost.of(directory), Map.of(), "");
        GroupContext context = GroupContext.of(1, directory, new PeerId("127.0.0.1", 1), node, () -> {});
        try (Stave store = Stave.open(directory.resolve("log"));
                PeerNetwork network =
                        new PeerNetwork(CertificateAuthority.create().issue("127.0.0.1"))) {
            RaftNodeOptions options = RaftNodeOptions.of(context, new RaftLog(store, 1), network, List::of);
            assertTrue(options.getRaftOptions().isSyncMeta(), "otherwise a node may vote twice in a term");
            assertTrue(options.getRaftOptions().isSync());
            assertEquals(ReadOnlyOption.ReadOnlySafe, options.getRaftOptions().getReadOnlyOptions());
            assertTrue(options.getInitialConf().isEmpty(), "otherwise a node with no state could vote");
            assertEquals(1, options.getCatchupMargin(), "otherwise a node could vote before it has caught up");
            assertTrue(
                    options.getRpcInstallSnapshotTimeout() > TimeUnit.DAYS.toMillis(7),
                    "otherwise a snapshot transfer that takes days would never finish");
            assertTrue(options.getLeaderLeaseTimeoutMs() < options.getElectionTimeoutMs());
        }
    }

    private static Attempt<Outcome> attemptFor(Status status) {
        Proposal proposal = new Proposal(new TransferThrottle(System::nanoTime));
        proposal.run(status);
        return proposal.result().join();
    }

    private static Reason failureReason(Status status) {
        ServiceException error = assertThrows(ServiceException.class, attemptFor(status)::get);
        return error.reason();
    }

    /** Otherwise the write would be retried and applied twice. */
    @Test
    void writeInterruptedByLeaderStepDownReportsAnUnknownOutcome() {
        assertEquals(Attempt.retry(), attemptFor(new Status(RaftError.EPERM, "Is not leader.")));
        assertEquals(Reason.BUSY, failureReason(new Status(RaftError.EBUSY, "too many")));
        assertEquals(Reason.OUTCOME_UNKNOWN, failureReason(new Status(RaftError.EPERM, "Leader stepped down.")));
        assertEquals(Reason.OUTCOME_UNKNOWN, failureReason(new Status(RaftError.ESTATEMACHINE, "failed")));
    }
}
