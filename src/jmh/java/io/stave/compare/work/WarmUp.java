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
    private static final int SOME = 64;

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

    /** Puts keys with the measured write method, for at most the duration of a timed workload. */
    static void puts(Context context, boolean sorted) throws Exception {
        play(context.withKeys(Math.min(MAX_PUTS, context.keyCount())), store -> {
            Values values = context.values();
            Keys keys = new Keys(sorted);
            byte[] key = new byte[Keys.BYTES];
            byte[] value = new byte[values.length()];
            Store.Bulk bulk = store.bulk(context.way(), sorted);
            long start = System.nanoTime();
            long length = (long) (context.seconds() * 1e9);
            for (long number = 0; number < Math.min(MAX_PUTS, context.keyCount()); number++) {
                if (number % SOME == 0 && System.nanoTime() - start > length) {
                    break;
                }
                keys.fill(key, number);
                values.fill(value, number, 0);
                bulk.put(key, value);
            }
            bulk.finish();
        });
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
