package io.stave.engine.common;

import java.util.concurrent.TimeUnit;

/**
 * The settings of the background scrub that are not public options.
 *
 * @param delayNanos the time from an open until the first step, so that a short-lived process takes none
 * @param stepBytes the bytes to verify in one step
 */
public record ScrubSettings(long delayNanos, int stepBytes) {

    /** A step is a little shorter than four read windows, so that it does not begin a fifth. */
    public static final ScrubSettings DEFAULT = new ScrubSettings(TimeUnit.MINUTES.toNanos(1), 1_000_000);
}
