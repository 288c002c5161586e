package io.stave.engine.common;

import java.util.Comparator;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.atomic.AtomicLong;

/** The heap that the range indexes of all stores share. Thread-safe. */
public final class IndexMemory {

    /** A sixteenth of the maximum heap, and at most 1 GiB. */
    public static final IndexMemory OF_PROCESS =
            new IndexMemory(Math.min(Runtime.getRuntime().maxMemory() / 16, 1L << 30));

    /** The index of one store. */
    public interface User {
        long bytes();

        /** Drops some leaves, or none if that would mean waiting. */
        void evict();

        /** Drops all leaves if none has been read for some seconds, unless that would mean waiting. */
        void dropIfIdle();
    }

    private final long limit;
    private final AtomicLong used = new AtomicLong();

    /** The indexes that have leaves. */
    private final Set<User> users = new CopyOnWriteArraySet<>();

    public IndexMemory(long limit) {
        this.limit = limit;
    }

    public long limit() {
        return limit;
    }

    /** Accounts for a change in size, unless the total would then exceed the limit. Returns whether it did. */
    public boolean tryAdd(long bytes) {
        long before;
        do {
            before = used.get();
            if (bytes > 0 && before + bytes > limit) {
                return false;
            }
        } while (!used.compareAndSet(before, before + bytes));
        return true;
    }

    /** Whether new leaves may be added. The rest is left for existing ones to grow. */
    public boolean hasRoom() {
        return used.get() < limit - limit / 16;
    }

    /** Whether leaves may take memory that only saves time. It must not be what eviction has just freed. */
    public boolean hasSpareRoom() {
        return used.get() < limit - limit / 12;
    }

    /** Drops the idle indexes, or some leaves of the largest, without waiting for writers. Returns {@link #hasRoom}. */
    public boolean evict() {
        users.forEach(User::dropIfIdle);
        users.stream().max(Comparator.comparingLong(User::bytes)).ifPresent(User::evict);
        return hasRoom();
    }

    public void register(User index) {
        users.add(index);
    }

    public void unregister(User index) {
        users.remove(index);
    }
}
