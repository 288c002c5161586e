package io.stave.crash.cluster;

import com.alipay.sofa.jraft.rpc.RpcContext;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Delays a node's responses to simulate a high-latency link, for {@code steps.btm}. Public because Byteman calls it.
 */
public final class NetworkLatency {

    private static final String THREAD = "long-line";

    private static final ScheduledExecutorService LINE = Executors.newSingleThreadScheduledExecutor(task -> {
        Thread thread = new Thread(task, THREAD);
        thread.setDaemon(true);
        return thread;
    });

    private NetworkLatency() {}

    /** {@return whether the response is delayed, and so must not be sent now} */
    public static boolean sendsLater(RpcContext request, Object response) {
        int millis = FaultSwitches.number(FaultSwitches.DISTANCE);
        if (millis == 0 || Thread.currentThread().getName().equals(THREAD)) {
            return false;
        }
        var unused = LINE.schedule(() -> request.sendResponse(response), millis, TimeUnit.MILLISECONDS);
        return true;
    }
}
