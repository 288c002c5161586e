package io.stave.server.admission;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class RateLimitsTest {

    private static final Namespace ORDERS = Namespace.of("orders");

    @Test
    void rateLimitAdmitsTheConfiguredRequestsPerSecond() {
        AtomicLong now = new AtomicLong(-5);
        RateLimits quotas = new RateLimits(Map.of(ORDERS, 10L), now::get);
        for (int i = 0; i < 10; i++) {
            quotas.admit(ORDERS);
        }
        assertThrows(ServiceException.class, () -> quotas.admit(ORDERS));
        quotas.admit(Namespace.DEFAULT);
        now.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
        quotas.admit(ORDERS);
        assertThrows(ServiceException.class, () -> quotas.admit(ORDERS));
    }

    @Test
    void requestsWaitInTurnForAtMostASecond() {
        RateLimits rates = new RateLimits(Map.of(ORDERS, 2L), () -> 0);
        for (long millis : new long[] {0, 0, 500, 1_000}) {
            assertEquals(TimeUnit.MILLISECONDS.toNanos(millis), rates.reserve(ORDERS));
        }
        assertThrows(ServiceException.class, () -> rates.reserve(ORDERS));
    }
}
