package io.stave.compare.work;

import com.sun.management.ThreadMXBean;
import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Store;
import io.stave.compare.peer.View;
import java.lang.management.ManagementFactory;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.stream.Stream;
import org.HdrHistogram.AtomicHistogram;
import org.HdrHistogram.Histogram;

/**
 * Times several kinds of operation in one process, since opening and warming a large store takes longer than measuring
 * it. Each phase reports its rate, and the CPU time and bytes per operation.
 *
 * @param name the workload's name
 * @param beyondMemory whether it runs in a memory cgroup that is smaller than the data
 * @param phases the phases, in order
 */
public record PhasedWorkload(String name, boolean beyondMemory, List<Phase> phases) implements Workload {
    /** The name of the result that holds the cgroup's limit, or 0. */
    public static final String MEMORY_LIMIT = "memoryLimitBytes";

    private static final List<Phase> SCAN_PHASES = List.of(
            Phase.GET,
            Phase.SNAPSHOT_GET,
            Phase.SHORT_SCAN,
            Phase.SNAPSHOT_SCAN,
            Phase.EMPTY_SCAN,
            Phase.LONG_SCAN,
            Phase.PUT_AND_SCAN);

    /** All of them, in execution order. */
    public static final List<PhasedWorkload> ALL = List.of(
            new PhasedWorkload("scans", false, SCAN_PHASES),
            new PhasedWorkload("large-scans", false, SCAN_PHASES),
            new PhasedWorkload("cold-reads", true, List.of(Phase.GET_16, Phase.GET, Phase.GET_ALL, Phase.LONG_SCAN)),
            new PhasedWorkload("cold-durable", true, List.of(Phase.DURABLE)));

    /** Durable overwrites run this many times longer than reads, to span several merges. */
    private static final int DURABLE_FACTOR = 5;

    /** The time limit for filling the page cache, in the same unit. */
    private static final int FILL_FACTOR = 10;

    private static final int READS_PER_CALL = 16;
    private static final long SAMPLE_MILLIS = 100;
    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    /** Creates a worker. Each gets new random numbers, or it would find the keys of its warm-up cached. */
    private interface Workers extends Function<SplittableRandom, WorkerGroup.Worker> {}

    @Override
    public String title() {
        return name;
    }

    @Override
    public Needs needs() {
        return mode() == Mode.FORCED ? Needs.OVERWRITTEN : Needs.LOADED;
    }

    @Override
    public Mode mode() {
        return phases.contains(Phase.DURABLE) ? Mode.FORCED : Mode.UNFORCED;
    }

    @Override
    public boolean hasLimit() {
        return beyondMemory && mode() == Mode.UNFORCED;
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
        Timer timer = new Timer(context);
        if (context.peer() instanceof LimitPeer) {
            try (BareReads reads = new BareReads(context)) {
                timer.fillPageCache(reads::worker);
                timer.reads(Phase.GET_16, reads::worker);
                timer.reads(Phase.GET, reads::worker);
            }
            return timer.results;
        }
        try (Store store = context.open(mode(), false)) {
            if (mode() == Mode.FORCED) {
                timer.overwrites(store);
            } else {
                read(context, store, timer);
            }
            Check.sample(store, FillWorkload.KEYS, timer.values, context.keyCount(), context.seed());
            ProcessStats.memory(timer.results);
            return timer.results.setAll(store.figures());
        }
    }

    private void read(Context context, Store store, Timer timer) throws Exception {
        store.settle();
        if (beyondMemory) {
            timer.fillPageCache(timer.workers(store, store, Phase.GET_16));
        } else {
            CacheWarmer.files(context.directory());
        }
        for (Phase phase : phases) {
            try (View snapshot = phase == Phase.SNAPSHOT_GET ? store.snapshot() : null) {
                timer.reads(phase, timer.workers(store, snapshot == null ? store : snapshot, phase));
            }
        }
    }

