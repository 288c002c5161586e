package io.stave.spring;

import io.micrometer.core.instrument.binder.MeterBinder;
import io.stave.Compression;
import io.stave.Durability;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.metrics.StaveMetrics;
import java.nio.file.Path;
import java.util.Locale;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.util.unit.DataSize;

/**
 * Spring Boot auto-configuration that opens the store in {@code stave.directory} as a {@link Stave} bean, and closes it
 * with the application. It backs off if that property is missing or the application already defines a store bean.
 *
 * <ul>
 *   <li>{@code stave.durability} is {@code sync}, {@code os}, or an interval such as {@code 50ms}.
 *   <li>{@code stave.compression} is {@code zstd} or {@code none}; see {@link Options#compression(Compression)}.
 *   <li>{@code stave.cache-bytes} is a size such as {@code 512MB}; see {@link Options#cacheBytes(long)}.
 *   <li>{@code stave.read-only=true} opens the store read-only, as a {@link ReadOnlyStave} bean.
 *   <li>All other settings come from the application's {@link Options} bean, if there is one.
 * </ul>
 *
 * <p>With Spring Boot Actuator, the store contributes to the application's health, and {@link StaveMetrics} publishes
 * its meters with the tag {@code store=stave}.
 *
 * @since 0.2
 */
@AutoConfiguration
@ConditionalOnProperty("stave.directory")
@ConditionalOnMissingBean(StaveReader.class)
public final class StaveAutoConfiguration {

    private static final String READ_ONLY = "stave.read-only";
    private static final String CACHE_BYTES = "${stave.cache-bytes:}";

    /** Called by Spring. */
    public StaveAutoConfiguration() {}

    @Bean
    @ConditionalOnProperty(name = READ_ONLY, havingValue = "false", matchIfMissing = true)
    Stave stave(
            @Value("${stave.directory}") String directory,
            @Value("${stave.durability:}") String durability,
            @Value("${stave.compression:}") String compression,
            @Value(CACHE_BYTES) String cacheBytes,
            ObjectProvider<Options> options) {
        Options chosen = withCache(options.getIfAvailable(Options::defaults), cacheBytes);
        if (!durability.isEmpty()) {
            chosen = chosen.durability(parseDurability(durability));
        }
        if (!compression.isEmpty()) {
            chosen = chosen.compression(parseCompression(compression), chosen.compressionReady());
        }
        return Stave.open(path(directory), chosen);
    }

    @Bean
    @ConditionalOnProperty(READ_ONLY)
    ReadOnlyStave readOnlyStave(
            @Value("${stave.directory}") String directory,
            @Value(CACHE_BYTES) String cacheBytes,
            ObjectProvider<Options> options) {
        return Stave.openReadOnly(path(directory), withCache(options.getIfAvailable(Options::defaults), cacheBytes));
    }

    private static Options withCache(Options options, String size) {
        try {
            return size.isEmpty()
                    ? options
                    : options.cacheBytes(
                            DataSize.parse(size.toUpperCase(Locale.ROOT)).toBytes());
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "stave.cache-bytes must be 0, or a size from 4KB to 1TB such as 512MB: " + size, e);
        }
    }

    /** Rejects an empty value, which would silently resolve to the working directory. */
    private static Path path(String directory) {
        if (directory.isBlank()) {
            throw new IllegalArgumentException(
                    "stave.directory is empty: set it to the store's directory, or remove the property to run without a store");
        }
        return Path.of(directory);
    }

    private static Durability parseDurability(String text) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "sync" -> Durability.SYNC;
            case "os" -> Durability.OS;
            default -> {
                try {
                    yield Durability.interval(DurationStyle.detectAndParse(text));
                } catch (IllegalArgumentException e) {
                    throw new IllegalArgumentException(
                            "stave.durability must be sync, os, or an interval from 1ms to 1h: " + text, e);
                }
            }
        };
    }

    private static Compression parseCompression(String text) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "zstd" -> Compression.ZSTD;
            case "none" -> Compression.NONE;
            default -> throw new IllegalArgumentException("stave.compression must be zstd or none: " + text);
        };
    }

    /** Applies if Actuator is on the class path. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(HealthIndicator.class)
    static class HealthConfiguration {

        @Bean
        @ConditionalOnEnabledHealthIndicator("stave")
        @ConditionalOnProperty(name = READ_ONLY, havingValue = "false", matchIfMissing = true)
        StaveHealthIndicator staveHealthIndicator(Stave store) {
            return new StaveHealthIndicator(store);
        }
    }

    /** Applies if Micrometer is on the class path. Actuator binds every {@code MeterBinder} bean to its registries. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static class MetricsConfiguration {

        @Bean
        StaveMetrics staveMetrics(StaveReader store) {
            return new StaveMetrics(store, "stave");
        }
    }
}
