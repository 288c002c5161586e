package io.stave.crash.store;

import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/**
 * A child JVM that runs puts, deletes, conditional writes, batches, reads, snapshots and merges concurrently until it
 * is stopped or killed. It may be killed at any time, because each write is journaled before it is issued.
 *
 * <p>The line {@code stop} on standard input ends the workload and closes the store. End of input means that the parent
 * has died, and halts the child.
 */
public final class Workload {

    /** Exit code if the store could not be opened. */
    public static final int NOT_OPENED = 4;

    private static final int ORPHANED = 3;

    private Workload() {}

    /** Takes the arguments of {@link Settings#toArguments()}. */
    public static void main(String[] arguments) throws Exception {
        Settings settings = Settings.parse(arguments);
        Run.print(Run.OPENING, "epoch " + settings.epoch() + ", seed " + settings.seed());
        Stave store;
        try {
            store = ImageSaves.ENABLED ? ImageSaves.open(settings) : Stave.open(settings.store(), settings.options());
        } catch (StaveException e) {
            Run.print(e instanceof CorruptionException ? Run.VIOLATION : Run.ERROR, "open " + e);
            System.exit(NOT_OPENED);
            return;
        }
        Run.print(Run.OPENED, settings.store().toString());
        Run run = new Run(settings, store);
        List<Thread> writers = writers(run);
        List<Thread> background = background(run);
        Thread commands = new Thread(() -> readCommands(run), "commands");
        commands.setDaemon(true);
        commands.start();
        Run.print(Run.READY, writers.size() + " writers"); // first, since any write may trigger a kill
        writers.forEach(Thread::start);
        background.forEach(Thread::start);
        run.awaitEnd();
        join(writers);
        close(run); // races with reads, snapshots and merges
        join(background);
    }

    private static void close(Run run) {
        Arming.closing();
        try {
            run.store.close();
            Run.print(Run.CLOSED, "");
        } catch (StoreFailedException e) {
            run.stopped(e); // the store is closed regardless
            Run.print(Run.CLOSED, "without a final sync");
        } catch (StaveException e) {
            run.error("close", e);
        }
    }

    private static void join(List<Thread> threads) throws InterruptedException {
        for (Thread thread : threads) {
            thread.join();
        }
    }

    private static List<Thread> writers(Run run) throws IOException {
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < run.settings.writers(); i++) {
            threads.add(new Thread(new Writer(run, i), "writer-" + i));
        }
        for (int i = 0; i < run.settings.clients(); i++) {
            threads.add(new Thread(new Client(run, i), "client-" + i));
        }
        if (ImageSaves.ENABLED) {
            threads.add(new Thread(() -> ImageSaves.saveUntilEnd(run), "image"));
        }
        if (TableSwaps.ENABLED) {
            threads.add(new Thread(() -> TableSwaps.swapUntilEnd(run), "swaps"));
        }
        return threads;
    }

    private static List<Thread> background(Run run) throws IOException {
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < run.settings.readers(); i++) {
            threads.add(new Thread(new Reader(run, i), "reader-" + i));
        }
        threads.add(new Thread(new Snapshotter(run), "snapshots"));
        if (run.settings.merging()) {
            Runnable merge = PartialMerges.orFull(run.store, run.settings.journals());
            threads.add(new Thread(() -> merge(run, merge), "merger"));
        }
        return threads;
    }

    private static void merge(Run run, Runnable merge) {
        SplittableRandom random = new SplittableRandom(run.settings.seed());
        while (!run.ended()) {
            try {
                merge.run();
            } catch (StoreFailedException e) {
                run.stopped(e);
                return;
            } catch (RuntimeException | Error e) {
                if (run.ended() && e instanceof StoreClosedException) {
                    return;
                }
                if (!(e instanceof StaveException)) {
                    run.violation("merge " + e);
                    return;
                }
                run.error("merge", e);
            }
            run.pause(random.nextInt(20_000));
        }
    }

    private static void readCommands(Run run) {
        try (BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII))) {
            for (String command = in.readLine(); command != null; command = in.readLine()) {
                if (command.equals("stop")) {
                    run.end();
                }
            }
        } catch (IOException e) {
            // Equivalent to end of input.
        }
        Runtime.getRuntime().halt(ORPHANED);
    }
}
