package io.stave.engine.transaction;

import io.stave.engine.support.Background;

/** Lets tests of the public API get a call into the {@link TurnQueue}. */
public final class Turns {

    private Turns() {}

    /** Called by a function. At first, a call retries without entering the queue. */
    public static void outlastUnqueuedRetries() {
        long start = System.nanoTime();
        Background.await(() -> System.nanoTime() - start > TurnQueue.UNQUEUED_NANOS);
    }
}
