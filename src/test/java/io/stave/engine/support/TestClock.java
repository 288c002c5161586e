package io.stave.engine.support;

import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.atomic.AtomicLong;

/** A manual clock with millisecond resolution. */
public final class TestClock implements InstantSource {

    private final AtomicLong millis;

    /** Starts at the given time in epoch milliseconds. */
    public TestClock(long millis) {
        this.millis = new AtomicLong(millis);
    }

    public void set(long epochMillis) {
        millis.set(epochMillis);
    }

    /** Moves the clock forwards, or back if negative. */
    public void advance(long by) {
        millis.addAndGet(by);
    }

    @Override
    public Instant instant() {
        return Instant.ofEpochMilli(millis());
    }

    @Override
    public long millis() {
        return millis.get();
    }
}
