package io.stave.compare;

import com.google.protobuf.ByteString;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.Arrays;

/**
 * Watches the numbered keys under a prefix and tracks their versions, to verify that the server delivers correct
 * events.
 */
final class Watcher implements Feed.Listener {

    private static final int DIGITS = 9;

    private final Promise<String> begun = Promise.promise();
    private final Future<Void> ended;
    private final ByteString prefix;
    private final long[] versions;
    private final boolean values;
    private Promise<Long> waiting = Promise.promise();
    private long wanted = Long.MAX_VALUE;
    private long newest;
    private long newestNanos;
    private long events;
    private long eventsBefore;

    /** Starts watching keys 0 to {@code keys} − 1 from a cursor, or from now if it is empty. */
    Watcher(Feed feed, Grpc client, String prefix, int keys, String cursor, boolean values) {
        this.prefix = ByteString.copyFromUtf8(prefix);
        this.versions = new long[keys];
        this.values = values;
        this.ended = feed.watch(client, prefix, cursor, values, this);
        var unused = ended.onFailure(this::fail);
    }

    static ByteString key(String prefix, int number) {
        String digits = Integer.toString(number);
        return ByteString.copyFromUtf8(prefix + "0".repeat(DIGITS - digits.length()) + digits);
    }

    /** The future has the cursor at which the watch began. */
    Future<String> begun() {
        return begun.future();
    }

    /** The future has the {@link System#nanoTime} at which the last write, which has this version, arrived. */
    synchronized Future<Long> arrival(long version) {
        if (ended.failed()) {
            return Future.failedFuture(ended.cause());
        }
        wanted = version;
        waiting = Promise.promise();
        tellIfArrived();
        return waiting.future();
    }

    /** Returns the number of events. Throws unless the last event of each key has the acknowledged version. */
    synchronized long verify(long[] written) {
        int key = Arrays.mismatch(written, versions);
        if (key >= 0) {
            throw new IllegalStateException("key %d of %s was written with version %d, but last seen with %d"
                    .formatted(key, prefix.toStringUtf8(), written[key], versions[key]));
        }
        return events;
    }

    @Override
    public synchronized void changed(ByteString key, long version, ByteString value) {
        if (!key.startsWith(prefix) || (values && !value.equals(Feed.VALUE)) || version < newest) {
            throw new IllegalStateException("a wrong event: %s, version %d after %d, %d bytes"
                    .formatted(key.toStringUtf8(), version, newest, value.size()));
        }
        int number = 0;
        for (int i = prefix.size(); i < key.size(); i++) {
            number = number * 10 + key.byteAt(i) - '0';
        }
        versions[number] = version;
        newest = version;
        events++;
    }

    /** Arrival is timed at the end of a message, because the events of one etcd transaction share a version. */
    @Override
    public synchronized void reached(String cursor) {
        begun.tryComplete(cursor);
        if (events > eventsBefore) {
            eventsBefore = events;
            newestNanos = System.nanoTime();
            tellIfArrived();
        }
    }

    private void tellIfArrived() {
        if (newest >= wanted && events == eventsBefore) {
            waiting.tryComplete(newestNanos);
        }
    }

    private synchronized void fail(Throwable failure) {
        begun.tryFail(failure);
        waiting.tryFail(failure);
    }
}
