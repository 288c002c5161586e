package io.stave.server.admission;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.management.GarbageCollectionNotificationInfo;
import com.sun.management.GcInfo;
import io.netty.util.concurrent.EventExecutor;
import io.stave.server.jvm.DaemonThreads;
import io.stave.server.jvm.HeapBudget;
import io.vertx.core.Vertx;
import io.vertx.core.internal.VertxInternal;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.lang.management.MemoryUsage;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;
import javax.management.ListenerNotFoundException;
import javax.management.NotificationEmitter;
import javax.management.NotificationListener;
import javax.management.openmbean.CompositeData;
import org.jspecify.annotations.Nullable;

/**
 * A watchdog for heap exhaustion. When the heap is nearly full it closes all connections, to free memory that the
 * {@code MemoryBudget} does not track. Most out-of-memory errors fail only one request, but if allocation keeps failing
 * for several seconds or an event loop has died, the server can neither respond nor stop. The watchdog then halts the
 * process so that a supervisor can restart it.
 */
public final class MemoryGuard implements Runnable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The JVM's own exit code for {@code -XX:+ExitOnOutOfMemoryError}. */
    private static final int EXIT_CODE = 3;

    /** How long allocation may keep failing. */
    private static final int MAX_SECONDS_WITHOUT_MEMORY = 5;

    private static final int PROBE_BYTES = 64 << 10;

    /** The JVM's name for a full collection. */
    private static final String FULL_GC_ACTION = "end of major GC";

    /** Heap usage exceeds this fraction only if connections hold unaccounted memory. */
    private static final double FULL_HEAP_RATIO = 0.8;

    /** Encoded in advance, so that writing it allocates nothing. */
    private static final byte[] EXIT_MESSAGE =
            "stave: out of memory, halting; restart with a larger heap, such as -Xmx1g\n".getBytes(UTF_8);

    private static final FileOutputStream ERRORS = new FileOutputStream(FileDescriptor.err);

    private final List<EventExecutor> eventLoops = new ArrayList<>();
    private final List<NotificationEmitter> emitters = new ArrayList<>();
    private final BooleanSupplier stopping;
    private final IntSupplier closer;

    /** Whether a full collection has left little free memory since the last check. */
    private volatile boolean isFull;

    private final NotificationListener collections = (notification, unused) -> {
        if (notification.getUserData() instanceof CompositeData data) {
            GarbageCollectionNotificationInfo info = GarbageCollectionNotificationInfo.from(data);
            isFull |= info.getGcAction().equals(FULL_GC_ACTION) && isFull(info.getGcInfo());
        }
    };
    private final CountDownLatch closed = new CountDownLatch(1);

    /** A field, so that the allocation is not optimized away. */
    @SuppressWarnings("UnusedVariable") // only the allocation matters
    private volatile byte @Nullable [] probe;

    /**
     * Creates the watchdog.
     *
     * @param stopping whether the event loops are expected to end
     * @param closer closes connections and returns how many
     */
    public MemoryGuard(Vertx vertx, BooleanSupplier stopping, IntSupplier closer) {
        this.stopping = stopping;
        this.closer = closer;
        for (GarbageCollectorMXBean collector : ManagementFactory.getGarbageCollectorMXBeans()) {
            if (collector instanceof NotificationEmitter emitter) {
                emitter.addNotificationListener(collections, null, null);
                emitters.add(emitter);
            }
        }
        ((VertxInternal) vertx).nettyEventLoopGroup().forEach(eventLoops::add);
        ((VertxInternal) vertx).acceptorEventLoopGroup().forEach(eventLoops::add);
    }

    public void start() {
        DaemonThreads.create("stave-memory-guard", this).start();
    }

    @Override
    public void run() {
        int without = 0;
        try {
            while (!closed.await(1, TimeUnit.SECONDS)) {
                without = hasMemory() ? 0 : without + 1;
                if (isFull) {
                    isFull = false;
                    shedConnections();
                }
                if (without > MAX_SECONDS_WITHOUT_MEMORY || hasLostLoop()) {
                    end();
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (OutOfMemoryError e) {
            end();
        }
    }

    private static boolean isFull(GcInfo collection) {
        long used = 0;
        for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans()) {
            MemoryUsage after = collection.getMemoryUsageAfterGc().get(pool.getName());
            used += after == null || pool.getType() != MemoryType.HEAP ? 0 : after.getUsed();
        }
        return used > FULL_HEAP_RATIO * HeapBudget.heap();
    }

    private void shedConnections() {
        try {
            int count = closer.getAsInt();
            LOG.log(
                    Level.WARNING,
                    "the heap was nearly full, so " + (count == 0 ? "no" : count)
                            + " connections were closed; consider a larger heap, such as -Xmx1g");
        } catch (OutOfMemoryError e) {
            isFull = true; // retry on the next check
        }
    }

    private boolean hasMemory() {
        try {
            probe = new byte[PROBE_BYTES];
            probe = null;
            return true;
        } catch (OutOfMemoryError e) {
            return false;
        }
    }

    private boolean hasLostLoop() {
        for (int i = 0; i < eventLoops.size(); i++) {
            if (eventLoops.get(i).isShuttingDown() && !stopping.getAsBoolean()) {
                return true;
            }
        }
        return false;
    }

    private static void end() {
        try {
            ERRORS.write(EXIT_MESSAGE);
        } catch (IOException e) {
            // Standard error is closed.
        } finally {
            Runtime.getRuntime().halt(EXIT_CODE);
        }
    }

    public void close() {
        closed.countDown();
        for (NotificationEmitter emitter : emitters) {
            try {
                emitter.removeNotificationListener(collections);
            } catch (ListenerNotFoundException e) {
                // Already removed.
            }
        }
    }
}
