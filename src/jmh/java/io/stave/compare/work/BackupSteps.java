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
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.rocksdb.RocksDB;

/** One step of {@code ./bench backup}, run in a fresh JVM. Opening and closing the store are not timed. */
public final class BackupSteps {
    /** The steps, in order. All but the first are repeated with each new revision of the overwritten values. */
    public enum Step {
        LOAD,
        FULL,
        INCREMENTAL,
        RESTORE,
        VERIFY
    }

    /** The argument that evicts all files from the page cache before a timed call. */
    public static final String COLD = "cold";

    private static final int VALUE_BYTES = 1000;
    private static final int OVERWRITE_DIVISOR = 100;
    private static final long QUIET_MILLIS = 2000;

    private final Peer peer;
    private final Path source;
    private final Path backups;
    private final Path restored;
    private final int count;
    private final boolean cold;
    private final int revision;
    private final Keys keys = new Keys(false);
    private final Results results = new Results();

    private BackupSteps(String[] args) {
        peer = Peers.named(args[1]);
        source = Path.of(args[2], "store");
        backups = Path.of(args[2], "backups");
        restored = Path.of(args[2], "restored");
        count = Integer.parseInt(args[3]);
        cold = args[4].equals(COLD);
        revision = Integer.parseInt(args[5]);
    }

    /** {@return its arguments, in the order that {@link #main} reads them} */
    public static List<String> arguments(Step step, Peer peer, Path directory, long keys, String cache, int revision) {
        return List.of(
                step.name(), peer.name(), directory.toString(), Long.toString(keys), cache, Integer.toString(revision));
    }

    /** Runs the step. */
    public static void main(String[] args) {
        Signals.own();
        try {
            BackupSteps steps = new BackupSteps(args);
            switch (Step.valueOf(args[0])) {
                case LOAD -> steps.load();
                case FULL -> steps.backUp(false);
                case INCREMENTAL -> steps.backUp(true);
                case RESTORE -> steps.restore();
                case VERIFY -> steps.verify();
            }
            Signals.say(Signals.RESULT + Json.write(steps.results.all(), false));
        } catch (Throwable e) {
            e.printStackTrace();
            // Threads that a store left behind must not keep a failed process alive.
            System.exit(1);
        }
    }

    private Store open(Path directory) throws Exception {
        return peer.open(directory, new Settings(Mode.UNFORCED, count, Keys.BYTES, VALUE_BYTES, false));
    }

    private void load() throws Exception {
        try (Store store = open(Files.createDirectories(source))) {
            write(store);
            store.settle();
        }
    }

    /** The keys that a revision writes: all at first, then a random sample without repeats. */
    private int[] written(int number) {
        return number == 0
                ? IntStream.range(0, count).toArray()
                : new SplittableRandom(number)
                        .ints(0, count)
                        .distinct()
                        .limit(count / OVERWRITE_DIVISOR)
                        .toArray();
    }

    private void write(Store store) throws Exception {
        Values values = new Values(0, VALUE_BYTES);
        byte[] key = new byte[Keys.BYTES];
        byte[] value = new byte[VALUE_BYTES];
        Store.Bulk bulk = store.bulk(WriteMethod.BATCH, false);
        for (int number : written(revision)) {
            keys.fill(key, number);
            values.fill(value, number, revision);
            bulk.put(key, value);
        }
        bulk.finish();
        store.sync();
    }

    private void backUp(boolean incremental) throws Exception {
        Files.createDirectories(backups);
        try (Store store = open(source)) {
            // Work left over from the open must not be charged to the backup. Stave's statistics wait for its keydir.
            store.figures();
            store.settle();
            long size = Disk.bytes(source); // before a write makes RocksDB preallocate its log
            if (incremental) {
                write(store);
            }
            awaitNoWrites();
            results.set("storeMebibytes", size / (double) (1 << 20));
            Map<String, Long> costs = time(() -> store.backUp(backups));
            for (String name : List.of("callRead", "diskRead", "diskWritten")) {
                results.set(name + "Percent", 100.0 * costs.get(name + "Bytes") / size);
            }
        }
    }

    /** The counters cover the whole process, and Stave saves its keydir image in the background after writes. */
    private static void awaitNoWrites() throws Exception {
        long before;
        do {
            before = ProcessStats.writtenBytes();
            Thread.sleep(QUIET_MILLIS);
        } while (ProcessStats.writtenBytes() != before);
    }

    private void restore() throws Exception {
        if (!peer.name().equals(Peers.STAVE)) {
            RocksDB.loadLibrary(); // unpacking it is not part of a restore
        }
        time(() -> peer.restore(backups, restored));
    }

    /** Checks every key and byte of the restored store, and that each value is the latest one. */
    private void verify() throws Exception {
        int[] latest = new int[count];
        for (int number = 1; number <= revision; number++) {
            for (int overwritten : written(number)) {
                latest[overwritten] = number;
            }
        }
        Values values = new Values(0, VALUE_BYTES);
        byte[] key = new byte[Keys.BYTES];
        try (Store store = open(restored)) {
            for (int number = 0; number < count; number++) {
                keys.fill(key, number);
                byte[] value = store.get(key);
                if (!values.whole(value, number) || Values.revision(value) != latest[number]) {
                    throw Check.wrong(number);
                }
            }
            long found = store.keys(new byte[Keys.BYTES], Long.MAX_VALUE, any -> {});
            if (found != count) {
                throw new WrongResultException("expected " + count + " keys, got " + found);
            }
        }
        Directories.delete(restored);
        Directories.delete(backups);
    }

    private interface Call {
        void run() throws Exception;
    }

    /** Records the time of a call, and returns what the process consumed meanwhile. */
    private Map<String, Long> time(Call call) throws Exception {
        if (cold) {
            Vmtouch.evict(source.getParent());
        } else {
            Directories.sync(source);
        }
        Map<String, Long> before = ProcessStats.costs();
        long read = ProcessStats.callReadBytes();
        long start = System.nanoTime();
        call.run();
        results.set("seconds", Results.secondsSince(start));
        Map<String, Long> costs = new HashMap<>(ProcessStats.costs());
        costs.replaceAll((name, after) -> after - before.get(name));
        costs.put("callReadBytes", ProcessStats.callReadBytes() - read);
        results.set("cpuSeconds", costs.get("cpuMicros") / 1e6);
        return costs;
    }
}
