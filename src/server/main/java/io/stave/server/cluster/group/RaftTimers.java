package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.util.NamedThreadFactory;
import com.alipay.sofa.jraft.util.SPI;
import com.alipay.sofa.jraft.util.timer.DefaultRaftTimerFactory;
import com.alipay.sofa.jraft.util.timer.HashedWheelTimer;
import com.alipay.sofa.jraft.util.timer.Timer;
import java.util.concurrent.TimeUnit;

/**
 * Gives JRaft timers with a coarser tick; JRaft finds this class through {@code META-INF/services}. Its default
 * ReadIndex timer wakes up 1,000 times per second, even on an idle node, to measure a two-second timeout.
 */
@SPI(priority = 100)
public final class RaftTimers extends DefaultRaftTimerFactory {

    private static final int TICK_MILLIS = 100;
    private static final int WHEEL_SIZE = 512;

    /** Called by JRaft. */
    public RaftTimers() {}

    @Override
    public Timer createTimer(String name) {
        return new HashedWheelTimer(new NamedThreadFactory(name, true), TICK_MILLIS, TimeUnit.MILLISECONDS, WHEEL_SIZE);
    }
}
