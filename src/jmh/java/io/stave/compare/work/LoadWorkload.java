package io.stave.compare.work;

import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Store;
import io.stave.compare.peer.WriteMethod;
import java.util.List;

/**
 * A workload in which one thread puts every key once into an empty store. Timing ends when all puts are acknowledged;
 * remaining background work and the close are reported separately.
 */
final class LoadWorkload implements Workload {
    enum Kind {
        RANDOM(Workloads.LOAD, "Load"),
        SORTED("load-sorted", "Load in key order"),
        /** Includes JIT compilation, and excludes the cost of getting memory from a hypervisor; see {@link Ballast}. */
        RECYCLED(Workloads.LOAD_RECYCLED, "Load in a cold JVM");

        private final String workload;
        private final String title;

        Kind(String workload, String title) {
            this.workload = workload;
            this.title = title;
        }
    }

    /** One load can be short, so throwaway stores are timed first, for this many times a timed workload's duration. */
    private static final double TIME_FACTOR = 1.5;

    private final Kind kind;
    private final boolean sorted;

    LoadWorkload(Kind kind) {
        this.kind = kind;
        this.sorted = kind == Kind.SORTED;
    }

    @Override
    public String name() {
        return kind.workload;
    }

    @Override
    public String title() {
        return kind.title;
    }

    @Override
    public Needs needs() {
        return Needs.EMPTY;
    }

    @Override
    public boolean hasLimit() {
        return !sorted;
    }

    @Override
    public List<WriteMethod> ways(Peer peer) {
        return peer.ways();
    }

    @Override
    public Results run(Context context) throws Exception {
        if (kind == Kind.RECYCLED) {
            try (Ballast ballast = Ballast.forLoad(context)) {
                return load(context, ballast);
            }
        }
        if (context.peer() instanceof LimitPeer) {
            WarmUp.writes(context);
            return load(context, Ballast.NONE);
        }
        Results warmUp = WarmUp.puts(context, sorted);
        return load(context, Ballast.NONE).setAll(warmUp.all());
    }

    private Results load(Context context, Ballast ballast) throws Exception {
        if (context.peer() instanceof LimitPeer) {
            return WriteLimits.sequential(context, ballast);
        }
        Results figures = new Results();
        Values values = context.values();
        Keys keys = new Keys(sorted);
        long loads = 1;
        Jit.Times timed = new Jit.Times(0, 0);
        while (kind != Kind.RECYCLED && timed.nanos() < TIME_FACTOR * context.seconds() * 1e9) {
            timed = timed.plus(WarmUp.load(context, sorted));
            loads++;
        }
        long written = ProcessStats.writtenBytes();
        Store store = context.open(Mode.UNFORCED, false);
        try {
            Jit.Times start = Jit.Times.now();
            put(store.bulk(context.way(), sorted), keys, values, context.keyCount(), ballast);
            long acknowledged = System.nanoTime();
            timed = timed.plus(Jit.Times.now().since(start));
            if (kind != Kind.RECYCLED) {
                figures.set(Results.COMPILING_SHARE, timed.compilingShare());
            }
            store.settle();
            figures.rate(loads * context.keyCount(), timed.nanos())
                    .set("settleSeconds", (System.nanoTime() - acknowledged) / 1e9);
            Check.sample(store, keys, values, context.keyCount(), context.seed());
            ProcessStats.memory(figures);
            figures.setAll(store.figures());
        } finally {
            long closing = System.nanoTime();
            store.close();
            figures.set("closeSeconds", (System.nanoTime() - closing) / 1e9);
        }
        return figures.set("writeAmplification", (ProcessStats.writtenBytes() - written) / context.liveBytes())
                .set("diskBytes", Disk.bytes(context.directory()))
                .set("liveBytes", context.liveBytes());
    }

    static void put(Store.Bulk bulk, Keys keys, Values values, long count, Ballast ballast) throws Exception {
        byte[] key = new byte[Keys.BYTES];
        byte[] value = new byte[values.length()];
        for (long number = 0; number < count; number++) {
            keys.fill(key, number);
            values.fill(value, number, 0);
            bulk.put(key, value);
            ballast.loaded(number);
        }
        bulk.finish();
    }
}
