package io.stave.kafka;

import java.util.Objects;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.processor.internals.ProcessorContextImpl;
import org.apache.kafka.streams.processor.internals.ProcessorNode;
import org.apache.kafka.streams.processor.internals.ProcessorTopology;
import org.jspecify.annotations.Nullable;

/**
 * Keeps sessions beyond their retention until an aggregation with {@code EmitStrategy.onWindowClose()} has emitted
 * them. Kafka writes the record that closes a session first, and looks for closed sessions at most once per second.
 *
 * <ul>
 *   <li>A running task has the time up to which it has emitted in its processor metadata, which Kafka commits with the
 *       input offsets.
 *   <li>A restoring task has not loaded that yet, so it keeps all sessions.
 *   <li>A standby has neither that nor processors. It lets expiry lag by more records than a task writes in a second.
 * </ul>
 *
 * <p>The store's lock guards it.
 */
final class PendingSessions {
    static final long STANDBY_LAG_RECORDS = 1_000_000;

    private static final PrivateFields FIELDS = new PrivateFields(
            "Sessions that emit on window close are lost if they expire first, so give their stores a long retention");

    private final String store;
    private final @Nullable ProcessorContextImpl context;
    private final StreamTime time;
    private final Checkpoint checkpoint;

    /** Whether the aggregation emits on close. Null until the task has been active. */
    private @Nullable Boolean emits;

    private boolean processed;

    PendingSessions(String store, boolean mayEmit, StateStoreContext context, StreamTime time, Checkpoint checkpoint) {
        this.store = store;
        this.context = context instanceof ProcessorContextImpl real ? real : null;
        this.time = time;
        this.checkpoint = checkpoint;
        this.emits = mayEmit ? null : Boolean.FALSE;
        if (mayExist()) {
            time.holdAll();
        }
    }

    /** Returns false once it is certain that no session has to be kept. Only the task's thread may call it. */
    boolean mayExist() {
        if (emits == null && isActive()) {
            ProcessorTopology topology = FIELDS.read(ProcessorTopology.class, context, "streamTask", "topology");
            emits = topology != null && topology.processors().stream().anyMatch(this::emitsOnClose);
            if (!emits) {
                time.holdFrom(Long.MAX_VALUE);
            }
        }
        return emits == null || emits;
    }

    private boolean isActive() {
        return context != null && context.recordCollector() != null;
    }

    private boolean emitsOnClose(ProcessorNode<?, ?, ?, ?> node) {
        if (node.stateStores == null || !node.stateStores.contains(store)) {
            return false;
        }
        Object processor = FIELDS.read(Object.class, node, "processor");
        if (processor == null || !processor.getClass().getName().contains(".KStreamSessionWindowAggregate")) {
            return false;
        }
        EmitStrategy strategy = FIELDS.read(EmitStrategy.class, processor, "this$0", "emitStrategy");
        return strategy != null && strategy.type() == EmitStrategy.StrategyType.ON_WINDOW_CLOSE;
    }

    /**
     * The earliest end of a session that this task has yet to emit. A query on another thread may get an older time,
     * which only shows it more sessions.
     */
    long oldest() {
        return context != null && (emits == null || emits) && isActive()
                ? Objects.requireNonNullElse(context.processorMetadataForKey(store), 0L)
                : Long.MAX_VALUE;
    }

    void beforePut() {
        processed = true;
        releaseEmitted();
    }

    /** Without a write, the metadata may be that of an aborted transaction. */
    void beforeCommit() {
        if (processed) {
            processed = false;
            releaseEmitted();
        }
    }

    private void releaseEmitted() {
        if (mayExist() && isActive()) {
            time.holdFrom(oldest());
        }
    }

    void restored(long offset) {
        if (mayExist() && !isActive() && offset - checkpoint.lagOffset >= STANDBY_LAG_RECORDS) {
            time.holdFrom(checkpoint.lagTime);
            checkpoint.lagOffset = offset;
            checkpoint.lagTime = time.oldestLive();
        }
    }
}
