package io.stave.server.migrate;

import io.stave.server.service.Value;
import java.util.List;

/**
 * The number of changes that {@code stave follow} requests at a time. Each page costs a cluster a quorum round trip, so
 * it should be large, but it must arrive before the timeout, and its values must fit into one response.
 */
final class PageSize {

    private static final int INITIAL = 1_000;
    private static final long SLOW_MILLIS = 5_000;

    /** Slightly below the limit of a response, since value lengths vary. */
    private static final long TARGET_BYTES = Value.CHUNK_LENGTH * 9L / 10;

    /** Up to this many omitted values are cheaper to fetch individually than by requesting a smaller page. */
    private static final int MAX_OMITTED = 4;

    private final int max;
    private int keys;

    PageSize(int max) {
        this.max = max;
        this.keys = Math.min(INITIAL, max);
    }

    int keys() {
        return keys;
    }

    /** Shrinks the page after a request has failed, possibly because of its size. */
    void failed() {
        keys = Math.max(1, keys / 8);
    }

    /**
     * Adapts to a response.
     *
     * @return whether so many values were omitted that the page should be requested again with the new size
     */
    boolean received(List<SourceServer.Entry> entries, long millis) {
        long bytes = 0;
        int fitting = 0;
        int omitted = 0;
        for (SourceServer.Entry entry : entries) {
            if (entry.bytes() != null) {
                bytes += entry.bytes().length;
            } else if (entry.length() >= 0 && entry.length() <= Value.CHUNK_LENGTH) {
                bytes += entry.length();
                omitted++;
            }
            fitting += bytes <= TARGET_BYTES ? 1 : 0;
        }
        int requested = keys;
        long next = keys;
        if (fitting < entries.size()) {
            next = Math.min(fitting, keys);
        } else if (millis > SLOW_MILLIS) {
            next = keys / 2;
        } else if (2 * entries.size() >= keys) {
            next = Math.min(2L * keys, TARGET_BYTES * entries.size() / Math.max(1, bytes));
        }
        keys = (int) Math.max(1, Math.min(max, next));
        return omitted > MAX_OMITTED && keys < requested;
    }
}
