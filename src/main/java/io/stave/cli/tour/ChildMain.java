package io.stave.cli.tour;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.cli.terminal.ExitCode;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.nio.file.Path;

/**
 * Entry point of the child process that writes until it is killed. It reads writes from standard input and reports
 * acknowledgements on standard output. It never closes the store. It exits when standard input closes, so it cannot
 * outlive its parent.
 */
final class ChildMain {

    /** Number of concurrent writer threads, which share fsyncs through group commit. */
    static final int WRITERS = 4;

    private ChildMain() {}

    /**
     * Writes until killed.
     *
     * @param arguments the store directory and the segment length
     */
    @SuppressWarnings("MustBeClosedChecker") // deliberately killed with the store open
    public static void main(String[] arguments) {
        try {
            Options options = Options.defaults()
                    .durability(Durability.SYNC)
                    .segmentLength(Long.parseLong(arguments[1]))
                    .mergePolicy(MergePolicy.manual());
            Stave store = Stave.open(Path.of(arguments[0]), options);
            DataInputStream orders = new DataInputStream(new BufferedInputStream(System.in));
            report(new Ack(Ack.Kind.READY, 0, 0, 0));
            for (int i = 0; i < WRITERS; i++) {
                new Thread(() -> write(store, orders), "writer-" + i).start();
            }
        } catch (Throwable e) {
            die(e);
        }
    }

    private static void write(Stave store, DataInputStream orders) {
        try {
            while (true) {
                TourWrite write;
                synchronized (orders) {
                    write = TourWrite.readFrom(orders);
                }
                report(write.applyTo(store));
            }
        } catch (Throwable e) {
            die(e);
        }
    }

    private static void report(Ack ack) {
        System.out.println(ack.line());
    }

    private static void die(Throwable failure) {
        if (failure instanceof StaveException) {
            System.err.println(failure.getMessage());
        } else {
            failure.printStackTrace();
        }
        System.err.flush();
        Runtime.getRuntime().halt(ExitCode.of(failure));
    }
}
