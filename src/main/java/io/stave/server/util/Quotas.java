package io.stave.server.util;

import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * How many requests a second a namespace may make, where that is limited: evenly, or as many at once as in a second.
 */
public final class Quotas {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    /** Requests are let in if they would not have had to wait for more than a second. */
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

    /** Limits these namespaces to so many requests a second, each 1 or more; the others are not limited. */
    public Quotas(Map<Namespace, Long> perSecond) {
        this(perSecond, System::nanoTime);
    }

    Quotas(Map<Namespace, Long> perSecond, LongSupplier nanos) {
        this.nanos = nanos;
        perSecond.forEach((namespace, limit) -> rates.put(namespace, new Rate(limit, nanos.getAsLong())));
    }

    /**
     * Counts a request.
     *
     * @throws ServiceException if it is one too many
     */
    public void admit(Namespace namespace) {
        if (rates.isEmpty()) {
            return;
        }
        Rate rate = rates.get(namespace);
        if (rate != null && !rate.admit(nanos.getAsLong())) {
            throw new ServiceException(
                    Reason.BUSY, "the namespace " + namespace + " makes more requests a second than it may");
        }
    }
}
