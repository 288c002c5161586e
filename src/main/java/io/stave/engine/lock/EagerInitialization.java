package io.stave.engine.lock;

import java.util.List;

/**
 * Initializes, at the first open, the classes whose first use by a later call would do harm.
 *
 * <p>A class whose initializer has overflowed the stack can never be used again, by any thread. Most classes are first
 * used after {@link StackGuard#ensureRoom}, which leaves enough room for that. The others must not be left to a call.
 * {@code FirstCallsTest} names any that is missing. Each one delays the first open.
 */
public final class EagerInitialization {

    /** By name, because not all are public. */
    private static final List<String> CLASSES = List.of(
            "io.stave.engine.lock.StackGuard",
            "java.nio.BufferMismatch",
            "java.util.HashMap$TreeNode",
            "io.stave.internal.NoInline",
            "io.stave.internal.Bounds",
            "io.stave.BulkWrite",
            "io.stave.CheckpointOptions",
            "io.stave.Codec",
            "io.stave.Isolation",
            "io.stave.RangeDelete",
            "io.stave.Snapshot$Position",
            "io.stave.TransactionTable",
            "io.stave.TypedRange",
            "io.stave.WriteOptions",
            "io.stave.engine.events.JfrEvents",
            "io.stave.engine.format.hint.HintFormat",
            "io.stave.engine.format.segment.RecordKind",
            "io.stave.engine.query.range.CursorReadAhead",
            "io.stave.engine.read.VersionedValue",
            "io.stave.engine.transaction.Backend$Memory",
            "io.stave.engine.transaction.RetryLoop",
            "io.stave.engine.write.Write$Condition",
            "io.stave.engine.write.Waiter$State",
            // Loading a class allocates, and these wait for or wake other threads on a full heap (I22).
            "io.stave.engine.common.Futures",
            "io.stave.engine.lock.Interrupts",
            "java.util.concurrent.locks.LockSupport",
            // While the JDK's locks have loaded only one kind of queue node, the JIT compiler assumes that there is no
            // other. The second one, loaded by any thread, would then discard the compiled code of the whole write
            // path.
            "java.util.concurrent.locks.AbstractQueuedSynchronizer$ExclusiveNode",
            "java.util.concurrent.locks.AbstractQueuedSynchronizer$SharedNode");

    private static volatile boolean done;

    private EagerInitialization() {}

    public static void run() {
        if (done) {
            return;
        }
        for (String name : CLASSES) {
            try {
                Class.forName(name);
            } catch (ClassNotFoundException e) {
                // This JDK has no such class, or a tool that shrinks the application has removed it.
            }
        }
        done = true;
    }
}
