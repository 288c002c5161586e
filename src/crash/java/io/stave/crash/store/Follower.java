package io.stave.crash.store;

import io.stave.Entry;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.crash.check.Values;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A read-only child process that opens a store in use by a writer, refreshes it repeatedly, and reads its keys on
 * several threads. While writers start, merge, are killed and recover, it must see only intact values, and no key may
 * go back to an older one.
 *
 * <p>Arguments: the store, the seed, the number of writers, and the number of keys to read per writer. The line
 * {@code stop} on standard input, sent after writing has ended, makes it refresh once more and print {@link #HOLDS}. It
 * exits at end of input.
 */
public final class Follower {

    /** Tags the final contents, as computed by {@link #fingerprint}. */
    static final String HOLDS = "HOLDS";

    /** Tags the summary of the follower's work. */
    static final String FOLLOWED = "FOLLOWED";

    private static final int LOOKING = 2;
    private static final int HOT_KEYS = 24;
    private static final int MAX_PAUSE_MILLIS = 20;
    private static final int ORPHAN = 3;

    private final Path path;
    private final long seed;
    private final int writers;
    private final int keys;
    private final ReadOnlyStave store;
    private final CountDownLatch end = new CountDownLatch(1);
    private final AtomicLong looks = new AtomicLong();
    private final AtomicLong found = new AtomicLong();
    private long refreshes;
    private long moves;
    private long opens = 1;

    private Follower(String[] arguments) {
        path = Path.of(arguments[0]);
        seed = Long.parseLong(arguments[1]);
        writers = Integer.parseInt(arguments[2]);
        keys = Integer.parseInt(arguments[3]);
        store = Stave.openReadOnly(path);
    }

    /** Follows the store named by the arguments. */
    public static void main(String[] arguments) throws Exception {
        try {
            new Follower(arguments).follow();
        } catch (RuntimeException | Error e) {
            violation("follower", e);
            throw e;
        }
    }

    private void follow() throws Exception {
        Run.print(Run.OPENED, store.recoveryReport().describe());
        Thread orders = new Thread(this::readCommands, "orders");
        orders.setDaemon(true);
        orders.start();
        List<Thread> threads = new ArrayList<>();
        threads.add(new Thread(() -> guard(this::refresh), "refresher"));
        threads.add(new Thread(() -> guard(this::openAndClose), "opener"));
        for (int i = 0; i < LOOKING; i++) {
            int number = i;
            threads.add(new Thread(() -> guard(() -> look(number)), "looker-" + i));
        }
        Run.print(Run.READY, threads.size() + " threads");
        threads.forEach(Thread::start);
        end.await();
        for (Thread thread : threads) {
            thread.join();
        }
        store.refresh();
        Run.print(HOLDS, fingerprint(store, writers, keys));
        unmapped();
        store.close();
        Run.print(
                FOLLOWED,
                refreshes + " refreshes, " + moves + " of them with new data, " + opens + " opens, " + looks.get()
                        + " looks, " + found.get() + " found a value");
        Run.print(Run.CLOSED, "");
    }

    private interface Body {
        void run() throws Exception;
    }

    private static void guard(Body body) {
        try {
            body.run();
        } catch (Throwable e) {
            violation(Thread.currentThread().getName(), e);
        }
    }

    private static void violation(String where, Throwable e) {
        Run.print(Run.VIOLATION, where + ' ' + e + " at " + Arrays.toString(e.getStackTrace()));
    }

    /** Right after a refresh, the refreshing thread must see no version above the store's version. */
    private void refresh() throws Exception {
        SplittableRandom random = new SplittableRandom(seed);
        Seen seen = new Seen();
        long version = store.version();
        while (!pause(random)) {
            boolean moved = store.refresh();
            refreshes++;
            moves += moved ? 1 : 0;
            long next = store.version();
            check(next >= version, "version " + next + " after " + version);
            version = next;
            for (int i = 0; i < 10; i++) {
                int key = anyKey(random);
                Entry entry = store.getEntry(Values.key(key));
                seen.check(key, entry);
                check(
                        entry == null || entry.version() <= next,
                        "key " + key + " has " + entry + ", but the store's version is " + next);
            }
        }
    }

    /** A new reader must not show an earlier state than the previous one. */
    private void openAndClose() throws Exception {
        SplittableRandom random = new SplittableRandom(seed + 1);
        Seen seen = new Seen();
        while (!pause(random)) {
            try (ReadOnlyStave another = Stave.openReadOnly(path)) {
                for (int i = 0; i < 100; i++) {
                    int key = anyKey(random);
                    seen.check(key, another.getEntry(Values.key(key)));
                }
            }
            opens++;
        }
    }

    private void look(int number) {
        SplittableRandom random = new SplittableRandom(seed + 2 + number);
        Seen seen = new Seen();
        while (end.getCount() > 0) {
            int key = anyKey(random);
            Entry entry = read(key, random.nextInt(4) == 0);
            seen.check(key, entry);
            looks.incrementAndGet();
            found.addAndGet(entry == null ? 0 : 1);
        }
    }

    private @Nullable Entry read(int key, boolean lent) {
        byte[] name = Values.key(key);
        if (!lent) {
            return store.getEntry(name);
        }
        return store.<@Nullable Entry>read(name, (value, version) -> {
            byte[] copy = new byte[value.remaining()];
            value.get(copy);
            return new Entry(name, copy, version);
        });
    }

    /** What one thread has seen of the keys. */
    private static final class Seen {
        private record Value(long version, int hash) {}

        private final Map<Integer, Value> values = new HashMap<>();

        void check(int key, @Nullable Entry entry) {
            if (entry == null) {
                return; // deleted, or not written yet
            }
            long unused = Values.count(key, entry.value()); // checks that the value is intact and belongs to this key
            Value now = new Value(entry.version(), Arrays.hashCode(entry.value())); // a lent value has no expiry
            Value before = values.put(key, now);
            Follower.check(
                    before == null || now.version > before.version || now.equals(before),
                    "key " + key + " had " + before + " and then " + now);
        }
    }

    private static void check(boolean holds, String otherwise) {
        if (!holds) {
            throw new AssertionError(otherwise);
        }
    }

    private int anyKey(SplittableRandom random) {
        int range = random.nextInt(4) > 0 ? HOT_KEYS : keys;
        return random.nextInt(writers) * Values.KEY_STRIDE + random.nextInt(range);
    }

    /** Pauses briefly and returns whether the run has ended. */
    private boolean pause(SplittableRandom random) throws InterruptedException {
        return end.await(random.nextInt(MAX_PAUSE_MILLIS), TimeUnit.MILLISECONDS);
    }

    /** Returns a hash of all keys with their versions and values. */
    static String fingerprint(StaveReader store, int writers, int keys) {
        long present = 0;
        long hash = 0;
        for (int writer = 0; writer < writers; writer++) {
            for (int i = 0; i < keys; i++) {
                Entry entry = store.getEntry(Values.key(writer * Values.KEY_STRIDE + i));
                present += entry == null ? 0 : 1;
                hash = 31 * hash + (entry == null ? 0 : entry.hashCode());
            }
        }
        return present + " keys, " + Long.toHexString(hash);
    }

    /** Checks that files deleted by merges are unmapped. */
    private static void unmapped() throws Exception {
        Path maps = Path.of("/proc/self/maps");
        for (int i = 0; Files.exists(maps) && i < 6_000; i++) {
            try (Stream<String> lines = Files.lines(maps)) {
                if (lines.noneMatch(line -> line.endsWith(".seg (deleted)"))) {
                    return;
                }
            }
            Thread.sleep(100);
        }
        check(!Files.exists(maps), "unlinked segments are still mapped");
    }

    private void readCommands() {
        try (BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII))) {
            for (String order = in.readLine(); order != null; order = in.readLine()) {
                if (order.equals("stop")) {
                    end.countDown();
                }
            }
        } catch (IOException e) {
            // Equivalent to end of input.
        }
        Runtime.getRuntime().halt(ORPHAN);
    }
}
