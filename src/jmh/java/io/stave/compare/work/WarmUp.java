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
    /** The same for all peers: the more memory a warm-up frees, the cheaper are the page faults that follow. */
    private static final int MAX_PUTS = 100_000;

    private WarmUp() {}

    /** Opens an empty store, and puts and gets one key. */
    static void open(Context context) throws Exception {
        play(context.withKeys(1_000), store -> {
            byte[] key = new byte[Keys.BYTES];
            store.put(key, new byte[context.valueBytes()]);
            if (store.get(key) == null) {
                throw Check.wrong(0);
            }
        });
    }

    /**
     * Loads small stores with the measured write method until compilation has settled. The first of them gives the rate
     * in a cold JVM.
     */
    static Results puts(Context context, boolean sorted) throws Exception {
        Context small = context.withKeys(Math.min(MAX_PUTS, context.keyCount()));
        Values values = context.values();
        Results results = new Results();
        Jit.Step load = unused -> play(small, store -> {
            long start = System.nanoTime();
            LoadWorkload.put(
                    store.bulk(context.way(), sorted), new Keys(sorted), values, small.keyCount(), Ballast.NONE);
            results.all().putIfAbsent(Results.COLD_RATE, small.keyCount() * 1e9 / (System.nanoTime() - start));
        });
        return results.set(Results.WARM_UP_SECONDS, Jit.warmUp(context.seconds(), load));
    }

    /** Like {@link #puts}, for the machine's limit. */
    static void writes(Context context) throws Exception {
        Path beside = context.directory().toAbsolutePath().getParent();
        Path directory = Files.createTempDirectory(beside, "rehearsal-");
        Results unused = WriteLimits.sequential(
                context.in(directory).withKeys(Math.min(MAX_PUTS, context.keyCount())), Ballast.NONE);
        Directories.delete(directory);
        Directories.sync(beside);
    }

    private interface Part {
        void play(Store store) throws Exception;
    }

    private static void play(Context context, Part part) throws Exception {
        Path beside = context.directory().toAbsolutePath().getParent();
        Path directory = Files.createTempDirectory(beside, "rehearsal-");
        try (Store store = context.in(directory).open(Mode.UNFORCED, false)) {
            part.play(store);
        }
        Directories.delete(directory);
        Directories.sync(beside);
    }
}
