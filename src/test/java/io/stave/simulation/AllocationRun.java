package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.CheckpointOptions;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.Scheduler;
import io.stave.engine.common.WarmUpSettings;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The life of one store, in which one allocation fails. The scheduler reports any thread that never ends. */
final class AllocationRun {

    enum Phase {
        /** All kinds of writes at once. */
        WRITES,
        /** Merges, checkpoints and an idle store. */
        MAINTENANCE,
        CLOSE
    }

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).blobThreshold(AtomicWrite.BLOB_BYTES - 1);
    private static final long FSYNC_NANOS = TimeUnit.MICROSECONDS.toNanos(200);
    private static final long IDLE_NANOS = TimeUnit.MILLISECONDS.toNanos(1100);

    private final VirtualScheduler scheduler = new VirtualScheduler(0, 0, 2, 0);
    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final Set<AtomicWrite> acknowledged = EnumSet.noneOf(AtomicWrite.class);
    private final Phase phase;

    final SimulatedHeap heap;

    AllocationRun(Phase phase, SimulatedHeap.Fault fault) {
        this.phase = phase;
        this.heap = new SimulatedHeap(scheduler, fault);
    }

    /** Returns what went wrong, or null. */
    @Nullable
    Throwable run() {
        try {
            return scheduler.run(this::live);
        } finally {
            SimulatedHeap.disarm();
        }
    }

    private void live() {
        Stave store = open(disk);
        Batch load = new Batch();
        Stream.of(AtomicWrite.values()).forEach(write -> write.prepare(load));
        store.apply(load);
        during(Phase.WRITES, () -> writeAll(store));
        if (phase == Phase.MAINTENANCE) {
            during(phase, () -> maintain(store));
        }
        boolean works = works(store);
        List<AtomicWrite> visible = inEffect(store);
        if (phase == Phase.CLOSE) {
            during(phase, () -> attempt(store::close));
        }
        try {
            store.close();
        } catch (StoreFailedException e) {
            assertTrue(heap.injected != null, e::toString);
        }
        assertEquals(
                List.of(),
                disk.leaks().stream().filter(leak -> leak.contains("LOCK")).toList());
        try (Stave reopened = open(disk.afterCrash(CrashState.everything()))) {
            List<AtomicWrite> recovered = inEffect(reopened);
            assertTrue(
                    works ? recovered.equals(visible) : recovered.containsAll(visible),
                    visible + " became " + recovered);
        }
    }

    private Stave open(SimulatedDirectory files) {
        GateDirectory slow = new GateDirectory(files);
        slow.rule((operation, name, position, length) -> {
            if (operation == FileOp.FORCE) {
                scheduler.sleep(FSYNC_NANOS); // so that groups gather, and leadership is handed over
            }
        });
        EngineSettings settings = new EngineSettings(
                new Scheduler(Thread::new),
                EngineSettings.DEFAULT.imageKeys(),
                NanoClock.SYSTEM,
                IndexSettings.DEFAULT);
        return Engine.open(
                slow, OPTIONS, settings.withLargeBytes(AtomicWrite.LARGE_BYTES).withWarmUp(WarmUpSettings.OFF));
    }

    private void during(Phase now, Runnable work) {
        if (now == phase) {
            heap.arm();
        }
        work.run();
        heap.awaitMemory();
        SimulatedHeap.disarm();
    }

    private void writeAll(Stave store) {
        Stream.of(AtomicWrite.values())
                .map(write -> scheduler.start(() -> attempt(() -> {
                    if (succeeds(write.apply(store, () -> scheduler.sleep(2 * FSYNC_NANOS)))) {
                        acknowledged.add(write);
                    }
                })))
                .toList()
                .forEach(thread -> {
                    if (!succeeds(thread)) {
                        thread.join(); // throws its failure
                    }
                });
    }

    private void maintain(Stave store) {
        attempt(() -> succeeds(
                StoreInternals.checkpointAsync(store, new SimulatedDirectory(), CheckpointOptions.defaults())));
        attempt(store::merge);
        attempt(() -> store.put(new byte[] {1}, new byte[1]));
        scheduler.sleep(IDLE_NANOS);
    }

    /** Whether everything works again. The only alternative is a store that has stopped. */
    private boolean works(Stave store) {
        try {
            store.put(new byte[] {1}, new byte[1]);
            assertEquals(0, store.stats().operations().asyncBytesInFlight());
            if (phase != Phase.CLOSE) {
                store.merge();
                StoreInternals.checkpoint(store, new SimulatedDirectory());
            }
            return true;
        } catch (StoreFailedException e) {
            assertTrue(heap.injected != null, e::toString);
            return false;
        }
    }

    private List<AtomicWrite> inEffect(Stave store) {
        List<AtomicWrite> found = Stream.of(AtomicWrite.values())
                .filter(write -> write.isInEffect(store))
                .toList();
        assertTrue(found.containsAll(acknowledged), acknowledged + " were acknowledged, but found " + found);
        return found;
    }

    private void attempt(Runnable call) {
        try {
            call.run();
        } catch (VirtualMachineError | StaveException e) {
            if (heap.injected == null) {
                throw e;
            }
        }
    }

    private boolean succeeds(@Nullable CompletableFuture<?> future) {
        if (future != null) {
            scheduler.await(future::isDone);
        }
        return future == null || !future.isCompletedExceptionally();
    }
}
