package io.stave.kafka;

import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.processor.internals.ProcessorContextImpl;
import org.apache.kafka.streams.processor.internals.Task;
import org.jspecify.annotations.Nullable;

/**
 * Tells whether Kafka has really committed the writes of a transactional store. Kafka 4.4.0 also commits its stores
 * after its transaction has failed at shutdown, and before it revives a corrupted task.
 *
 * <p>The store's lock guards it.
 */
final class CommitGuard {
    private static final PrivateFields FIELDS = new PrivateFields(
            "If a commit fails at shutdown, transactional stores may keep its aborted writes. To rule that out, turn off "
                    + StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG);

    private final @Nullable ProcessorContextImpl context;

    /** The task's committed input offsets at the first buffered write. Null while there is none. */
    private @Nullable Map<TopicPartition, Long> inputsAtFirstWrite;

    CommitGuard(StateStoreContext context, boolean exactlyOnce) {
        this.context = exactlyOnce && context instanceof ProcessorContextImpl real ? real : null;
    }

    void beforeBufferedWrite() {
        if (inputsAtFirstWrite == null) {
            Task task = task();
            inputsAtFirstWrite = task == null ? Map.of() : new HashMap<>(task.committedOffsets());
        }
    }

    /** Follows each commit or rollback of the buffer. */
    void reset() {
        inputsAtFirstWrite = null;
    }

    boolean allowsCommit() {
        if (context == null || inputsAtFirstWrite == null) {
            return true;
        }
        Task task = task();
        if (task != null && !task.committedOffsets().equals(inputsAtFirstWrite)) {
            return true; // even if the flush of a cache has begun the next transaction
        }
        if (task != null && task.state() == Task.State.SUSPENDED) {
            return false; // another task may have aborted the transaction already
        }
        Boolean inFlight =
                FIELDS.read(Boolean.class, context.recordCollector(), "streamsProducer", "transactionInFlight");
        return inFlight == null || !inFlight;
    }

    private @Nullable Task task() {
        return FIELDS.read(Task.class, context, "streamTask");
    }
}
