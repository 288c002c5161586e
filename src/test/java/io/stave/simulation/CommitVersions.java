package io.stave.simulation;

import io.stave.BatchResult;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.function.Consumer;

/** Reports the versions of a function's commit, which the API does not return, to its {@link Write}. */
final class CommitVersions implements Consumer<BatchResult> {

    private final Map<Thread, Write> running = new IdentityHashMap<>();

    void during(Write write, Runnable call) {
        running.put(Thread.currentThread(), write);
        try {
            call.run();
        } finally {
            running.remove(Thread.currentThread());
        }
    }

    @Override
    public void accept(BatchResult result) {
        Write write = running.get(Thread.currentThread());
        if (write != null) {
            write.wrote(result);
        }
    }
}
