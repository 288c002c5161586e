package io.stave.engine.common;

import java.util.concurrent.TimeUnit;

/**
 * The timing of background work that is not urgent.
 *
 * @param idleNanos writers count as idle if nothing was written for this long
 * @param hintCheckNanos the time from an open until the hints that it skipped are verified. It leaves the disk and the
 *     processors to an application that has just started
 * @param deletionPauseFactor the pause after deleting a merged segment, as a multiple of the time that this took
 * @param closeNanos the time that a clean close may spend on the keydir image
 */
public record Delays(long idleNanos, long hintCheckNanos, int deletionPauseFactor, long closeNanos) {

    public static final Delays DEFAULT = new Delays(
            TimeUnit.MILLISECONDS.toNanos(250), TimeUnit.MINUTES.toNanos(1), 4, TimeUnit.MILLISECONDS.toNanos(500));
}
