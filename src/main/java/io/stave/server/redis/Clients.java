package io.stave.server.redis;

import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Namespace;
import io.vertx.core.Vertx;
import io.vertx.core.shareddata.Shareable;
import java.security.SecureRandom;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** What all event loops of a server know of its clients: who is there, and how far they have come in their scans. */
public final class Clients implements Shareable {

    /** A scan can go on while fewer than so many others were begun or went on. */
    private static final int MOST_CURSORS = 10_000;

    private static final long MOST_CURSOR_BYTES = HeapBudget.SCAN_CURSORS.bytes();

    /** Some clients keep a cursor as a floating point number, which is exact up to 53 bits. */
    private static final int CURSOR_BITS = 52;

    /**
     * Where a scan goes on.
     *
     * @param before the cursor by which it has come here; 0 if none
     */
    public record Place(Namespace namespace, byte[] after, long before) {}

    public final Traffic traffic = new Traffic();

    private final AtomicLong lastId = new AtomicLong();
    private final Map<Long, Client> all = new ConcurrentHashMap<>();
    private final long started = System.nanoTime();

    private volatile @Nullable Place lastRandom;

    // Guarded by cursors. Those before a restart have numbers far away, so that none is taken for another.
    private final Map<Long, Place> cursors = new LinkedHashMap<>(16, 0.75f, true);
    private long nextCursor = new SecureRandom().nextLong() >>> Long.SIZE - CURSOR_BITS | 1;
    private long cursorBytes;

    private Clients() {}

    static Clients of(Vertx vertx) {
        return vertx.sharedData()
                .<String, Clients>getLocalMap("io.stave.server.redis")
                .computeIfAbsent("clients", name -> new Clients());
    }

    long next() {
        return lastId.incrementAndGet();
    }

    void add(Client client) {
        all.put(client.id(), client);
    }

    void remove(Client client) {
        all.remove(client.id());
    }

    /** {@return how many there were since the start} */
    public long count() {
        return lastId.get();
    }

    public Map<Long, Client> all() {
        return all;
    }

    public long upNanos() {
        return System.nanoTime() - started;
    }

    /** {@return behind which key the last random one was looked for; null for the beginning} */
    public byte @Nullable [] lastRandom(Namespace namespace) {
        Place place = lastRandom;
        return place != null && place.namespace().equals(namespace) ? place.after() : null;
    }

    public void lastRandom(Namespace namespace, byte @Nullable [] after) {
        lastRandom = after == null ? null : new Place(namespace, after, 0);
    }

    /** {@return a number by which {@link #place} finds this place again} */
    public long cursor(Place place) {
        synchronized (cursors) {
            long cursor = nextCursor++;
            cursors.put(cursor, place);
            cursorBytes += place.after().length;
            // The last call may come again, but not the one before it.
            Place last = cursors.get(place.before());
            Place over = last == null ? null : cursors.remove(last.before());
            cursorBytes -= over == null ? 0 : over.after().length;
            var oldest = cursors.entrySet().iterator();
            while (cursors.size() > MOST_CURSORS || cursorBytes > MOST_CURSOR_BYTES && cursors.size() > 1) {
                cursorBytes -= oldest.next().getValue().after().length;
                oldest.remove();
            }
            return cursor;
        }
    }

    @Nullable
    public Place place(long cursor) {
        synchronized (cursors) {
            return cursors.get(cursor);
        }
    }
}
