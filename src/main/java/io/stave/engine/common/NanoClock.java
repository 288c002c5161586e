package io.stave.engine.common;

import java.util.concurrent.locks.LockSupport;

/** A monotonic nanosecond clock that can also sleep. Replaced in tests. */
public interface NanoClock {
    long nanos();

    void sleep(long nanos);

    NanoClock SYSTEM = new NanoClock() {
        @Override
        public long nanos() {
            return System.nanoTime();
        }

        @Override
        public void sleep(long nanos) {
            LockSupport.parkNanos(this, nanos);
        }
    };
}
