package io.stave.crash.store;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.WriteOptions;
import io.stave.crash.check.Values;
import io.stave.crash.support.Namespace;
import io.stave.crash.support.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Fills a small volume, empties the store and fills it again, with a concurrent reader. In one round another program
 * has consumed all remaining space. Before that, one consumes space that the store is counting on. Runs in a
 * {@link Namespace}.
 */
public final class FullDisk {

    private static final int ROUNDS = 3;

    /** In this round, another program fills the rest of the disk before the store is opened, emptied and refilled. */
    private static final int EXTERNALLY_FILLED_ROUND = 2;

    /** The number of rejected writes to wait for after another program suddenly fills the disk. */
    private static final int UNEXPECTED_REJECTIONS = 10;

    /** Only one write in this many is synced, since fsyncs are slow and nothing crashes here. */
    private static final int SYNC_ONE_IN = 16;

    /** The reader's pause between reads. */
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** If no background merge completes for this long, the merger is busy elsewhere or has nothing to merge. */
    private static final long MERGE_STALL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private final Path path;
    private final Path others;
    private final Options options;
    private final boolean manual;
    private final int longestValue;
    private final SplittableRandom random;

    /** The count and length of each key's newest acknowledged value, by key number. */
    private final Map<Integer, Long> acknowledged = new TreeMap<>();

    private final Map<Integer, Integer> lengths = new TreeMap<>();
    private final List<String> told = new ArrayList<>();
    private volatile int nextKey;
    private long count;

    /** Open except during a reopen, when the reader waits for the lock. */
    private Stave store;

    private final ReentrantLock opening = new ReentrantLock();

    private FullDisk(Path volume, Options options, int longestValue, long seed) {
        this.path = volume.resolve("store");
        this.others = volume.resolve("others");
        this.manual = !options.mergePolicy().isAutomatic();
        this.longestValue = longestValue;
        this.random = new SplittableRandom(seed);
        this.options = options;
        this.store = Stave.open(path, options);
    }

    /**
     * Arguments: file system, volume size in bytes, segment length, merge policy, maximum value length, seed, and a
     * directory for the image.
     */
    public static void main(String[] arguments) throws Exception {
        Path scratch = Path.of(arguments[6]);
        long bytes = Long.parseLong(arguments[1]);
        Volume made;
        try {
            made = arguments[0].equals("tmpfs")
                    ? Volume.tmpfs(scratch, bytes)
                    : Volume.formatUnsafe(arguments[0], scratch, bytes);
        } catch (IOException e) {
            System.out.println(e.getMessage());
            System.exit(Namespace.CANNOT_MOUNT);
            return;
        }
        Options options = Options.defaults()
                .segmentLength(Long.parseLong(arguments[2]))
                .durability(Durability.OS)
                .mergePolicy(arguments[3].equals("manual") ? MergePolicy.manual() : MergePolicy.automatic());
        try (Volume volume = made) {
            FullDisk test =
                    new FullDisk(volume.path(), options, Integer.parseInt(arguments[4]), Long.parseLong(arguments[5]));
            try {
                test.run();
            } finally {
                test.store.close(); // or the volume stays mounted
            }
            System.out.println(
                    "Full disk, " + String.join(" ", Arrays.asList(arguments).subList(0, 5)) + ": "
                            + String.join("; ", test.told) + "; nothing lost. Seed " + arguments[5]);
        } catch (Throwable e) {
            e.printStackTrace(System.out);
            System.exit(1);
        }
    }

    private void run() throws Exception {
        try (Reading reading = new Reading()) {
            fillDiskExternally();
            int first = 0;
            for (int round = 1; round <= ROUNDS; round++) {
                int filled = fill();
                first = round == 1 ? filled : first;
                check(filled * 3 > first, "round " + round + ": space for " + filled + " keys, initially for " + first);
                verify();
                Files.deleteIfExists(others);
                if (round == EXTERNALLY_FILLED_ROUND) {
                    Volume.crowd(others);
                }
                reopen();
                int deleted = empty();
                verify();
                reopen();
                told.add(filled + " keys put, " + deleted + " deleted");
            }
            told.add(reading.reads() + " reads");
        }
        reopen();
        check(store.recoveryReport().clean(), "not a clean close");
        verify();
    }

    private void reopen() {
        opening.lock();
        try {
            store.close();
            store = Stave.open(path, options);
        } finally {
            opening.unlock();
        }
        verify();
    }

    /** A thread that reads random keys. Each read must return a value that was written or nothing, and never fail. */
    private final class Reading implements AutoCloseable {
        private final Thread thread = new Thread(this::read, "reader");
        private volatile boolean ended;
        private volatile @Nullable Throwable failure;
        private long reads;

        Reading() {
            thread.start();
        }

        private void read() {
            SplittableRandom any = new SplittableRandom(count);
            try {
                while (!ended) {
                    opening.lock();
                    try {
                        int key = any.nextInt(nextKey + 1);
                        byte[] value = store.get(Values.key(key));
                        long unused = value == null ? 0 : Values.count(key, value);
                        reads++;
                    } finally {
                        opening.unlock();
                    }
                    LockSupport.parkNanos(PAUSE_NANOS); // or it would occupy a whole processor
                }
            } catch (Throwable e) {
                failure = e;
            }
        }

