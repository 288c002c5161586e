package io.stave.engine.support;

import io.stave.engine.common.NanoClock;
import java.util.concurrent.TimeUnit;

/** A manual nanosecond clock that advances only on a sleep or when the test advances it. */
public final class TestNanoClock implements NanoClock {
    public long now = 5 * TimeUnit.DAYS.toNanos(1);
    public long slept;

    @Override
    public long nanos() {
        return now;
    }

    @Override
    public void sleep(long nanos) {
        now += nanos;
        slept += nanos;
    }
}