    /** Warms up and measures the phases of one process. */
    private static final class Timer {
        private final Context context;
        private final Values values;
        private final SplittableRandom random;
        private final Results results = new Results();

        Timer(Context context) {
            this.context = context;
            values = FillWorkload.values(context);
            random = new SplittableRandom(context.seed()).split();
            results.set(MEMORY_LIMIT, context.memoryBytes());
        }

        Workers workers(Store store, View view, Phase phase) {
            return own -> {
                PhaseWorker worker = new PhaseWorker(store, values, context.keyCount(), own);
                return () -> worker.run(phase, view);
            };
        }

        /** Reads until the cgroup is full, so that hits and evictions are those of a steady state. */
        void fillPageCache(Workers workers) throws Exception {
            long target = ProcessStats.readBytes() + context.memoryBytes();
            for (int second = 0;
                    second < FILL_FACTOR * context.seconds() && ProcessStats.readBytes() < target;
                    second++) {
                run(Phase.GET_16, 1, workers);
            }
        }

        void reads(Phase phase, Workers workers) throws Exception {
            LongAdder allocated = new LongAdder();
            Workers counted = own -> {
                WorkerGroup.Worker worker = workers.apply(own);
                return () -> {
                    long before = THREADS.getCurrentThreadAllocatedBytes();
                    long operations = 0;
                    while (operations < READS_PER_CALL) {
                        operations += worker.some();
                    }
                    allocated.add(THREADS.getCurrentThreadAllocatedBytes() - before);
                    return operations;
                };
            };
            run(phase, context.seconds(), counted);
            allocated.reset();
            long operations = measure(phase, context.seconds(), counted);
            results.set(phase.figure("allocatedBytes"), allocated.doubleValue() / operations);
        }

        void overwrites(Store store) throws Exception {
            Phase phase = Phase.DURABLE;
            Histogram latencies = new AtomicHistogram(TimeUnit.HOURS.toNanos(1), 2);
            Workers timed = own -> {
                WorkerGroup.Worker worker = workers(store, store, phase).apply(own);
                return () -> {
                    long start = System.nanoTime();
                    long operations = worker.some();
                    latencies.recordValue(System.nanoTime() - start);
                    return operations;
                };
            };
            if (store.merging() != null) {
                // A store that has just been opened has nothing to merge yet.
                FillWorkload.put(store, values, random.longs(context.keyCount() / 20, 0, context.keyCount()), false);
            }
            run(phase, context.seconds(), timed);
            latencies.reset();

            FutureTask<Long> writes = new FutureTask<>(() -> measure(phase, DURABLE_FACTOR * context.seconds(), timed));
            new Thread(writes, "overwrites").start();
            IntSummaryStatistics merging = new IntSummaryStatistics();
            while (!writes.isDone()) {
                merging.accept(Boolean.TRUE.equals(store.merging()) ? 1 : 0);
                Thread.sleep(SAMPLE_MILLIS);
            }
            writes.get();
            results.latency(phase.figure("put"), latencies).set(phase.figure("mergingShare"), merging.getAverage());
        }

        /** Records the rate and costs of a phase, and returns the number of operations. */
        private long measure(Phase phase, double seconds, Workers workers) throws Exception {
            Map<String, Long> before = ProcessStats.costs();
            WorkerGroup.Done done = run(phase, seconds, workers);
            ProcessStats.costs()
                    .forEach((name, after) ->
                            results.set(phase.figure(name), (double) (after - before.get(name)) / done.operations()));
            results.set(phase.figure(Results.RATE), done.operations() * 1e9 / done.nanos());
            return done.operations();
        }

        private WorkerGroup.Done run(Phase phase, double seconds, Workers workers) throws Exception {
            List<SplittableRandom> randoms =
                    Stream.generate(random::split).limit(phase.threads()).toList();
            return WorkerGroup.run(phase.threads(), 0, seconds, thread -> workers.apply(randoms.get(thread)));
        }
    }
}
