package io.stave.compare.work;

import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Store;
import io.stave.compare.peer.View;
import java.util.EnumMap;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.HdrHistogram.AtomicHistogram;
import org.HdrHistogram.Histogram;

/**
 * Times several kinds of operation in one process, since opening and warming a large store takes longer than measuring
 * it. Each phase reports its rate, and the CPU time and bytes per operation.
 *
 * @param name the workload's name
 * @param beyondMemory whether it runs in a memory cgroup that is smaller than the data
 * @param phases the phases, which take turns
 */
public record PhasedWorkload(String name, boolean beyondMemory, List<Phase> phases) implements Workload {
    /** The name of the result that holds the cgroup's limit, or 0. */
    public static final String MEMORY_LIMIT = "memoryLimitBytes";

    /** All of them, in execution order. */
    public static final List<PhasedWorkload> ALL = List.of(
            new PhasedWorkload("scans", false, List.of(Phase.SHORT_SCAN, Phase.SNAPSHOT_SCAN, Phase.LONG_SCAN)),
            new PhasedWorkload(
                    "large-scans",
                    false,
                    List.of(Phase.GET, Phase.SNAPSHOT_GET, Phase.SHORT_SCAN, Phase.SNAPSHOT_SCAN, Phase.LONG_SCAN)),
            new PhasedWorkload("cold-reads", true, List.of(Phase.GET_16, Phase.GET_ALL, Phase.LONG_SCAN)),
            new PhasedWorkload("cold-durable", true, List.of(Phase.DURABLE)),
            new PhasedWorkload("cold-steady", true, List.of(Phase.STEADY)));

    /** Durable overwrites run this many times longer than reads, to span several merges. */
    private static final int DURABLE_FACTOR = 3;

    /** The time limit for filling the page cache, in the same unit. */
    private static final int FILL_FACTOR = 3;

    private static final int READS_PER_CALL = 16;
    private static final long SAMPLE_MILLIS = 100;

    @Override
    public String title() {
        return name;
    }

    @Override
    public Needs needs() {
        return mode() == Mode.FORCED || phases.contains(Phase.STEADY) ? Needs.OVERWRITTEN : Needs.LOADED;
    }

    @Override
    public Mode mode() {
        return phases.contains(Phase.DURABLE) ? Mode.FORCED : Mode.UNFORCED;
    }

    @Override
    public boolean hasLimit() {
        return beyondMemory && needs() == Needs.LOADED;
    }

    @Override
    public String refuses(Peer peer) {
        boolean supported = peer instanceof LimitPeer
                ? hasLimit()
                : peer.isOrdered() && peer.only().isEmpty() && peer.promise(mode()) != null;
        return supported ? null : "not supported";
    }

    @Override
    public Results run(Context context) throws Exception {
        Results results = new Results().set(MEMORY_LIMIT, context.memoryBytes());
        SplittableRandom random = new SplittableRandom(context.seed()).split();
        if (context.peer() instanceof LimitPeer) {
            try (BareReads reads = new BareReads(context);
                    WorkerGroup group =
                            WorkerGroup.start(Phase.GET_16.threads(), thread -> reads.worker(random.split()))) {
                timeReads(context, List.of(Phase.GET_16), (phase, seconds) -> group.run(seconds), results);
            }
            return results;
        }
        Values values = FillWorkload.values(context);
        try (Store store = context.open(mode(), false)) {
            if (mode() == Mode.FORCED) {
                overwrite(context, store, values, random, results);
            } else if (phases.contains(Phase.STEADY)) {
                new SteadyLoad(store, context, values).measure(context.seconds(), results);
            } else {
                read(context, store, values, random, results);
            }
            Check.sample(store, FillWorkload.KEYS, values, context.keyCount(), context.seed());
            ProcessStats.memory(results);
            return results.setAll(store.figures());
        }
    }

    private void read(Context context, Store store, Values values, SplittableRandom random, Results results)
            throws Exception {
        store.settle();
        if (!beyondMemory) {
            CacheWarmer.files(context.directory());
        }
        AtomicReference<View> view = new AtomicReference<>();
        Map<Phase, WorkerGroup> groups = new EnumMap<>(Phase.class);
        for (Phase phase : phases) {
            groups.put(phase, WorkerGroup.start(phase.threads(), thread -> {
                PhaseWorker worker = new PhaseWorker(store, values, context.keyCount(), random.split());
                return () -> {
                    long operations = 0;
                    while (operations < READS_PER_CALL) {
                        operations += worker.run(phase, view.get());
                    }
                    return operations;
                };
            }));
        }
        PhaseTimer.Runner runner = (phase, seconds) -> {
            try (View snapshot = phase == Phase.SNAPSHOT_GET ? store.snapshot() : null) {
                view.set(snapshot == null ? store : snapshot);
                return groups.get(phase).run(seconds);
            }
        };
        timeReads(context, phases, runner, results);
        groups.values().forEach(WorkerGroup::close);
    }

    private void timeReads(Context context, List<Phase> timed, PhaseTimer.Runner runner, Results results)
            throws Exception {
        long full = ProcessStats.readBytes() + context.memoryBytes();
        PhaseTimer timer = new PhaseTimer(timed, runner, results);
        timer.warmUp(context.seconds());
        // Hits and evictions are those of a steady state only once the cgroup is full.
        for (int second = 0;
                beyondMemory && second < FILL_FACTOR * context.seconds() && ProcessStats.readBytes() < full;
                second++) {
            runner.run(Phase.GET_16, 1);
        }
        timer.measure(context.seconds());
    }

    private void overwrite(Context context, Store store, Values values, SplittableRandom random, Results results)
            throws Exception {
        Phase phase = Phase.DURABLE;
        if (store.merging() != null) {
            // A store that has just been opened has nothing to merge yet.
            FillWorkload.put(store, values, random.longs(context.keyCount() / 20, 0, context.keyCount()), false);
        }
        Histogram latencies = new AtomicHistogram(TimeUnit.HOURS.toNanos(1), 2);
        try (WorkerGroup group = WorkerGroup.start(phase.threads(), thread -> {
            PhaseWorker worker = new PhaseWorker(store, values, context.keyCount(), random.split());
            return () -> {
                long start = System.nanoTime();
                long operations = worker.run(phase, store);
                latencies.recordValue(System.nanoTime() - start);
                return operations;
            };
        })) {
            PhaseTimer timer = new PhaseTimer(phases, (unused, seconds) -> group.run(seconds), results);
            timer.warmUp(context.seconds());
            latencies.reset();
            FutureTask<Void> writes = new FutureTask<>(() -> {
                timer.measure(DURABLE_FACTOR * context.seconds());
                return null;
            });
            new Thread(writes, "overwrites").start();
            IntSummaryStatistics merging = new IntSummaryStatistics();
            while (!writes.isDone()) {
                merging.accept(Boolean.TRUE.equals(store.merging()) ? 1 : 0);
                Thread.sleep(SAMPLE_MILLIS);
            }
            writes.get();
            results.latency(phase.figure("put"), latencies).set(phase.figure("mergingShare"), merging.getAverage());
        }
    }
}
