package io.stave.compare.work;

import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Store;
import java.util.SplittableRandom;
import java.util.function.LongSupplier;
import site.ycsb.generator.ScrambledZipfianGenerator;

/**
 * A workload of single-key gets from several threads. Keys are uniform, follow YCSB's scrambled Zipfian distribution
 * (drawn before timing starts), or are absent. Each get checks the value's length and that it belongs to the key.
 */
final class GetWorkload implements Workload {
    /** How keys are chosen. */
    enum Choice {
        UNIFORM("get", "Get"),
        ZIPFIAN("get-zipf", "Get, Zipfian"),
        ABSENT("miss", "Get of absent keys");

        private final String name;
        private final String title;

        Choice(String name, String title) {
            this.name = name;
            this.title = title;
        }
    }

    private static final int DRAWN = 1 << 21;
    private static final int SOME = 64;

    private final Choice choice;
    private final int threads;

    GetWorkload(Choice choice, int threads) {
        this.choice = choice;
        this.threads = threads;
    }

    @Override
    public String name() {
        return choice.name + "-" + threads;
    }

    @Override
    public String title() {
        return choice.title + ", " + Workloads.threads(threads);
    }

    @Override
    public Needs needs() {
        return Needs.LOADED;
    }

    @Override
    public boolean hasLimit() {
        return choice == Choice.UNIFORM;
    }

    @Override
    public Results run(Context context) throws Exception {
        if (context.peer() instanceof LimitPeer) {
            return ReadLimits.reads(context, threads);
        }
        Values values = context.values();
        Keys keys = new Keys(false);
        Results figures = new Results();
        Store store = context.open(Mode.UNFORCED, false);
        try {
            CacheWarmer.over(store, context);
            figures.setAll(WorkerGroup.measure(
                            threads, context.seconds(), thread -> worker(store, keys, values, context, thread))
                    .all());
            Check.sample(store, keys, values, context.keyCount(), context.seed());
            ProcessStats.memory(figures);
            figures.setAll(store.figures());
        } finally {
            store.close();
        }
        return figures;
    }

    private WorkerGroup.Worker worker(Store store, Keys keys, Values values, Context context, int thread) {
        LongSupplier numbers = numbers(context, thread);
        byte[] key = new byte[Keys.BYTES];
        return () -> {
            for (int i = 0; i < SOME; i++) {
                long number = numbers.getAsLong();
                if (choice == Choice.ABSENT) {
                    keys.fill(key, Keys.ABSENT + number);
                    if (store.get(key) != null) {
                        throw new WrongResultException("a value for an absent key");
                    }
                } else {
                    keys.fill(key, number);
                    if (!values.belongs(store.get(key), number)) {
                        throw Check.wrong(number);
                    }
                }
            }
            return SOME;
        };
    }

    /** Uniform numbers are cheap enough to draw on the fly; drawing a Zipfian one costs more than a get. */
    private LongSupplier numbers(Context context, int thread) {
        long count = context.keyCount();
        if (choice != Choice.ZIPFIAN) {
            SplittableRandom random = new SplittableRandom(context.seed() + thread);
            return () -> random.nextLong(count);
        }
        ScrambledZipfianGenerator zipfian = new ScrambledZipfianGenerator(count);
        int[] drawn = new int[DRAWN];
        for (int i = 0; i < DRAWN; i++) {
            drawn[i] = Math.toIntExact(zipfian.nextValue());
        }
        int[] next = {0};
        return () -> {
            int at = next[0];
            next[0] = at + 1 & DRAWN - 1;
            return drawn[at];
        };
    }
}
