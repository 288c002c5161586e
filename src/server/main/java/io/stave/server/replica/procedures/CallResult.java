package io.stave.server.replica.procedures;

import io.stave.server.service.Command;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of one client's procedure calls.
 *
 * @param replies one for each call that has run
 * @param commit how their writes were committed; null if they set no expiry, or ran on another node
 */
public record CallResult(List<byte[]> replies, @Nullable Commit commit) {

    /**
     * A transaction that may also hold the writes of other clients.
     *
     * @param own the commands of this client
     */
    public record Commit(ServiceTransaction transaction, Outcome outcome, List<Command> own) {}
}
