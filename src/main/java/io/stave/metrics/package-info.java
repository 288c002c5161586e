/**
 * Micrometer integration: {@link io.stave.metrics.StaveMetrics} publishes a store's statistics as meters. Requires
 * {@code io.micrometer:micrometer-core}, which the application must provide.
 */
@NullMarked
package io.stave.metrics;

import org.jspecify.annotations.NullMarked;
