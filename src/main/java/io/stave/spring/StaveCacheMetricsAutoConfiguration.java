package io.stave.spring;

import io.micrometer.core.instrument.MeterRegistry;
import io.stave.cache.SpringCacheManager;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.cache.CacheManager;
import org.springframework.context.annotation.Bean;

/**
 * Spring Boot auto-configuration that binds {@link StaveCacheMetrics} for every {@link SpringCacheManager} bean to the
 * application's meter registry, if there is one. It applies regardless of how the store was opened.
 *
 * @since 0.4
 */
@AutoConfiguration
@ConditionalOnClass(MeterRegistry.class)
public final class StaveCacheMetricsAutoConfiguration {

    /** Called by Spring. */
    public StaveCacheMetricsAutoConfiguration() {}

    /** Not a {@code MeterBinder} bean, which would make injecting the store's binder by that type ambiguous. */
    @Bean
    SmartInitializingSingleton staveCacheMetricsRegistrar(ListableBeanFactory beans) {
        return () -> beans.getBeanProvider(MeterRegistry.class).ifUnique(registry -> bind(beans, registry));
    }

    /** Looks for the interface, because that is the type most bean methods declare. */
    private static void bind(ListableBeanFactory beans, MeterRegistry registry) {
        beans.getBeansOfType(CacheManager.class, false, true).forEach((name, manager) -> {
            if (manager instanceof SpringCacheManager ours) {
                // Like Spring Boot, which tags the bean ordersCacheManager as "orders".
                new StaveCacheMetrics(ours, name.replaceFirst("(?i)(?<=.)cacheManager$", "")).bindTo(registry);
            }
        });
    }
}
