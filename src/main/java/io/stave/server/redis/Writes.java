package io.stave.server.redis;

import io.stave.server.service.Command;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The way of a connection's writes to the service. While some are under way the next ones gather; so their order is
 * kept even if some are refused, and a pipeline costs little. Where the data is spread over shards, each gets its part.
 */
final class Writes {

    private final Connection connection;
    private final Rewrites rewrites;

    /** What is sent again, one by one and before all that came later. */
    private final ArrayDeque<WriteBatch> again = new ArrayDeque<>(1);

    /** What goes to the service next, in this order. */
    private final ArrayDeque<WriteBatch> gathering = new ArrayDeque<>(1);

    /** How many batches are. */
    private int underWay;

    private boolean sending;

    /** How long the values were on average that were read last. */
    private long lengthRead;

    Writes(Connection connection, Rewrites rewrites) {
        this.connection = connection;
        this.rewrites = rewrites;
    }

    private WriteBatch gathering() {
        WriteBatch last = gathering.peekLast();
        if (last == null || last.isFull()) {
            last = new WriteBatch(connection, this);
            gathering.add(last);
        }
        return last;
    }

    void add(Pending<Outcome> reply, Command command) {
        if (isInOneSlot(reply, List.of(command))) {
            gathering().add(reply, command);
        }
    }

    /** Adds commands that are applied at one point in time. */
    void add(Pending<Outcome> reply, List<Command> commands) {
        if (isInOneSlot(reply, commands)) {
            gathering().add(reply, commands);
        }
    }

    /** Refuses what is about keys of several slots, if there are shards. */
    private boolean isInOneSlot(Pending<Outcome> reply, List<Command> commands) {
        try {
            if (connection.service().isDivided()) {
                int unused = Slots.of(new Transaction(commands, List.of(), false, null));
            }
        } catch (RuntimeException e) {
            reply.complete(null, e);
            return false;
        }
        return true;
    }

    /**
     * Sends what has gathered to the service, unless something is under way that it must not pass, or the client leaves
     * so many replies unread that there may be no memory for more.
     */
    void send() {
        if (sending) {
            return; // the service has answered at once, and the loop below goes on
        }
        sending = true;
        try {
            for (WriteBatch next = next(); next != null; next = next()) {
                List<WriteBatch> parts = next.parts(connection.service());
                underWay = parts.size();
                parts.forEach(rewrites::start);
            }
        } finally {
            sending = false;
        }
    }

    private @Nullable WriteBatch next() {
        if (underWay > 0 || !connection.replies().mayWrite()) {
            return null;
        }
        WriteBatch next = again.poll();
        return next == null ? gathering.poll() : next;
    }

    /** The client has left: what only reads is of no use any more, and the rest still takes effect. */
    void close() {
        gathering.removeIf(WriteBatch::onlyReads);
        again.removeIf(WriteBatch::onlyReads);
        send();
    }

    long lengthRead() {
        return lengthRead;
    }

    void read(long length) {
        lengthRead = length;
    }

    void sendAgain(WriteBatch batch) {
        again.add(batch);
    }

    /** Takes note that a batch was given up before the service had it. */
    void dropped() {
        underWay--;
        send();
    }

    /** Takes note that a batch was answered. */
    void ended(WriteBatch batch) {
        underWay--;
        rewrites.ended(batch);
    }
}
