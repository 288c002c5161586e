package io.stave.compare.work;

/** One kind of operation that a {@link PhasedWorkload} times. */
public enum Phase {
    GET_16("get16", "Get, 16 threads", 16),
    GET("get", "Get, 1 thread", 1),
    GET_ALL("getAll", "Get of 100 keys at once, per key", 1),
    SNAPSHOT_GET("snapshotGet", "Get through an open snapshot", 1),
    SHORT_SCAN("shortScan", "Scan of 5 entries", 1),
    SNAPSHOT_SCAN("snapshotScan", "Scan of 5 entries through a new snapshot", 1),
    LONG_SCAN("longScan", "Scan of 100 entries, per entry", 1),
    DURABLE("durable", "Durable overwrite, 64 threads", 64),
    STEADY("steady", "Gets during overwrites", 8);

    private final String prefix;
    private final String title;
    private final int threads;

    Phase(String prefix, String title, int threads) {
        this.prefix = prefix;
        this.title = title;
        this.threads = threads;
    }

    /** {@return the name under which a measurement holds a result of this phase} */
    public String figure(String result) {
        return prefix + "." + result;
    }

    /** {@return the display name, followed by what counts as an operation if that is not a call} */
    public String title() {
        return title;
    }

    int threads() {
        return threads;
    }
}
