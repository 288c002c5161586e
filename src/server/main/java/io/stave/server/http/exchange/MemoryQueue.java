package io.stave.server.http.exchange;

import io.stave.server.jvm.HeapBudget;
import io.vertx.core.Vertx;
import java.util.ArrayList;
import java.util.List;

/**
 * The requests of one event loop that are waiting for memory. The queue is not FIFO: each request resumes as soon as
 * there is enough for it, because earlier ones may be blocked by their own connection's limit. Large requests also take
 * time, so only a limited number of bytes is granted before the event loop returns to its connections.
 */
public final class MemoryQueue {

    /** Body bytes that are buffered before a paused connection stops being read. */
    private static final int BUFFERED_BODY_BYTES = 128 << 10;

    /** Bytes granted before yielding to other work on the event loop. */
    private static final long BYTES_PER_TURN = 8 << 20;

    private static final int TURN_MILLIS = 1;

    /** The maximum number of waiters whose buffered body bytes could not be reserved either. */
    private static final long MAX_UNACCOUNTED_WAITERS =
            Math.max(4, HeapBudget.WAITING_BODIES.bytes() / BUFFERED_BODY_BYTES);

    private record Waiting(Exchange exchange, long bytes, Runnable next, boolean paid, long until) {}

    private final Vertx vertx;
    private List<Waiting> queue = new ArrayList<>();

    /** Bytes granted in this turn. */
    private long spent;

    private boolean asksLater;

    public MemoryQueue(Vertx vertx) {
        this.vertx = vertx;
    }

    /** Runs {@code next} once the memory is reserved, now or later. Rejects the request on timeout. */
    public void await(Exchange exchange, long bytes, Runnable next) {
        if (take(exchange, bytes)) {
            scheduleRetry();
            next.run();
            return;
        }
        boolean paid = !exchange.isPaused() || exchange.memory().tryReserve(Math.min(bytes, BUFFERED_BODY_BYTES));
        if (!paid && queue.stream().filter(waiting -> !waiting.paid).count() >= MAX_UNACCOUNTED_WAITERS) {
            throw outOfMemory();
        }
        queue.add(new Waiting(exchange, bytes, next, paid, System.nanoTime() + Exchange.WAIT_TIMEOUT_NANOS));
        scheduleRetry();
    }

    private boolean take(Exchange exchange, long bytes) {
        boolean taken = spent < BYTES_PER_TURN && exchange.memory().tryReserve(bytes);
        spent += taken ? bytes : 0;
        return taken;
    }

    /** Schedules the next turn if requests are waiting or may have to. */
    private void scheduleRetry() {
        if (!asksLater && (spent > 0 || !queue.isEmpty())) {
            asksLater = true;
            long unused =
                    vertx.setTimer(spent > 0 ? TURN_MILLIS : Exchange.RETRY_DELAY_MILLIS, timer -> retryWaiters());
        }
    }

    private void retryWaiters() {
        asksLater = false;
        spent = 0;
        List<Waiting> all = queue;
        queue = new ArrayList<>();
        for (Waiting waiting : all) {
            Exchange exchange = waiting.exchange;
            if (exchange.isGone()) {
                continue;
            }
            if (take(exchange, waiting.bytes)) {
                exchange.attempt(waiting.next);
            } else if (waiting.until - System.nanoTime() < 0) {
                exchange.fail(outOfMemory());
            } else {
                queue.add(waiting);
            }
        }
        scheduleRetry();
    }

    public static HttpException outOfMemory() {
        return HttpException.busy("other requests are using all the memory; nothing was done, try again soon");
    }
}
