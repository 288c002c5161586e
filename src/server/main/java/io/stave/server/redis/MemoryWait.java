package io.stave.server.redis;

import io.stave.server.admission.MemoryBudget;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * A connection's wait for the memory of a read that has to be repeated, because its result did not fit. Confined to the
 * event loop.
 */
final class MemoryWait {

    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final int RETRY_DELAY_MILLIS = 10;

    enum Status {
        RESERVED,
        /** The connection will be resumed for another attempt. */
        PAUSED,
        /** The read fails. So do the next ones that find no memory, without waiting, until {@link #reset}. */
        TIMED_OUT
    }

    private final RedisConnection connection;
    private final MemoryBudget memory;
    private final ScheduledExecutorService eventLoop;

    /** Whether the last attempt to reserve memory has failed, and when the first such attempt was. */
    private boolean waiting;

    private long waitingSince;
    private boolean paused;

    MemoryWait(RedisConnection connection, MemoryBudget memory, ScheduledExecutorService eventLoop) {
        this.connection = connection;
        this.memory = memory;
        this.eventLoop = eventLoop;
    }

    /** Whether the next attempt is scheduled. */
    boolean isPaused() {
        return paused;
    }

    Status reserve(long bytes) {
        if (connection.share().tryReserveResult(bytes)) {
            reset();
            return Status.RESERVED;
        }
        waitingSince = waiting ? waitingSince : System.nanoTime();
        waiting = true;
        if (bytes > memory.maxPerConnection() || System.nanoTime() - waitingSince > TIMEOUT_NANOS) {
            return Status.TIMED_OUT;
        }
        paused = true;
        var unused = eventLoop.schedule(this::resume, RETRY_DELAY_MILLIS, TimeUnit.MILLISECONDS);
        return Status.PAUSED;
    }

    /** Gives the next read the full timeout. */
    void reset() {
        waiting = false;
    }

    private void resume() {
        paused = false;
        try {
            connection.replies().resume();
            connection.run();
        } catch (RuntimeException | OutOfMemoryError e) {
            connection.fail(e);
        }
    }
}
