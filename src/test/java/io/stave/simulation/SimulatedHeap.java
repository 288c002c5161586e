package io.stave.simulation;

import io.stave.engine.lock.ControlledThread;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Counts the allocations that {@link AllocationLoader} reports, and fails a chosen one. */
public final class SimulatedHeap {

    /** Long enough for each periodic job to run. */
    private static final long FULL_NANOS = TimeUnit.MILLISECONDS.toNanos(1200);

    enum Kind {
        /** This allocation fails, and so do those of all threads for a while. */
        FULL,
        /** Only this allocation fails. */
        ONCE,
        /** The same, with an error that is not an {@code OutOfMemoryError}. */
        OTHER_ERROR
    }

    /** The failure of a site's allocation number {@code occurrence}, counted from 1. */
    record Fault(String site, int occurrence, Kind kind) {
        static final Fault NONE = new Fault("", 0, Kind.ONCE);
    }

    private static volatile @Nullable SimulatedHeap current;

    final Map<String, Integer> counts = new LinkedHashMap<>();
    private final VirtualScheduler scheduler;
    private final Fault fault;
    private long fullUntil;

    /** The first error that it has thrown. */
    @Nullable
    Error injected;

    SimulatedHeap(VirtualScheduler scheduler, Fault fault) {
        this.scheduler = scheduler;
        this.fault = fault;
    }

    void arm() {
        current = this;
    }

    static void disarm() {
        current = null;
    }

    void awaitMemory() {
        scheduler.sleep(Math.max(0, fullUntil - scheduler.nanos()));
    }

    public static void allocate(String site) {
        SimulatedHeap heap = current;
        if (heap != null && Thread.currentThread() instanceof ControlledThread) {
            heap.visit(site);
        }
    }

    private void visit(String site) {
        boolean hit = counts.merge(site, 1, Integer::sum) == fault.occurrence && site.equals(fault.site);
        if (hit && fault.kind == Kind.FULL) {
            fullUntil = scheduler.nanos() + FULL_NANOS;
        }
        if ((hit || scheduler.nanos() < fullUntil) && !isInitializingAClass()) {
            Error error = fault.kind == Kind.OTHER_ERROR ? new InternalError(site) : new OutOfMemoryError(site);
            injected = injected == null ? error : injected;
            throw error;
        }
    }

    private static boolean isInitializingAClass() {
        return StackWalker.getInstance()
                .walk(frames -> frames.anyMatch(frame -> frame.getMethodName().equals("<clinit>")));
    }
}
