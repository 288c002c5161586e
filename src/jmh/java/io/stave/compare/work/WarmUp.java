package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Store;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Warms up a process by running the measured operation on a throwaway store of the same peer, so that one-time class
 * loading, unpacking and JIT compilation are not measured.
 */
final class WarmUp {
    private static final int COLD_PUTS = 100_000;

    private WarmUp() {}

    /** Opens an empty store, and puts and gets one key. */
    static void open(Context context) throws Exception {
        play(context.withKeys(1_000), store -> {
            byte[] key = new byte[Keys.BYTES];
            store.put(key, new byte[context.valueBytes()]);
            if (store.get(key) == null) {
                throw Check.wrong(0);
            }
            return null;
        });
    }

    /**
     * Loads a small store, which gives the rate in a cold JVM, and then stores of the measured size until compilation
     * has settled. A small store never reaches some of the code that a large one runs.
     */
    static Results puts(Context context, boolean sorted) throws Exception {
        Results results = new Results();
        if (context.seconds() == 0) {
            return results; // the load only prepares a store for other workloads
        }
        long coldPuts = Math.min(COLD_PUTS, context.keyCount());
        Jit.Times cold = load(context.withKeys(coldPuts), sorted);
        return results.set(Results.COLD_RATE, coldPuts * 1e9 / cold.nanos())
                .set(Results.WARM_UP_SECONDS, Jit.warmUp(context.seconds(), unused -> load(context, sorted)));
    }

    /** Loads a throwaway store, and returns the time that the puts took. */
    static Jit.Times load(Context context, boolean sorted) throws Exception {
        Values values = context.values();
        return play(context, store -> {
            Jit.Times start = Jit.Times.now();
            LoadWorkload.put(
                    store.bulk(context.way(), sorted), new Keys(sorted), values, context.keyCount(), Ballast.NONE);
            return Jit.Times.now().since(start);
        });
    }

    /** Like {@link #puts}, for the machine's limit: memory that a warm-up frees makes later page faults cheaper. */
    static void writes(Context context) throws Exception {
        Path beside = context.directory().toAbsolutePath().getParent();
        Path directory = Files.createTempDirectory(beside, "rehearsal-");
        Results unused = WriteLimits.sequential(context.in(directory), Ballast.NONE);
        Directories.delete(directory);
        Directories.sync(beside);
    }

    private interface Part<T> {
        T play(Store store) throws Exception;
    }

    private static <T> T play(Context context, Part<T> part) throws Exception {
        Path beside = context.directory().toAbsolutePath().getParent();
        Path directory = Files.createTempDirectory(beside, "rehearsal-");
        T result;
        try (Store store = context.in(directory).open(Mode.UNFORCED, false)) {
            result = part.play(store);
        }
        Directories.delete(directory);
        Directories.sync(beside);
        return result;
    }
}
