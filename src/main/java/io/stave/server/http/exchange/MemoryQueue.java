package io.stave.server.http.exchange;

import io.stave.server.runtime.HeapBudget;
import io.vertx.core.Vertx;
import java.util.ArrayList;
import java.util.List;

/**
 * Requests of one event loop that need more memory than their connections may hold now. Each goes on as soon as there
 * is enough for it: none waits for those that came before, whose own connections may be what holds them up. What takes
 * much memory takes time too; so only some of it goes on before the event loop looks at its connections again.
 */
public final class MemoryQueue {

    /** What of a body is in memory before its connection is no longer read. */
    private static final int BODY_BEGINNING = 128 << 10;

    /** Those who got so many bytes have had their turn, and others have theirs. */
    private static final long TURN = 8 << 20;

    private static final int TURN_MILLIS = 1;

    /** So many may wait with the beginning of a body for which there is no memory either. */
    private static final long MOST_UNPAID = Math.max(4, HeapBudget.WAITING_BODIES.bytes() / BODY_BEGINNING);

    private record Waiting(Exchange exchange, long bytes, Runnable next, boolean paid, long until) {}

    private final Vertx vertx;
    private List<Waiting> queue = new ArrayList<>();

    /** What was taken in this turn. */
    private long spent;

    private boolean asksLater;

    public MemoryQueue(Vertx vertx) {
        this.vertx = vertx;
    }

    /** Goes on when there is memory, at once or later; if that takes too long, the request is refused. */
    public void await(Exchange exchange, long bytes, Runnable next) {
        if (take(exchange, bytes)) {
            askLater();
            next.run();
            return;
        }
        boolean paid = !exchange.isPaused() || exchange.memory().take(Math.min(bytes, BODY_BEGINNING));
        if (!paid && queue.stream().filter(waiting -> !waiting.paid).count() >= MOST_UNPAID) {
            throw tooLittle();
        }
        queue.add(new Waiting(exchange, bytes, next, paid, System.nanoTime() + Exchange.PATIENCE));
        askLater();
    }

    private boolean take(Exchange exchange, long bytes) {
        boolean taken = spent < TURN && exchange.memory().take(bytes);
        spent += taken ? bytes : 0;
        return taken;
    }

    /** Begins the next turn soon, if there is somebody who waits for it or may have to. */
    private void askLater() {
        if (!asksLater && (spent > 0 || !queue.isEmpty())) {
            asksLater = true;
            long unused = vertx.setTimer(spent > 0 ? TURN_MILLIS : Exchange.PAUSE_MILLIS, timer -> ask());
        }
    }

    private void ask() {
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
                exchange.fail(tooLittle());
            } else {
                queue.add(waiting);
            }
        }
        askLater();
    }

    public static HttpException tooLittle() {
        return HttpException.busy("other requests need all the memory there is; nothing was done, try again soon");
    }
}
