package io.stave.compare.application;

import static io.stave.compare.work.Results.secondsSince;

import io.stave.compare.work.Results;
import java.nio.file.Path;

/** The first minute of an application after a restart: it opens the orders, counts them, and reads pages. */
public final class FirstMinute {
    public static final int INTERVALS = 30;

    /** Seconds, including the loading of classes and native libraries. */
    public static final String OPEN = "open";

    public static final String COUNT = "count";

    private FirstMinute() {}

    /** {@return the name of the pages per second in an interval} */
    public static String rate(int interval) {
        return "pages." + interval;
    }

    /** Leaves a database in which every order has been changed once, and whose orders have been counted. */
    static Results prepare(ApplicationWorkloads.Opener opener, Path directory, int keys) throws Exception {
        Orders orders = new Orders(keys);
        try (Database database = opener.open(directory)) {
            orders.load(database);
            orders.load(database);
            orders.count(database);
            orders.verify(database);
        }
        return new Results();
    }

    /** Must be the first use of the store in its JVM. {@code seconds} is the length of an interval. */
    static Results run(ApplicationWorkloads.Opener opener, Path directory, int keys, double seconds) throws Exception {
        Orders orders = new Orders(keys);
        Results results = new Results();
        long start = System.nanoTime();
        try (Database database = opener.open(directory)) {
            orders.readPage(database);
            results.set(OPEN, secondsSince(start));

            start = System.nanoTime();
            orders.count(database);
            results.set(COUNT, secondsSince(start));

            for (int interval = 0; interval < INTERVALS; interval++) {
                start = System.nanoTime();
                long pages = 0;
                do {
                    orders.readPage(database);
                    pages++;
                } while (secondsSince(start) < seconds);
                results.set(rate(interval), pages / secondsSince(start));
            }
        }
        return results;
    }
}
