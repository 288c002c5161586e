package io.stave.server.cluster.simulation;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import org.jspecify.annotations.Nullable;

/** A client's request to a node and its response. Times are true simulation time, in nanoseconds. */
final class Request {

    static final long NEVER = Long.MAX_VALUE;

    /** The same for all retries of one operation. */
    final int number;

    final ServiceTransaction transaction;
    final Consistency consistency;
    final long begun;

    /** The highest version for its hash tag that any client had seen when this request started. */
    final long floor;

    /** The node that received the request. */
    final PeerId place;

    /** That node's applied index in the first key's shard at the start of the request; 0 if it has no replica. */
    final long appliedBefore;

    /** The same index at the end of the request. */
    long appliedAfter;

    /** The lag in milliseconds that the node reported at the end of the request. */
    long lag;

    /** When the process that responded had started. */
    long nodeStarted;

    /** {@link #NEVER} if there was no response. */
    long ended = NEVER;

    @Nullable
    Outcome outcome;

    @Nullable
    ServiceException failure;

    Request(
            int number,
            ServiceTransaction transaction,
            Consistency consistency,
            long begun,
            long floor,
            PeerId place,
            long appliedBefore) {
        this.number = number;
        this.transaction = transaction;
        this.consistency = consistency;
        this.begun = begun;
        this.floor = floor;
        this.place = place;
        this.appliedBefore = appliedBefore;
    }

    NamespacedKey key() {
        return transaction.commands().get(0).key();
    }

    boolean isHandedOff() {
        return outcome != null && outcome.result().status() == Result.Status.HANDED_OFF;
    }

    /** Formats a command with readable keys and values. */
    static String describe(Command command) {
        String name = new String(command.key().bytes(), US_ASCII);
        String rest = "";
        if (command instanceof Put put) {
            rest = " " + new String(put.value(), US_ASCII) + " " + put.expiry() + " "
                    + put.condition().number();
        } else if (command instanceof Delete delete) {
            rest = " " + delete.condition().number();
        } else if (command instanceof SetExpiry change) {
            rest = " " + change.expiry();
        }
        return command.getClass().getSimpleName() + " " + name + rest;
    }

    @Override
    public String toString() {
        return "request " + number + " at " + begun / 1_000_000 + " ms, completed "
                + (ended == NEVER ? "never" : "at " + ended / 1_000_000 + " ms") + ": "
                + transaction.commands().stream().map(Request::describe).toList() + " -> "
                + (outcome == null ? failure : describe(outcome));
    }

    static String describe(Outcome outcome) {
        return outcome.results().stream()
                .map(result -> result.status() + " " + result.number() + " @" + result.version())
                .toList()
                .toString();
    }
}
