package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Peers;
import io.stave.compare.peer.Settings;
import io.stave.compare.peer.Store;
import io.stave.compare.peer.WriteMethod;
import io.stave.compare.result.Json;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.locks.LockSupport;

/** One process of {@code ./bench hot-set}: loads a store, or reads it with each distribution of keys in turn. */
public final class HotSetSteps {

    /** The phases, in order. Each finds the cache as the previous one has left it. */
    public enum Step {
        NINETY(Popularity.NINETY, 4),
        NINETY_WITH_PUTS(Popularity.NINETY, 1),
        ZIPFIAN(Popularity.ZIPFIAN, 3),
        UNIFORM(Popularity.UNIFORM, 0.25);

        private final Popularity popularity;

        /** The length of the warm-up, as a multiple of the measured time. */
        private final double warmUp;

        Step(Popularity popularity, double warmUp) {
            this.popularity = popularity;
            this.warmUp = warmUp;
        }
    }

    private static final int THREADS = 16;
    private static final int SOME = 16;
    private static final long PUT_PERIOD_NANOS = 200_000;

    private final long count;
    private final double seconds;

    /** Selects the hot keys. Those that an earlier process has overwritten are neighbors, and would share pages. */
    private final int shift;

    private final Keys keys = new Keys(false);
    private final Values values;
    private final Results results = new Results();

    private HotSetSteps(Settings settings, double seconds, int shift) {
        this.shift = shift;
        this.count = settings.keys();
        this.seconds = seconds;
        this.values = new Values(0, settings.valueBytes());
    }

    /** {@return its arguments, in the order that {@link #main} reads them} With 0 {@code seconds}, it loads. */
    public static List<String> arguments(Peer peer, Path directory, Settings settings, double seconds, int shift) {
        return List.of(
                peer.name(),
                directory.toString(),
                Long.toString(settings.keys()),
                Integer.toString(settings.valueBytes()),
                Long.toString(settings.memoryBytes()),
                settings.cache().name(),
                Double.toString(seconds),
                Integer.toString(shift));
    }

    /** {@return the settings of a store under a memory limit} */
    public static Settings settings(long keys, int valueBytes, long memoryBytes, Settings.Cache cache) {
        return new Settings(Mode.UNFORCED, keys, Keys.BYTES, valueBytes, false, memoryBytes, cache);
    }

    /** Runs the steps. */
    public static void main(String[] args) {
        Signals.own();
        Settings settings = settings(
                Long.parseLong(args[2]),
                Integer.parseInt(args[3]),
                Long.parseLong(args[4]),
                Settings.Cache.valueOf(args[5]));
        HotSetSteps steps = new HotSetSteps(settings, Double.parseDouble(args[6]), Integer.parseInt(args[7]));
        try {
            try (Store store = Peers.named(args[0]).open(Files.createDirectories(Path.of(args[1])), settings)) {
                steps.run(store);
            }
            Signals.say(Signals.RESULT + Json.write(steps.results.all(), false));
        } catch (Throwable e) {
            e.printStackTrace();
            System.exit(1); // threads that a store left behind must not keep a failed process alive
        }
    }

    private void run(Store store) throws Exception {
        if (seconds == 0) {
            load(store);
            return;
        }
        store.figures(); // Stave's statistics wait for its keydir
        store.settle();
        for (Step step : Step.values()) {
            int writers = step == Step.NINETY_WITH_PUTS ? 1 : 0;
            try (WorkerGroup group = WorkerGroup.start(
                    THREADS + writers, thread -> thread < THREADS ? reader(store, step.popularity) : writer(store))) {
                group.run(step.warmUp * seconds);
                measure(step, group);
            }
        }
    }

    private void load(Store store) throws Exception {
        byte[] key = new byte[Keys.BYTES];
        byte[] value = new byte[values.length()];
        Store.Bulk bulk = store.bulk(WriteMethod.BATCH, false);
        for (long number = 0; number < count; number++) {
            keys.fill(key, number);
            values.fill(value, number, 0);
            bulk.put(key, value);
        }
        bulk.finish();
        store.settle();
    }

    private void measure(Step step, WorkerGroup group) throws Exception {
        Map<String, Long> before = ProcessStats.costs();
        WorkerGroup.Done done = group.run(seconds);
        results.set(step + ".thousands", done.operations() * 1e6 / done.nanos());
        ProcessStats.costs()
                .forEach((name, after) ->
                        results.set(step + "." + name, (after - before.get(name)) / (double) done.operations()));
    }

    private WorkerGroup.Worker reader(Store store, Popularity popularity) {
        SplittableRandom random = new SplittableRandom(System.nanoTime());
        byte[] key = new byte[Keys.BYTES];
        return () -> {
            for (int i = 0; i < SOME; i++) {
                long number = (popularity.next(random, count) + shift) % count;
                keys.fill(key, number);
                if (!values.belongs(store.get(key), number)) {
                    throw Check.wrong(number);
                }
            }
            return SOME;
        };
    }

    /** Overwrites the keys that are read, at a fixed rate. Its puts are not counted. */
    private WorkerGroup.Worker writer(Store store) {
        SplittableRandom random = new SplittableRandom(System.nanoTime());
        byte[] key = new byte[Keys.BYTES];
        byte[] value = new byte[values.length()];
        long[] due = {System.nanoTime()};
        return () -> {
            due[0] += PUT_PERIOD_NANOS;
            LockSupport.parkNanos(due[0] - System.nanoTime());
            long number = (Popularity.NINETY.next(random, count) + shift) % count;
            keys.fill(key, number);
            values.fill(value, number, due[0]);
            store.put(key, value);
            return 0;
        };
    }
}
