/** Utilities shared by all engine packages: error handling, events, threads, clocks, counters and table memory. */
@NullMarked
package io.stave.engine.common;

import org.jspecify.annotations.NullMarked;
