package io.stave.cli.inspect;

import io.stave.cli.terminal.Bars;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** A histogram of records by length or age, with the count and total size of each bucket. */
public final class RecordHistogram {

    private static final int BAR_WIDTH = 30;

    private final long[] limits;
    private final long[] counts;
    private final long[] bytes;

    /**
     * The values from {@code from} to {@code to}, inclusive.
     *
     * @param count the number of records in the bucket
     * @param bytes their total size
     */
    public record Bucket(long from, long to, long count, long bytes) {

        /** Formats the range as sizes in bytes. */
        public String label() {
            if (from == to) {
                return from + " B";
            }
            // The upper end is one less than a power of two.
            return to < 1024 ? from + " to " + to + " B" : round(from) + " to " + round(to + 1);
        }

        private static String round(long bytes) {
            return Units.bytes(bytes).replace(".0 ", " ");
        }
    }

    /** Creates one bucket per inclusive upper limit. Limits must ascend, and no value may exceed the last. */
    RecordHistogram(long... limits) {
        this.limits = limits;
        counts = new long[limits.length];
        bytes = new long[limits.length];
    }

    /** Returns a histogram with power-of-two buckets. */
    static RecordHistogram ofLengths() {
        return new RecordHistogram(
                LongStream.range(0, Long.SIZE).map(bits -> (1L << bits) - 1).toArray());
    }

    /** Adds a record with the given value and size. */
    void add(long value, long itsBytes) {
        int found = Arrays.binarySearch(limits, value);
        int bucket = found < 0 ? -found - 1 : found;
        counts[bucket]++;
        bytes[bucket] += itsBytes;
    }

    /** Returns the buckets, without leading and trailing empty ones. */
    List<Bucket> buckets() {
        int last = counts.length - 1;
        while (last >= 0 && counts[last] == 0) {
            last--;
        }
        List<Bucket> buckets = new ArrayList<>();
        for (int i = 0; i <= last; i++) {
            if (counts[i] > 0 || !buckets.isEmpty()) {
                buckets.add(new Bucket(i == 0 ? 0 : limits[i - 1] + 1, limits[i], counts[i], bytes[i]));
            }
        }
        return buckets;
    }

    /** Prints a length histogram as bars, unless it is empty. */
    static void show(String title, @Nullable List<Bucket> buckets, ReportPrinter printer) {
        if (buckets == null || buckets.isEmpty()) {
            return;
        }
        printer.heading(title);
        long maxCount = buckets.stream().mapToLong(Bucket::count).max().orElse(1);
        long all = buckets.stream().mapToLong(Bucket::count).sum();
        int label = buckets.stream()
                .mapToInt(bucket -> bucket.label().length())
                .max()
                .orElse(0);
        for (Bucket bucket : buckets) {
            printer.line(Text.right(bucket.label(), label) + "  "
                    + Bars.smooth(bucket.count(), maxCount, BAR_WIDTH, printer.style()) + "  "
                    + Text.right(
                            Units.count(bucket.count()), Units.count(maxCount).length())
                    + printer.style().dim(Text.right(Units.percent(bucket.count(), all), 7)));
        }
    }
}
