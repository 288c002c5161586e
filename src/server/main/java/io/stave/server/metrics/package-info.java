/** Request metrics: counts, latencies and hot keys. */
@NullMarked
package io.stave.server.metrics;

import org.jspecify.annotations.NullMarked;
