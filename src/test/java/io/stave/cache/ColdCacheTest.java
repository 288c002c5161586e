package io.stave.cache;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.read.ReadOverlap;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import javax.cache.configuration.MutableConfiguration;
import javax.cache.expiry.CreatedExpiryPolicy;
import javax.cache.expiry.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ColdCacheTest {

    @Test
    void containsKeyAndRemoveReadNoValue(@TempDir Path path) {
        GateDirectory directory = new GateDirectory(new SimulatedDirectory());
        directory.resident(false);
        AtomicLong bytesRead = new AtomicLong();
        directory.rule((operation, name, position, length) ->
                bytesRead.addAndGet(operation == FileOp.READ && GateDirectory.segment(name) ? length : 0));
        ClassLoader loader = getClass().getClassLoader();
        CacheOptions options = CacheOptions.defaults();
        try (Stave store = Engine.open(directory, Options.defaults(), INLINE);
                JCacheManager manager =
                        new JCacheManager(new JCacheProvider(), path.toUri(), loader, new Properties());
                JCache<String, String> cache = new JCache<>(
                        manager,
                        "cold",
                        new MutableConfiguration<String, String>()
                                .setExpiryPolicyFactory(CreatedExpiryPolicy.factoryOf(Duration.ONE_DAY)),
                        new CacheSpace(store, "cold", options, loader, true),
                        options)) {
            cache.put("page", "x".repeat(20_000));
            assertTrue(cache.containsKey("page"));
            assertTrue(cache.remove("page"));
            assertFalse(cache.containsKey("page"));
            assertFalse(cache.remove("page"));
            assertTrue(bytesRead.get() < 1_000, bytesRead + " bytes were read");
        }
    }

    @Test
    void getAllOverlapsItsDiskReads(@TempDir Path path) {
        GateDirectory directory = new GateDirectory(new SimulatedDirectory());
        directory.resident(false);
        ClassLoader loader = getClass().getClassLoader();
        CacheOptions options = CacheOptions.defaults();
        try (Stave store = Engine.open(directory, Options.defaults(), INLINE);
                JCacheManager manager =
                        new JCacheManager(new JCacheProvider(), path.toUri(), loader, new Properties());
                JCache<String, String> cache = new JCache<>(
                        manager,
                        "cold",
                        new MutableConfiguration<>(),
                        new CacheSpace(store, "cold", options, loader, true),
                        options)) {
            cache.put("a", "1");
            cache.put("gap", "x".repeat(10_000));
            cache.put("b", "2");
            assertEquals("1", cache.get("a"));
            ReadOverlap.assertAtLeast(
                    2,
                    directory,
                    () -> assertEquals(Map.of("a", "1", "b", "2"), cache.getAll(Set.of("a", "b", "absent"))));
        }
    }
}
