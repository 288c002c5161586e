package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Peers;
import io.stave.compare.peer.Settings;
import io.stave.compare.peer.Store;
import io.stave.compare.peer.WriteMethod;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * One step of {@code ./bench restart}, run in a fresh JVM: {@code STEP PEER KEYS DIRECTORY}. Prints each result as
 * {@code name=value}. Times start before the store's classes and native library are loaded.
 *
 * <p>Stave is loaded in random key order. The other stores are loaded in ascending order, which is their best case for
 * the load and for the reads that follow.
 */
public final class RestartSteps {

    /** Printed by the writer that is to be killed, once it has reached a steady state. */
    public static final String KILL_ME = "ready to be killed";

    private static final int VALUE_BYTES = 20;
    private static final long OLDEST = 1;
    private static final long READ_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long LATE_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long QUIET_MILLIS = 3000;

    /**
     * The writer is killed after overwriting 1/N of the keys, by when Stave's keydir image trails as far as it will.
     */
    private static final int OVERWRITE_DIVISOR = 8;

    private final Peer peer;
    private final long count;
    private final Path directory;
    private final boolean ascending;
    private final Keys keys;
    private final SplittableRandom random = new SplittableRandom();
    private final byte[] key = new byte[Keys.BYTES];
    private final byte[] value = new byte[VALUE_BYTES];

    private RestartSteps(Peer peer, long count, Path directory) {
        this.peer = peer;
        this.count = count;
        this.directory = directory;
        this.ascending = !peer.name().equals(Peers.STAVE);
        this.keys = new Keys(ascending);
    }

    public static void main(String[] args) throws Exception {
        RestartSteps steps = new RestartSteps(Peers.named(args[1]), Long.parseLong(args[2]), Path.of(args[3]));
        switch (args[0]) {
            case "load" -> steps.load();
            case "settle" -> steps.settle();
            case "read" -> steps.read();
            case "idle" -> steps.idle();
            case "clean", "cold" -> steps.firstCalls(args[0], false);
            case "killed" -> steps.firstCalls(args[0], true);
            case "overwrite" -> steps.overwrite();
            default -> throw new IllegalArgumentException("unknown step " + args[0]);
        }
    }

    private Store open(Mode mode, boolean crashed) throws Exception {
        return peer.open(directory, new Settings(mode, count, Keys.BYTES, VALUE_BYTES, crashed));
    }

    private void select(long number) {
        keys.fill(key, number);
        ByteBuffer.wrap(value).putLong(Keys.mix(number)).putLong(Keys.mix(~number));
    }

    private void get(Store store, long number) throws Exception {
        select(number);
        if (!Arrays.equals(value, store.get(key))) {
            throw Check.wrong(number);
        }
    }

    private void load() throws Exception {
        Store store = open(Mode.UNFORCED, false);
        long start = System.nanoTime();
        Store.Bulk bulk = store.bulk(WriteMethod.BATCH, ascending);
        for (long i = 0; i < count; i++) {
            select(i);
            bulk.put(key, value);
        }
        bulk.finish();
        seconds("load", start);
        close(store, "closeAfterLoad");
    }

    /** Leaves the store open until it has stopped changing its files. */
    private void settle() throws Exception {
        try (Store store = open(Mode.UNFORCED, false)) {
            awaitFullSpeed(store);
            FileTime before;
            do {
                before = Files.getLastModifiedTime(directory);
                Thread.sleep(QUIET_MILLIS);
            } while (!before.equals(Files.getLastModifiedTime(directory)));
        }
    }

    private void firstCalls(String step, boolean crashed) throws Exception {
        long start = System.nanoTime();
        try (Store store = open(Mode.FORCED, crashed)) {
            get(store, OLDEST);
            long got = System.nanoTime();
            select(count - 1);
            store.put(key, value);
            seconds(step + "Put", start);
            System.out.println(step + "Get=" + (got - start) / 1e9);
            if (!step.equals("clean")) {
                rates(store, step);
            }
        }
    }

    private void read() throws Exception {
        Store store = open(Mode.UNFORCED, false);
        get(store, OLDEST);
        rates(store, "clean");
        close(store, "closeAfterRead");
    }

    private void idle() throws Exception {
        long start = System.nanoTime();
        try (Store store = open(Mode.UNFORCED, false)) {
            awaitFullSpeed(store);
            seconds("fullSpeed", start);
            rate(store, READ_NANOS); // for the JIT compiler
            System.out.println("steadyGets=" + rate(store, READ_NANOS));
        }
    }

    /** Stave's statistics wait until its keydir is loaded. */
    private static void awaitFullSpeed(Store store) throws Exception {
        store.figures();
    }

    private void overwrite() throws Exception {
        Store store = open(Mode.UNFORCED, false);
        awaitFullSpeed(store);
        Store.Bulk bulk = store.bulk(WriteMethod.BATCH, false);
        for (long written = 0; ; written++) {
            select(random.nextLong(count));
            bulk.put(key, value);
            if (written == count / OVERWRITE_DIVISOR) {
                System.out.println(KILL_ME);
            }
        }
    }

    private void rates(Store store, String step) throws Exception {
        System.out.println(step + "EarlyGets=" + rate(store, READ_NANOS));
        rate(store, LATE_NANOS - 2 * READ_NANOS);
        System.out.println(step + "LateGets=" + rate(store, READ_NANOS));
    }

    private double rate(Store store, long nanos) throws Exception {
        long start = System.nanoTime();
        long gets = 0;
        for (; gets % 64 != 0 || System.nanoTime() - start < nanos; gets++) {
            get(store, random.nextLong(count));
        }
        return gets * 1e9 / (System.nanoTime() - start);
    }

    private static void close(Store store, String name) throws Exception {
        long start = System.nanoTime();
        store.close();
        seconds(name, start);
    }

    private static void seconds(String name, long start) {
        double seconds = (System.nanoTime() - start) / 1e9;
        System.out.println(name + "=" + seconds);
    }
}
