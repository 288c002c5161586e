package io.stave.spring;

import io.stave.Stave;
import io.stave.StoreHealth;
import java.util.Objects;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;

/**
 * Reports {@link Stave#health()} to Spring Boot Actuator: {@code UP} if the store is ready for writes,
 * {@code OUT_OF_SERVICE} if it is open but not ready, and {@code DOWN} if it is closed. The details include the free
 * disk space and any problems, with suggested fixes.
 *
 * <p>{@link StaveAutoConfiguration} registers one for the store that it opens. For other stores, declare a bean of this
 * class.
 *
 * @since 0.2
 */
public final class StaveHealthIndicator implements HealthIndicator {

    private final Stave store;

    /**
     * Creates a health indicator for a store.
     *
     * @param store the store, which the caller remains responsible for closing
     */
    public StaveHealthIndicator(Stave store) {
        this.store = Objects.requireNonNull(store, "store");
    }

    @Override
    public Health health() {
        StoreHealth found = store.health();
        Health.Builder health = new Health.Builder();
        if (found.ready()) {
            health.up();
        } else if (found.live()) {
            health.outOfService();
        } else {
            health.down();
        }
        if (found.disk() != null) {
            health.withDetail("disk", found.disk());
        }
        if (found.scrubAge() != null) {
            health.withDetail("scrubAge", found.scrubAge());
        }
        if (!found.problems().isEmpty()) {
            health.withDetail("problems", found.problems());
        }
        return health.build();
    }
}
