package io.stave.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.stave.Stave;
import io.stave.cache.CacheOptions;
import io.stave.cache.SpringCacheManager;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;

class StaveCacheMetricsTest {

    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(StaveCacheMetricsAutoConfiguration.class));

    @Test
    void cachesOpenedBeforeAndAfterStartupAreMeasured(@TempDir Path directory) {
        try (Stave store = Stave.open(directory)) {
            CacheManager manager =
                    new SpringCacheManager(store, CacheOptions.defaults().maxBytes(150));
            MeterRegistry registry = new SimpleMeterRegistry();
            manager.getCache("early");
            application
                    .withBean("shopCacheManager", CacheManager.class, () -> manager)
                    .withBean(MeterRegistry.class, () -> registry)
                    .run(context -> {
                        for (String name : List.of("early", "late")) {
                            Cache cache = manager.getCache(name);
                            cache.put(1, "v".repeat(100));
                            cache.put(2, "v".repeat(100));
                            List.of(1, 2, 2, 2).forEach(cache::get);
                            assertEquals(3, count(registry, name, "cache.gets", "result", "hit"));
                            assertEquals(1, count(registry, name, "cache.gets", "result", "miss"));
                            assertEquals(2, count(registry, name, "cache.puts"));
                            assertEquals(1, count(registry, name, "cache.evictions"));
                        }
                    });
        }
    }

    private static double count(MeterRegistry registry, String cache, String meter, String... tags) {
        return registry.get(meter)
                .tags("cache", cache, "name", cache, "cache.manager", "shop")
                .tags(tags)
                .functionCounter()
                .count();
    }

    @Test
    void applicationStartsWithoutRegistryOrMicrometer() {
        application.run(context -> assertNull(context.getStartupFailure()));
        application
                .withClassLoader(new FilteredClassLoader("io.micrometer"))
                .run(context -> assertTrue(context.getBeansOfType(StaveCacheMetricsAutoConfiguration.class)
                        .isEmpty()));
    }
}
