package io.stave.replica.local;

import io.stave.Change;
import io.stave.Changes;
import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.SnapshotOverflowException;
import io.stave.Stave;
import io.stave.service.Key;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Tells when keys expire, which the store does not: there a key has just gone. One thread knows which keys expire next.
 * It reads all of them once, and follows the changes of the store. If they are too many it forgets those that expire
 * last, and reads all keys again when there is space.
 */
final class Expiries implements AutoCloseable {

    /** So much is remembered. */
    private static final long MOST_BYTES =
            Math.min(256L << 20, Runtime.getRuntime().maxMemory() / 16);

    /** What an entry takes beside its key. */
    private static final int OVERHEAD = 250;

    private static final Duration TICK = Duration.ofMillis(100);

    /** Behind the keys of clients. */
    private static final byte[] END = {Key.DUE};

    /** So many keys are read before it is looked what has expired. */
    private static final int MOST_TOGETHER = 1_000;

    private record Due(Key key, long time) {}

    private final Supplier<Stave> store;
    private final LongSupplier clock;
    private final Consumer<Key> listener;
    private final CountDownLatch closing = new CountDownLatch(1);

    // For the thread.
    private final Map<Key, Due> known = new HashMap<>();
    private final TreeSet<Due> next =
            new TreeSet<>(Comparator.comparingLong(Due::time).thenComparing(Due::key));
    private long bytes;

    /** What expires from this time on was forgotten. */
    private long horizon = Long.MAX_VALUE;

    /**
     * Creates it, and the thread.
     *
     * @param store the store as it is now
     * @param clock by which its keys expire, in milliseconds since 1970
     * @param listener is told of each key that expires from now on
     */
    Expiries(Supplier<Stave> store, LongSupplier clock, Consumer<Key> listener) {
        this.store = store;
        this.clock = clock;
        this.listener = listener;
        Thread thread = new Thread(this::run, "stave-expiries");
        thread.setDaemon(true);
        thread.start();
    }

    private boolean isOpen() {
        return closing.getCount() > 0;
    }

    private void run() {
        while (isOpen()) {
            try {
                follow();
            } catch (RuntimeException | OutOfMemoryError e) {
                pause(); // the store is being opened again, or has dropped what was to come
            }
            known.clear();
            next.clear();
            bytes = 0;
            horizon = Long.MAX_VALUE;
        }
    }

    private void pause() {
        try {
            boolean unused = closing.await(1, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            // Nobody has a reason to.
        }
    }

    /** Tells what expires until this is closed, or there is space again for what was forgotten. */
    private void follow() {
        try (Snapshot before = store.get().snapshot();
                Changes.Cursor changes =
                        store.get().changes(new byte[0]).keysOnly().after(before.version())) {
            byte[] last = {};
            Range.Cursor<Entry> keys = before.range(null, END).entries();
            try {
                while (isOpen() && keys.hasNext()) {
                    try {
                        for (int i = 0; i < MOST_TOGETHER && keys.hasNext(); i++) {
                            Entry entry = keys.next();
                            last = entry.key();
                            if (entry.expiry() != null && !known.containsKey(Key.ofStored(last))) {
                                note(last, entry.expiry()); // or a change has said more already
                            }
                        }
                    } catch (CorruptionException e) {
                        var unused = keys.skipDamage();
                    } catch (SnapshotOverflowException e) {
                        keys.close();
                        keys = store.get().range(last, END).entries(); // as they are by now
                    }
                    follow(changes, Duration.ZERO);
                }
            } finally {
                keys.close();
            }
            before.close();
            while (isOpen() && (horizon == Long.MAX_VALUE || bytes > MOST_BYTES / 2)) {
                follow(changes, TICK);
            }
        }
    }

    /** Looks what has changed, and tells what has expired. */
    private void follow(Changes.Cursor changes, Duration wait) {
        Change change = changes.next(wait);
        for (int i = 0; change != null && i < MOST_TOGETHER; i++) {
            note(change.key(), change.deleted() ? null : change.expiry());
            change = changes.next(Duration.ZERO);
        }
        if (change != null) {
            note(change.key(), change.deleted() ? null : change.expiry());
        }
        tell();
    }

    private void note(byte[] stored, @Nullable Instant expiry) {
        Key key = Key.ofStored(stored);
        if (key.isOfService()) {
            return;
        }
        Due before = known.remove(key);
        if (before != null) {
            remove(before);
        }
        if (expiry == null || expiry.toEpochMilli() >= horizon) {
            return;
        }
        Due due = new Due(key, expiry.toEpochMilli());
        known.put(key, due);
        next.add(due);
        bytes += OVERHEAD + key.length();
        while (bytes > MOST_BYTES) {
            Due last = next.last();
            known.remove(last.key);
            remove(last);
            horizon = last.time;
        }
    }

    private void remove(Due due) {
        next.remove(due);
        bytes -= OVERHEAD + due.key.length();
    }

    private void tell() {
        long now = clock.getAsLong();
        while (!next.isEmpty() && next.first().time <= now) {
            Due due = next.first();
            known.remove(due.key);
            remove(due);
            // It may have a new value by now, of which the changes tell next.
            if (!store.get().contains(due.key.stored())) {
                listener.accept(due.key);
            }
        }
    }

    @Override
    public void close() {
        closing.countDown();
    }
}
