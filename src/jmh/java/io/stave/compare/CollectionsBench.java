package io.stave.compare;

import io.stave.compare.Launcher.Ended;
import io.stave.compare.MedianTable.Row;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.work.Directories;
import io.stave.compare.work.MapSteps;
import io.stave.compare.work.MapSteps.Product;
import io.stave.compare.work.QueueSteps;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * {@code ./bench collections}: the queue against Tape, and the sorted map against MapDB and MVStore. Every step runs in
 * a fresh JVM, and the products alternate in going first. Prints Markdown tables of medians.
 */
final class CollectionsBench {
    private static final String HEAP = "3g";
    private static final List<String> QUEUES = List.of("Stave", "Tape");

    private static final List<Row> QUEUE_ROWS = List.of(
            new Row("add1", "add, one thread", "%,.0f", "/s"),
            new Row("consume1", "consume, one thread", "%,.0f", "/s"),
            new Row("add64", "add, 64 threads", "%,.0f", "/s"),
            new Row("consume64", "consume, 64 threads", "%,.0f", "/s"));

    private static final List<Row> MAP_ROWS = List.of(
            new Row("load", "puts of new keys, then one fsync", "%,.0f", " k/s"),
            new Row("overwrite", "overwrites, then one fsync", "%,.0f", " k/s"),
            new Row("durable", "overwrites, each durable", "%,.0f", "/s"),
            new Row("firstGets", "gets after an open", "%,.0f", " k/s"),
            new Row("laterGets", "later gets", "%,.0f", " k/s"),
            new Row("pages", "pages of 20 entries in order", "%,.1f", " k/s"),
            new Row("scan", "all entries in order", "%,.0f", " k/s"),
            new Row("open", "open and the first get", "%.2f", " s"),
            new Row("mebibytes", "on disk after the overwrites", "%,.0f", " MiB"));

    private final Arguments arguments;
    private final Path directory;

    private CollectionsBench(Arguments arguments, Path directory) {
        this.arguments = arguments;
        this.directory = directory;
    }

    static void run(Arguments arguments) throws Exception {
        CollectionsBench bench = new CollectionsBench(arguments, ApplicationBench.prepare(arguments, "collections-"));
        bench.queues();
        for (long keys : arguments.keys()) {
            bench.maps(keys);
        }
    }

    private void queues() throws IOException, InterruptedException {
        MedianTable table = new MedianTable(QUEUES);
        Path files = directory.resolve("queue");
        for (int round = 0; round < arguments.rounds(); round++) {
            for (String product : rotated(QUEUES, round)) {
                runChild(table, product, QueueSteps.class, product, files, arguments.seconds());
                Directories.delete(files);
            }
        }
        table.print("Elements of 100 bytes", QUEUE_ROWS);
    }

    private void maps(long keys) throws IOException, InterruptedException {
        List<Product> products = List.of(Product.values());
        MedianTable table =
                new MedianTable(products.stream().map(product -> product.title).toList());
        Path files = directory.resolve("map");
        for (int round = 0; round < arguments.rounds(); round++) {
            for (Product product : rotated(products, round)) {
                for (MapSteps.Step step : MapSteps.Step.values()) {
                    runChild(table, product.title, MapSteps.class, step, product, files, keys, arguments.seconds());
                }
                Directories.delete(files);
            }
        }
        table.print(String.format(Locale.ROOT, "%,d entries", keys), MAP_ROWS);
    }

    private static <T> List<T> rotated(List<T> products, int round) {
        List<T> order = new ArrayList<>(products);
        Collections.rotate(order, round);
        return order;
    }

    private void runChild(MedianTable table, String column, Class<?> main, Object... words)
            throws IOException, InterruptedException {
        Ended ended = new Launcher(arguments, directory.resolve("errors"))
                .run(main, HEAP, Stream.of(words).map(String::valueOf).toList());
        if (ended.status() != Status.OK) {
            throw new IOException(column + " failed: " + ended.reason());
        }
        System.err.println(column + " " + ended.figures());
        ended.figures().forEach((name, value) -> table.add(column, name, value));
    }
}
