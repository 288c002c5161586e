package io.stave.engine.common;

import io.stave.engine.lock.Platform;

/** A monotonic nanosecond clock that can also sleep. Replaced in tests. */
public interface NanoClock {
    long nanos();

    void sleep(long nanos);

    NanoClock SYSTEM = new NanoClock() {
        @Override
        public long nanos() {
            return Platform.nanoTime();
        }

        @Override
        public void sleep(long nanos) {
            Platform.park(this, nanos);
        }
    };
}
