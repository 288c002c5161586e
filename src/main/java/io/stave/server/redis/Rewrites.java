package io.stave.server.redis;

import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Command;
import io.stave.server.service.HashCommand;
import io.stave.server.service.Value;
import io.stave.server.util.Memory;
import java.util.ArrayDeque;

/**
 * Keeps those commands apart that have a few bytes, but bring whole values into memory until their replies are written:
 * writes that change a value in part or copy it, and reads of somebody whose values are long. Few of them go to the
 * service at a time. For one event loop.
 */
final class Rewrites {

    /** How many values of the greatest length go together. */
    static final int MOST = (int) Math.max(1, Math.min(64, HeapBudget.REWRITTEN_VALUES.bytes() / Value.CHUNK_LENGTH));

    private final Memory memory;
    private final ArrayDeque<WriteBatch> waiting = new ArrayDeque<>();
    private int underWay;

    Rewrites(Memory memory) {
        this.memory = memory;
    }

    /**
     * {@return how many bytes a command may bring into memory that it does not have itself}
     *
     * @param read how long the values are that this client reads
     */
    static long bytes(Command command, long read) {
        if (command instanceof Command.Get || command instanceof HashCommand) {
            return read > Memory.UNCOUNTED ? read : 0;
        }
        boolean rewrites = command instanceof Command.Append
                || command instanceof Command.SetRange
                || command instanceof Command.SetExpiry
                || command instanceof Command.Copy;
        return rewrites ? Value.CHUNK_LENGTH : 0;
    }

    /** Sends a batch to the service, at once or when there is memory for the values. */
    void start(WriteBatch batch) {
        if (batch.rewrites() == 0) {
            batch.start();
        } else {
            waiting.add(batch);
            next();
        }
    }

    /** Takes note that a batch was answered. */
    void ended(WriteBatch batch) {
        if (batch.rewrites() > 0) {
            underWay -= batch.rewrites();
            memory.give(batch.kept);
            next();
        }
    }

    private void next() {
        for (WriteBatch first = waiting.peek(); first != null; first = waiting.peek()) {
            if (underWay > 0 && underWay + first.rewrites() > MOST) {
                return;
            }
            underWay += first.rewrites();
            waiting.remove().start();
        }
    }

    /**
     * A connection has ended. What it wanted to read is of no use any more. What it has written still has its turn, if
     * there is memory to keep it; else it goes now.
     */
    void release(Connection connection) {
        for (WriteBatch batch : waiting.toArray(WriteBatch[]::new)) {
            if (batch.connection == connection) {
                if (batch.onlyReads()) {
                    if (waiting.remove(batch)) {
                        batch.drop();
                    }
                } else if (memory.take(batch.bytes())) {
                    batch.kept = batch.bytes();
                } else if (waiting.remove(batch)) {
                    underWay += batch.rewrites();
                    batch.start();
                }
            }
        }
    }
}
