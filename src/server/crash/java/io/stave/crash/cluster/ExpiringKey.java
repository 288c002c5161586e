package io.stave.crash.cluster;

import io.stave.crash.check.LockHistory;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Checks a key that one client wrote with a TTL: it must exist until it expires, disappear soon after, and never
 * reappear. Its life may be extended by time in which its shard has no leader or writes are stalled, which shows as a
 * gap between two responses for the key.
 */
final class ExpiringKey {

    /** How long a key may outlive its TTL. */
    private static final long LATE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** Log time pauses once a write has been pending this long. Responses normally arrive more often. */
    private static final long SILENCE_NANOS = TimeUnit.MILLISECONDS.toNanos(90);

    /** The number of reads after the key has expired. */
    private static final int READS_AFTER_EXPIRY = 5;

    private final String key;
    private final long earliest;
    private long latest;
    private long lastResponse;
    private int gone;

    /**
     * Starts tracking a key.
     *
     * @param end when its write was acknowledged
     * @param ttl the TTL in nanoseconds
     */
    ExpiringKey(String key, long end, long ttl) {
        this.key = key;
        this.earliest = end + ttl - LockHistory.NOTICED_NANOS;
        this.latest = end + ttl + LATE_NANOS;
        this.lastResponse = end;
    }

    /**
     * Checks a read of the key.
     *
     * @return whether the key should still be tracked
     */
    boolean seen(boolean isThere, long start, long end) {
        if (end - lastResponse > SILENCE_NANOS) {
            latest += end - lastResponse;
        }
        lastResponse = end;
        if (!isThere && end < earliest) {
            throw new AssertionError(key + " expired at least " + (earliest - end) / 1_000_000 + " ms too early");
        }
        if (isThere && gone > 0) {
            throw new AssertionError(key + " reappeared after it expired");
        }
        if (isThere && start > latest) {
            throw new AssertionError(
                    key + " still exists at least " + (start - latest) / 1_000_000 + " ms after its expiry");
        }
        gone += isThere ? 0 : 1;
        return gone < READS_AFTER_EXPIRY;
    }

    /** Checks that a listing contains no key that had already been seen as expired. */
    static void requireGone(Set<String> expired, Set<String> listed) {
        List<String> back = listed.stream().filter(expired::contains).toList();
        if (!back.isEmpty()) {
            throw new AssertionError(back + " reappeared after they expired");
        }
    }

    /** Writes expiring keys one at a time and polls them. */
    static final class Writer implements ClientWorkload {

        /** One call in {@code WRITTEN} writes a key; then one in {@code READ} reads it. */
        private static final int WRITTEN = 20;

        private static final int READ = 5;

        private final String prefix;
        private final Consumer<String> expired;
        private final LongUnaryOperator ttlStart;
        private int count;
        private @Nullable ExpiringKey key;

        /**
         * Creates the workload.
         *
         * @param prefix a key prefix that no other client uses
         * @param expired notified of each key that is found expired
         * @param ttlStart maps the time of a write request to the start of its TTL
         */
        Writer(String prefix, Consumer<String> expired, LongUnaryOperator ttlStart) {
            this.ttlStart = ttlStart;
            this.prefix = prefix;
            this.expired = expired;
        }

        @Override
        public boolean run(Connections at, SplittableRandom random) throws IOException {
            ExpiringKey now = key;
            if (now == null) {
                return random.nextInt(WRITTEN) > 0 || write(at, random);
            }
            if (random.nextInt(READ) > 0) {
                return true;
            }
            key = null; // restored if it should still be tracked
            ServerConnection server = random.nextBoolean() ? at.web() : at.redis();
            long start = System.nanoTime();
            Response response = server.call(server.get(now.key));
            if (!response.isDone() || now.seen(!response.isNothing(), start, System.nanoTime())) {
                key = now;
            }
            if (response.isNothing()) {
                expired.accept(now.key);
            }
            return !response.isRefused();
        }

        private boolean write(Connections at, SplittableRandom random) throws IOException {
            String name = prefix + count++;
            int millis = random.nextInt(1_200, 4_000);
            int seconds = random.nextInt(1, 4);
            long start = System.nanoTime();
            Response response;
            if (random.nextBoolean()) {
                response = at.redis().call("SET " + name + " value PX " + millis);
            } else {
                response = at.web().call(Request.http("PUT", name + "?ttl=" + seconds, "value"));
                millis = seconds * 1_000;
            }
            if (response.isDone()) {
                key = new ExpiringKey(name, ttlStart.applyAsLong(start), TimeUnit.MILLISECONDS.toNanos(millis));
            }
            return !response.isRefused();
        }
    }
}
