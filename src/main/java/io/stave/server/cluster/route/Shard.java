package io.stave.server.cluster.route;

import io.stave.server.cluster.group.Contact;
import io.stave.server.cluster.handoff.HandOffs;
import io.stave.server.cluster.machine.Machine;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A part of the cluster's keys, as {@link KeyValueService} has it, wherever its replicas are. Refuses with
 * {@link Reason#MOVED} what is about keys that it does not have any more.
 */
public interface Shard {

    CompletableFuture<@Nullable Value> get(Key key, Consistency consistency, Deadline deadline);

    /** Writes at {@link Consistency#ONE} are given up when the shard cannot be reached: {@link HandOffs} takes them. */
    CompletableFuture<Outcome> execute(Transaction transaction, Consistency consistency, Deadline deadline);

    /** Likewise, for what no client has asked for. */
    default CompletableFuture<Outcome> execute(Transaction transaction, Consistency consistency) {
        return execute(transaction, consistency, Deadline.ofRequest(machine()));
    }

    /** That of this node, by whose clock deadlines count. */
    Machine machine();

    /** Runs procedures where the shard is led, as {@link KeyValueService#call}. */
    CompletableFuture<List<byte[]>> call(List<Procedure.Call> calls, Deadline deadline);

    /** Whether it can be reached, which {@link #execute} finds out at {@link Consistency#ONE}. */
    Contact contact();

    <T> CompletableFuture<T> ask(Question<T> question, Consistency consistency, Deadline deadline);

    /** Begins to read a long value that {@link #get} or {@link #execute} has returned. */
    Download open(Value value);

    /** Completes with how many replicas have what was acknowledged, as {@link KeyValueService#replicas(int, long)}. */
    CompletableFuture<Integer> confirmed(int wanted, long millis);
}
