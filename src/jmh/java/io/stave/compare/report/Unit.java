package io.stave.compare.report;

import io.stave.compare.result.Spread;

/** The unit of a metric, which determines its format and whether higher is better. */
enum Unit {
    RATE(1, 1_000, "/s", " k/s", " M/s"),
    SECONDS(1e-6, 1_000, " µs", " ms", " s"),
    MICROS(1, 1_000, " µs", " ms", " s"),
    BYTES(1 << 10, 1 << 10, " KiB", " MiB", " GiB"),
    /** For times that are either negligible or long. */
    PLAIN_SECONDS(1, 1, " s"),
    SHARE(0.01, 1, "%"),
    NUMBER(1, 1, "");

    private final double smallest;
    private final double step;

    private final String[] suffixes;

    Unit(double smallest, double step, String... suffixes) {
        this.smallest = smallest;
        this.step = step;
        this.suffixes = suffixes;
    }

    /** How many times better the first value is than the second. */
    double advantage(double first, double second) {
        return this == RATE ? first / second : second / first;
    }

    String text(double value) {
        int scale = scale(value);
        return digits(value, scale) + suffixes[scale];
    }

    /** The median, followed by the minimum and maximum in the median's unit. */
    String text(Spread spread) {
        int scale = scale(spread.median());
        String min = digits(spread.min(), scale);
        String max = digits(spread.max(), scale);
        return text(spread.median()) + (min.equals(max) ? "" : " (" + min + "–" + max + ")");
    }

    private int scale(double value) {
        int scale = 0;
        while (scale + 1 < suffixes.length && value / smallest / Math.pow(step, scale) >= 999.5) {
            scale++;
        }
        return scale;
    }

    private String digits(double value, int scale) {
        double scaled = value / smallest / Math.pow(step, scale);
        return this == SHARE ? Long.toString(Math.round(scaled)) : Text.digits(scaled);
    }
}
