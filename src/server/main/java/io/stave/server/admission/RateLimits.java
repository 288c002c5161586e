package io.stave.server.admission;

import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Per-namespace request rate limits, which allow bursts of up to one second's worth. */
public final class RateLimits {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    /** Below the usual timeouts of Redis clients, after which they cannot tell whether a command was executed. */
    private static final long MAX_WAIT_NANOS = SECOND;

    /** Admits a request once even pacing would delay it by no more than a second. */
    private static final class Rate {
        private final long interval;
        private long next;

        Rate(long perSecond, long now) {
            this.interval = SECOND / perSecond;
            this.next = now;
        }

        /** Takes the next turn and returns the wait for it, or returns -1 if that would be too long. */
        synchronized long reserve(long now, long maxWait) {
            long turn = Math.max(next, now) + interval;
            long wait = Math.max(0, turn - now - SECOND);
            if (wait > maxWait) {
                return -1;
            }
            next = turn;
            return wait;
        }
    }

    private final LongSupplier nanos;
    private final Map<Namespace, Rate> rates = new ConcurrentHashMap<>();

    /** Limits the given namespaces to their rates, each at least 1 per second. Other namespaces are unlimited. */
    public RateLimits(Map<Namespace, Long> perSecond) {
        this(perSecond, System::nanoTime);
    }

    RateLimits(Map<Namespace, Long> perSecond, LongSupplier nanos) {
        this.nanos = nanos;
        perSecond.forEach((namespace, limit) -> rates.put(namespace, new Rate(limit, nanos.getAsLong())));
    }

    /**
     * Admits a request.
     *
     * @throws ServiceException if the rate limit is exceeded
     */
    public void admit(Namespace namespace) {
        long unused = reserve(namespace, 0);
    }

    /**
     * Admits a request that can wait for its turn.
     *
     * @return the nanoseconds that the caller must wait before it executes the request
     * @throws ServiceException if the wait would exceed a second
     */
    public long reserve(Namespace namespace) {
        return reserve(namespace, MAX_WAIT_NANOS);
    }

    private long reserve(Namespace namespace, long maxWait) {
        Rate rate = rates.isEmpty() ? null : rates.get(namespace);
        long wait = rate == null ? 0 : rate.reserve(nanos.getAsLong(), maxWait);
        if (wait < 0) {
            throw new ServiceException(Reason.BUSY, "the namespace " + namespace + " exceeds its rate limit");
        }
        return wait;
    }
}
