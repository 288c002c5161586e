package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.util.NamedThreadFactory;
import com.alipay.sofa.jraft.util.SPI;
import com.alipay.sofa.jraft.util.timer.DefaultRaftTimerFactory;
import com.alipay.sofa.jraft.util.timer.HashedWheelTimer;
import com.alipay.sofa.jraft.util.timer.Timer;
import java.util.concurrent.TimeUnit;

/**
 * The timers of the Raft engine, which finds this class by its name in {@code META-INF/services}. Its own timer for
 * reads wakes up a thousand times a second, also on an idle node; what it measures is two seconds.
 */
@SPI(priority = 100)
public final class RaftTimers extends DefaultRaftTimerFactory {

    private static final int TICK_MILLIS = 100;
    private static final int WHEEL = 512;

    /** For the engine. */
    public RaftTimers() {}

    @Override
    public Timer createTimer(String name) {
        return new HashedWheelTimer(new NamedThreadFactory(name, true), TICK_MILLIS, TimeUnit.MILLISECONDS, WHEEL);
    }
}
