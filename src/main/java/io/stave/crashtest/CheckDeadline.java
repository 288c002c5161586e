package io.stave.crashtest;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Interrupts a check that takes too long. The check stays on the test's thread, whose thread-locals it may need. */
final class CheckDeadline {

    private final Thread thread = Thread.currentThread();
    private final CompletableFuture<Boolean> expired = new CompletableFuture<>();
    private final Duration timeout;

    // Guarded by this.
    private boolean ended;
    private @Nullable String problem;

    CheckDeadline(Duration timeout) {
        this.timeout = timeout;
        var unused = expired.completeOnTimeout(true, TimeUnit.NANOSECONDS.convert(timeout), TimeUnit.NANOSECONDS)
                .thenRun(this::interrupt);
    }

    private synchronized void interrupt() {
        if (!ended) {
            problem = "the check did not return within " + timeout.toMillis() + " ms; it was"
                    + Stream.of(thread.getStackTrace())
                            .map(frame -> "\n\tat " + frame)
                            .collect(Collectors.joining());
            System.err.println(problem); // the check may ignore the interrupt
            thread.interrupt();
        }
    }

    /** Cancels the deadline. If it has passed, clears the interrupt and describes where the check was. */
    synchronized @Nullable String end() {
        ended = true;
        expired.complete(false);
        if (problem != null) {
            boolean unused = Thread.interrupted();
        }
        return problem;
    }
}
