package io.stave.server.redis;

import io.stave.server.jvm.HeapBudget;
import io.stave.server.service.Namespace;
import io.vertx.core.Vertx;
import io.vertx.core.shareddata.Shareable;
import java.security.SecureRandom;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** State shared by all event loops of a server: the connected sessions and the open {@code SCAN} cursors. */
public final class SessionRegistry implements Shareable {

    /** Limits of the cursor table, which evicts the least recently used cursors. */
    private static final int MAX_CURSORS = 10_000;

    private static final long MAX_CURSOR_BYTES = HeapBudget.SCAN_CURSORS.bytes();

    /** Some clients store cursors as doubles, which are exact up to 53 bits. */
    private static final int CURSOR_BITS = 52;

    /**
     * The point at which a scan resumes.
     *
     * @param before the cursor that led here, or 0
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record ScanPosition(Namespace namespace, byte[] after, long before) {}

    public final RedisTraffic traffic = new RedisTraffic();

    private final AtomicLong lastId = new AtomicLong();
    private final Map<Long, RedisSession> all = new ConcurrentHashMap<>();
    private final long started = System.nanoTime();

    private volatile @Nullable ScanPosition lastRandom;

    // Guarded by cursors. Ids start at a random value, so cursors from before a restart are not mistaken for new ones.
    private final Map<Long, ScanPosition> cursors = new LinkedHashMap<>(16, 0.75f, true);
    private long nextCursor = (new SecureRandom().nextLong() >>> (Long.SIZE - CURSOR_BITS)) | 1;
    private long cursorBytes;

    private SessionRegistry() {}

    static SessionRegistry of(Vertx vertx) {
        return vertx.sharedData()
                .<String, SessionRegistry>getLocalMap("io.stave.server.redis")
                .computeIfAbsent("clients", name -> new SessionRegistry());
    }

    long next() {
        return lastId.incrementAndGet();
    }

    void add(RedisSession client) {
        all.put(client.id(), client);
    }

    void remove(RedisSession client) {
        all.remove(client.id());
    }

    /** {@return the number of connections since startup} */
    public long count() {
        return lastId.get();
    }

    public Map<Long, RedisSession> all() {
        return all;
    }

    public long uptimeNanos() {
        return System.nanoTime() - started;
    }

    /** {@return the key after which the next RANDOMKEY searches, or null to start from the beginning} */
    public byte @Nullable [] lastRandom(Namespace namespace) {
        ScanPosition place = lastRandom;
        return place != null && place.namespace().equals(namespace) ? place.after() : null;
    }

    public void lastRandom(Namespace namespace, byte @Nullable [] after) {
        lastRandom = after == null ? null : new ScanPosition(namespace, after, 0);
    }

    /** {@return a new cursor that {@link #position} resolves to this position} */
    public long cursor(ScanPosition place) {
        synchronized (cursors) {
            long cursor = nextCursor++;
            cursors.put(cursor, place);
            cursorBytes += place.after().length;
            // A client may retry its last call, but not the one before.
            ScanPosition last = cursors.get(place.before());
            ScanPosition over = last == null ? null : cursors.remove(last.before());
            cursorBytes -= over == null ? 0 : over.after().length;
            var oldest = cursors.entrySet().iterator();
            while (cursors.size() > MAX_CURSORS || (cursorBytes > MAX_CURSOR_BYTES && cursors.size() > 1)) {
                cursorBytes -= oldest.next().getValue().after().length;
                oldest.remove();
            }
            return cursor;
        }
    }

    @Nullable
    public ScanPosition position(long cursor) {
        synchronized (cursors) {
            return cursors.get(cursor);
        }
    }
}
