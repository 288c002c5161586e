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

    /** Admits a request if even pacing would delay it by no more than a second. */
    private static final class Rate {
        private final long interval;
        private long next;

        Rate(long perSecond, long now) {
            this.interval = SECOND / perSecond;
            this.next = now;
        }

        synchronized boolean admit(long now) {
            long turn = Math.max(next, now) + interval;
            if (turn - now > SECOND) {
                return false;
            }
            next = turn;
            return true;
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
        if (rates.isEmpty()) {
            return;
        }
        Rate rate = rates.get(namespace);
        if (rate != null && !rate.admit(nanos.getAsLong())) {
            throw new ServiceException(Reason.BUSY, "the namespace " + namespace + " exceeds its rate limit");
        }
    }
}