        long reads() throws InterruptedException {
            ended = true;
            thread.join();
            check(failure == null, "a reader failed: " + failure);
            return reads;
        }

        @Override
        public void close() throws InterruptedException {
            ended = true;
            thread.join();
        }
    }

    private WriteOptions durability() {
        return random.nextInt(SYNC_ONE_IN) == 0
                ? WriteOptions.defaults().durability(Durability.SYNC)
                : WriteOptions.defaults();
    }

    /**
     * Puts new keys until the disk stays full, and returns their number. Up to the first refusal, one put in three is
     * an overwrite. Later ones would be admitted if they are shorter, and make room without end.
     */
    private int fill() {
        int filled = 0;
        long refusedSince = 0;
        long merges = 0;
        boolean refused = false;
        List<Integer> keys = new ArrayList<>(acknowledged.keySet());
        while (true) {
            boolean another = refused || keys.isEmpty() || random.nextInt(3) > 0;
            int key = another ? nextKey : keys.get(random.nextInt(keys.size()));
            if (put(key)) {
                if (another) {
                    keys.add(key);
                    filled++;
                }
                refusedSince = 0;
                continue;
            }
            refused = true;
            // Merging may reclaim overwritten values: once if manual, or for as long as background merges make
            // progress.
            long merged = store.stats().merges().count();
            if (refusedSince == 0 || !manual && merged != merges) {
                refusedSince = System.nanoTime();
                merges = merged;
            } else if (manual
                    || System.nanoTime() - refusedSince > MERGE_STALL_NANOS
                            && store.merge().bytesReclaimed() == 0) {
                return filled;
            }
            merge();
        }
    }

    /** Puts a value of random length and returns whether there was space. */
    private boolean put(int key) {
        int length = random.nextInt(Values.HEADER_LENGTH, longestValue);
        nextKey = Math.max(nextKey, key + 1);
        try {
            store.put(Values.key(key), Values.value(key, ++count, length), durability());
        } catch (StoreFullException e) {
            return false;
        }
        acknowledged.put(key, count);
        lengths.put(key, length);
        return true;
    }

    /** Simulates another program filling the disk while the store still assumes free space, and then releasing it. */
    private void fillDiskExternally() throws IOException {
        check(put(nextKey), "a put into a new store was rejected"); // caches the free space
        Volume.crowd(others);
        int refused = 0;
        while (refused < UNEXPECTED_REJECTIONS) {
            refused += put(nextKey) ? 0 : 1;
        }
        verify();
        Files.delete(others);
        check(put(nextKey), "a put was rejected although space is available again");
    }

    private void merge() {
        if (manual) {
            store.merge();
        } else {
            pause();
        }
    }

    private static void pause() {
        try {
            TimeUnit.MILLISECONDS.sleep(1); // polls, as there is no signal to wait for
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    /** Deletes three in four keys in random order, so that no segment becomes entirely garbage. */
    private int empty() {
        List<Integer> keys = new ArrayList<>(acknowledged.keySet());
        Collections.shuffle(keys, new Random(random.nextLong()));
        int deleted = 0;
        for (int key : keys.subList(0, keys.size() * 3 / 4)) {
            delete(key, deleted);
            deleted++;
        }
        return deleted;
    }

    private void delete(int key, int deleted) {
        long refusedSince = 0;
        while (true) {
            try {
                check(store.delete(Values.key(key), durability()) > 0, "key " + key + " is missing");
                acknowledged.remove(key);
                lengths.remove(key);
                return;
            } catch (StoreFullException e) {
                check(deleted > 0, "the first delete failed on a full disk: " + e.getMessage());
                refusedSince = refusedSince == 0 ? System.nanoTime() : refusedSince;
                check(
                        System.nanoTime() - refusedSince < TIMEOUT_NANOS,
                        "after " + deleted + " deletes, no merge frees space: " + e.getMessage() + "\n" + files()
                                + store.stats());
                merge();
            }
        }
    }

    /** Lists the files that use the space. */
    private String files() {
        StringBuilder listing = new StringBuilder();
        try (Stream<Path> files = Files.list(path)) {
            for (Path file : files.sorted().toList()) {
                listing.append(file.getFileName())
                        .append(' ')
                        .append(Files.size(file))
                        .append('\n');
            }
            return listing.append(Files.getFileStore(path).getUsableSpace())
                    .append(" usable\n")
                    .toString();
        } catch (IOException e) {
            return e + "\n";
        }
    }

    private void verify() {
        check(
                store.stats().keys() == acknowledged.size(),
                store.stats().keys() + " keys, and " + acknowledged.size() + " were acknowledged");
        for (int key = 0; key < nextKey; key++) {
            Long newest = acknowledged.get(key);
            byte[] value = store.get(Values.key(key));
            if (newest == null) {
                check(value == null, "key " + key + " was deleted but reappeared");
                continue;
            }
            check(value != null, "key " + key + " is lost");
            check(
                    Arrays.equals(Values.value(key, newest, lengths.get(key)), value),
                    "key " + key + " does not have its newest value");
        }
    }

    private static void check(boolean holds, String otherwise) {
        if (!holds) {
            throw new AssertionError(otherwise);
        }
    }
}
