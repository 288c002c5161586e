package io.stave.compare.work;

import io.stave.compare.peer.Store;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Reads every key once before timing starts, to warm the page cache and the peer's own cache, which is empty in a new
 * process. It has a time limit, or a slow peer with many keys would never start.
 */
public final class CacheWarmer {
    /** The time limit, as a multiple of a timed workload's duration. */
    private static final double LIMIT = 10;

    private static final int SOME = 64;

    private CacheWarmer() {}

    static void over(Store store, Context context) throws Exception {
        Values values = context.values();
        long half = context.keyCount() / 2;
        ExecutorService thread = Executors.newSingleThreadExecutor();
        Future<?> first = thread.submit(() -> {
            read(store, context, values, 0, half);
            return null;
        });
        thread.shutdown();
        try {
            read(store, context, values, half, context.keyCount());
        } finally {
            first.get();
        }
    }

    /** Reads a store's files into the page cache, for stores with too many keys to read each. */
    public static void files(Path directory) throws IOException {
        ByteBuffer buffer = ByteBuffer.allocateDirect(1 << 20);
        for (Path file : Directories.files(directory)) {
            // Closing a descriptor of the lock file would release the store's lock.
            if (file.getFileName().toString().toLowerCase(Locale.ROOT).startsWith("lock")) {
                continue;
            }
            try (FileChannel channel = FileChannel.open(file)) {
                while (channel.read(buffer) >= 0) {
                    buffer.clear();
                }
            } catch (NoSuchFileException e) {
                // A merge has replaced it.
            }
        }
    }

    private static void read(Store store, Context context, Values values, long from, long to) throws Exception {
        Keys keys = new Keys(false);
        byte[] key = new byte[Keys.BYTES];
        long start = System.nanoTime();
        long length = (long) (LIMIT * context.seconds() * 1e9);
        for (long number = from; number < to; number++) {
            keys.fill(key, number);
            if (!values.belongs(store.get(key), number)) {
                throw Check.wrong(number);
            }
            if (number % SOME == 0 && System.nanoTime() - start > length) {
                return;
            }
        }
    }
}
