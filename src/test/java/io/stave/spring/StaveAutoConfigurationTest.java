package io.stave.spring;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.stave.Codec;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StaveReader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.context.annotation.ImportCandidates;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.NestedExceptionUtils;

class StaveAutoConfigurationTest {

    private static final byte[] KEY = {1};

    @TempDir
    private Path directory;

    private final ApplicationContextRunner application =
            new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(StaveAutoConfiguration.class));

    private ApplicationContextRunner withDirectory() {
        return application.withPropertyValues("stave.directory=" + directory.resolve("store"));
    }

    @Test
    void autoConfigurationIsDiscovered() {
        List<String> found = new ArrayList<>();
        ImportCandidates.load(AutoConfiguration.class, getClass().getClassLoader())
                .forEach(found::add);
        assertTrue(found.contains(StaveAutoConfiguration.class.getName()));
    }

    @Test
    void storeLifecycleFollowsTheApplicationContext() {
        List<HealthIndicator> kept = new ArrayList<>();
        withDirectory().run(context -> {
            context.getBean(Stave.class).put(KEY, KEY);
            HealthIndicator health = context.getBean(HealthIndicator.class);
            assertEquals(Status.UP, health.health().getStatus());
            assertNotNull(health.health().getDetails().get("disk"));
            SimpleMeterRegistry registry = new SimpleMeterRegistry();
            context.getBean(MeterBinder.class).bindTo(registry);
            assertEquals(1, registry.get("stave.keys").gauge().value());
            kept.add(health);
        });
        assertEquals(Status.DOWN, kept.get(0).health().getStatus());

        withDirectory().withPropertyValues("stave.read-only=true").run(context -> {
            assertArrayEquals(KEY, context.getBean(ReadOnlyStave.class).get(KEY));
            assertTrue(context.getBeansOfType(Stave.class).isEmpty());
            assertTrue(context.getBeansOfType(HealthIndicator.class).isEmpty());
        });
    }

    @Test
    void noStoreIsOpenedWithoutADirectory() {
        application.run(
                context -> assertTrue(context.getBeansOfType(StaveReader.class).isEmpty()));
    }

    @Test
    void blankDirectoryPropertyDoesNotOpenTheWorkingDirectory() {
        for (String readOnly : List.of("false", "true")) {
            application
                    .withPropertyValues("stave.directory=", "stave.read-only=" + readOnly)
                    .run(context -> assertTrue(rootCause(context.getStartupFailure())
                            .getMessage()
                            .startsWith("stave.directory is empty")));
        }
    }

    private static Throwable rootCause(Throwable thrown) {
        return thrown.getCause() == null ? thrown : rootCause(thrown.getCause());
    }

    @Test
    void userDefinedStoreBeanTakesPrecedence() {
        try (Stave own = Stave.open(directory.resolve("own"))) {
            withDirectory().withBean("own", Stave.class, () -> own).run(context -> {
                assertSame(own, context.getBean(StaveReader.class));
                assertTrue(context.getBeansOfType(HealthIndicator.class).isEmpty());
            });
        }
    }

    @Test
    void optionsComeFromABeanAndDurabilityFromItsProperty() {
        Options missing = Options.defaults().createIfMissing(false);
        withDirectory()
                .withBean(Options.class, () -> missing)
                .run(context -> assertNotNull(context.getStartupFailure()));
        withDirectory()
                .withPropertyValues("stave.durability=50ms")
                .run(context -> assertNotNull(context.getBean(Stave.class)));
        withDirectory().withPropertyValues("stave.durability=fast").run(context -> {
            Throwable cause = context.getStartupFailure();
            while (!(cause instanceof IllegalArgumentException)) {
                cause = cause.getCause();
            }
            assertEquals("stave.durability must be sync, os, or an interval from 1ms to 1h: fast", cause.getMessage());
        });
    }

    @Test
    void cachePropertyAppliesToWritersAndReaders() {
        for (String readOnly : List.of("false", "true")) {
            withDirectory()
                    .withPropertyValues("stave.cache-bytes=64MB", "stave.read-only=" + readOnly)
                    .run(context -> assertEquals(
                            64 << 20,
                            context.getBean(StaveReader.class).stats().cache().limit()));
        }
        withDirectory()
                .withPropertyValues("stave.cache-bytes=512")
                .run(context ->
                        assertTrue(context.getStartupFailure().getMessage().contains("such as 512MB: 512")));
    }

    @Test
    void compressionPropertyTurnsCompressionOnAndOff() {
        withDirectory().withPropertyValues("stave.compression=ZSTD").run(context -> {
            Stave store = context.getBean(Stave.class);
            store.put(KEY, Codec.STRING.encode("green tea ".repeat(10_000)));
            assertTrue(bytesAfterMerge(store) < 50_000);
        });
        withDirectory().run(context -> assertTrue(bytesAfterMerge(context.getBean(Stave.class)) < 50_000));
        withDirectory()
                .withPropertyValues("stave.compression=none")
                .run(context -> assertTrue(bytesAfterMerge(context.getBean(Stave.class)) > 100_000));
        withDirectory()
                .withPropertyValues("stave.compression=lz4")
                .run(context -> assertEquals(
                        "stave.compression must be zstd or none: lz4",
                        NestedExceptionUtils.getMostSpecificCause(context.getStartupFailure())
                                .getMessage()));
    }

    private static long bytesAfterMerge(Stave store) {
        store.merge();
        return store.stats().space().liveBytes();
    }

    @Test
    void autoConfigurationWorksWithoutActuatorOrMicrometer() {
        withDirectory()
                .withClassLoader(new FilteredClassLoader(HealthIndicator.class, MeterBinder.class))
                .run(context -> assertFalse(context.getBeansOfType(Stave.class).isEmpty()));
    }
}
