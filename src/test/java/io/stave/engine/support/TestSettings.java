package io.stave.engine.support;

import io.stave.engine.common.Delays;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexMemory;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.common.InlineScheduler;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.ScrubSettings;
import io.stave.engine.common.WarmUpSettings;
import java.util.concurrent.TimeUnit;

/** The engine settings with which tests open a store. */
public final class TestSettings {

    private static final long NEVER_IDLE_NANOS = TimeUnit.DAYS.toNanos(1);

    /** As in production. */
    public static final EngineSettings THREADED = EngineSettings.DEFAULT;

    /** For tests that count fsyncs: none follows because the writers pause. */
    public static final EngineSettings NEVER_IDLE = THREADED.withDelays(new Delays(
            NEVER_IDLE_NANOS,
            Delays.DEFAULT.hintCheckNanos(),
            Delays.DEFAULT.deletionPauseFactor(),
            Delays.DEFAULT.closeNanos()));

    /** Uses the {@link InlineScheduler}, and nothing depends on timing. The image is saved only on request. */
    public static final EngineSettings INLINE = inline(NanoClock.SYSTEM).withImageKeys(THREADED.imageKeys());

    private TestSettings() {}

    public static EngineSettings of(boolean inline) {
        return inline ? INLINE : THREADED;
    }

    /** Like {@link #INLINE}, with a clock for merges and drops, and without an image or a scrub. */
    public static EngineSettings inline(NanoClock clock) {
        IndexSettings eager = new IndexSettings(IndexMemory.OF_PROCESS, 8, () -> 0);
        return new EngineSettings(InlineScheduler.INSTANCE, Long.MAX_VALUE, clock, eager)
                .withWarmUp(WarmUpSettings.OFF)
                .withScrub(new ScrubSettings(Long.MAX_VALUE, ScrubSettings.DEFAULT.stepBytes()))
                .withDelays(new Delays(NEVER_IDLE_NANOS, 0, 0, 0));
    }
}
