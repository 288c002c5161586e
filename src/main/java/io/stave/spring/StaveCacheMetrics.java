package io.stave.spring;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.binder.cache.CacheMeterBinder;
import io.stave.cache.SpringCacheManager;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the statistics of a {@link SpringCacheManager} as Micrometer's {@code cache.gets}, {@code cache.puts} and
 * {@code cache.evictions}, with the tags that Spring Boot gives other caches. A cache appears when it is first used.
 *
 * <p>{@link StaveCacheMetricsAutoConfiguration} binds every manager that is a bean. Use this class for any other, such
 * as one that is wrapped in a composite manager.
 *
 * @since 0.4
 */
public final class StaveCacheMetrics implements MeterBinder {
    private final SpringCacheManager manager;
    private final String managerName;

    /**
     * Creates a binder for all caches of a manager.
     *
     * @param manager the manager
     * @param managerName the value of the tag {@code cache.manager}
     */
    public StaveCacheMetrics(SpringCacheManager manager, String managerName) {
        this.manager = Objects.requireNonNull(manager, "manager");
        this.managerName = Objects.requireNonNull(managerName, "managerName");
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        manager.onCacheOpened(name -> new CacheMeters(name).bindTo(registry));
    }

    private final class CacheMeters extends CacheMeterBinder<SpringCacheManager> {
        private final String name;

        CacheMeters(String name) {
            super(manager, name, Tags.of("cache.manager", managerName, "name", name));
            this.name = name;
        }

        /** Unknown, because counting the entries would take a scan. */
        @Override
        protected @Nullable Long size() {
            return null;
        }

        @Override
        protected long hitCount() {
            return manager.statistics(name).hits();
        }

        @Override
        protected Long missCount() {
            return manager.statistics(name).misses();
        }

        @Override
        protected Long evictionCount() {
            return manager.statistics(name).evictions();
        }

        @Override
        protected long putCount() {
            return manager.statistics(name).puts();
        }

        @Override
        protected void bindImplementationSpecificMetrics(MeterRegistry registry) {}
    }
}
