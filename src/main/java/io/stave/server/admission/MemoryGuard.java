package io.stave.server.admission;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.management.GarbageCollectionNotificationInfo;
import com.sun.management.GcInfo;
import io.netty.util.concurrent.EventExecutor;
import io.stave.server.runtime.DaemonThreads;
import io.stave.server.runtime.HeapBudget;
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
 * Closes all connections when the memory is nearly used up, whatever they hold that nobody has counted. Ends the
 * process when lack of memory has left a server that answers nobody, and cannot even be stopped: whoever watches it
 * starts it again. Most failures of this kind pass, as they are those of one request; this one looks for those that
 * stay: no memory at all for some seconds, or an event loop that has ended.
 */
public final class MemoryGuard implements Runnable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The exit code that Java itself has for this with {@code -XX:+ExitOnOutOfMemoryError}. */
    private static final int EXIT_CODE = 3;

    /** For so many seconds there may be no memory. */
    private static final int PATIENCE = 5;

    private static final int LITTLE = 64 << 10;

    /** What the JVM calls a collection that leaves no garbage. */
    private static final String WHOLE_HEAP = "end of major GC";

    /** This part of the heap is never needed, unless connections hold what is not counted. */
    private static final double FULL = 0.8;

    /** Ready to be written, for that takes no memory. */
    private static final byte[] LAST_WORDS =
            "stave: there is no memory left to go on with; start it with more, as -Xmx1g\n".getBytes(UTF_8);

    private static final FileOutputStream ERRORS = new FileOutputStream(FileDescriptor.err);

    private final List<EventExecutor> eventLoops = new ArrayList<>();
    private final List<NotificationEmitter> emitters = new ArrayList<>();
    private final BooleanSupplier stopping;
    private final IntSupplier closer;

    /** Whether a collection of the whole heap has left little free since this was looked at. */
    private volatile boolean isFull;

    private final NotificationListener collections = (notification, unused) -> {
        if (notification.getUserData() instanceof CompositeData data) {
            GarbageCollectionNotificationInfo info = GarbageCollectionNotificationInfo.from(data);
            isFull |= info.getGcAction().equals(WHOLE_HEAP) && isFull(info.getGcInfo());
        }
    };
    private final CountDownLatch closed = new CountDownLatch(1);

    /** A field, so that the memory is really asked for. */
    private volatile byte @Nullable [] probe;

    /**
     * Creates it.
     *
     * @param stopping whether event loops may end
     * @param closer closes connections, and returns how many there were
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
                    relieve();
                }
                if (without > PATIENCE || hasLostLoop()) {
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
        return used > FULL * HeapBudget.heap();
    }

    private void relieve() {
        try {
            int count = closer.getAsInt();
            LOG.log(
                    Level.WARNING,
                    "the memory was nearly used up, and " + (count == 0 ? "no" : count)
                            + " connections were closed; with a larger heap, as "
                            + "-Xmx1g, there is space for more");
        } catch (OutOfMemoryError e) {
            isFull = true; // and it is tried again
        }
    }

    private boolean hasMemory() {
        try {
            probe = new byte[LITTLE];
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
            ERRORS.write(LAST_WORDS);
        } catch (IOException e) {
            // Nobody reads them.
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
                // There is nothing to end.
            }
        }
    }
}
