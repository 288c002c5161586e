package io.stave.server.admission;

import io.stave.server.jvm.HeapBudget;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The memory budget shared by the connections of all protocols. It covers partial requests, in-flight requests and
 * their results, unread responses, and anything else whose lifetime a client controls.
 *
 * <p>Each connection has a {@link Share}. It {@linkplain Share#tryReserve reserves} bytes before it buffers something
 * and {@linkplain Share#release releases} them afterwards; {@link Share#close} releases the rest. If a reservation
 * fails, the protocol decides whether to reject the request, wait or disconnect. About once per second, connections
 * that are {@linkplain Share#isOverLimit over their limit} are aborted.
 *
 * <p>No connection can exhaust the budget: it may hold at most twice as much as it leaves free. One that exceeds this
 * because others have arrived gets a few seconds to finish. The first {@link #UNCOUNTED} bytes of each connection are
 * always granted, which is enough to authenticate, answer a probe or serve a small request. An unauthenticated
 * connection gets more only while the budget is mostly free.
 */
public final class MemoryBudget {

    /** The bytes that a connection may hold free of charge. */
    public static final int UNCOUNTED = 4 << 10;

    /** Up to this size, an HTTP read does not reserve memory in advance. */
    public static final int SMALL = 64 << 10;

    /**
     * The approximate heap cost of an idle connection. HTTP/2 and TLS cost more, but such connections are rarely idle.
     */
    private static final int CONNECTION_OVERHEAD = 6 << 10;

    /** HTTP, which includes gRPC, and Redis. */
    private static final int PROTOCOLS = 2;

    private static final int UNAUTHENTICATED_DIVISOR = 4;

    /** Larger connection buffers do not improve throughput. */
    private static final int MAX_BUFFER_BYTES = 64 << 10;

    private static final int MANY_CONNECTIONS = 10_000;

    /** How long a connection may stay over its current limit. Receiving a large request takes less. */
    private static final long GRACE_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final long limit;
    private final AtomicLong reserved = new AtomicLong();

    /** Creates a budget of a quarter of the heap. */
    public MemoryBudget() {
        this(HeapBudget.REQUESTS.bytes());
    }

    /** Creates a budget of {@code limit} bytes. */
    public MemoryBudget(long limit) {
        this.limit = limit;
    }

    /** {@return the number of connections per protocol that this heap supports} */
    public static int maxConnections() {
        long max = HeapBudget.CONNECTIONS.bytes() / PROTOCOLS / (CONNECTION_OVERHEAD + UNCOUNTED);
        return (int) Math.min(Integer.MAX_VALUE, max);
    }

    /**
     * {@return how many unread bytes, and how many unsent bytes, a connection may buffer before it is paused} Small
     * enough that all connections fit.
     */
    public int buffer() {
        return (int)
                Math.max(UNCOUNTED, Math.min(MAX_BUFFER_BYTES, limit / Math.min(maxConnections(), MANY_CONNECTIONS)));
    }

    /** {@return the bytes currently reserved} */
    public long reserved() {
        return reserved.get();
    }

    /** {@return the most bytes that one connection can hold when the budget is otherwise free} */
    public long maxPerConnection() {
        return limit / 3 * 2;
    }

    /**
     * {@return whether the bytes were reserved} For memory that belongs to no connection; the caller must release it.
     */
    public boolean tryReserve(long bytes) {
        if (reserved.addAndGet(bytes) <= limit) {
            return true;
        }
        reserved.addAndGet(-bytes);
        return false;
    }

    /**
     * {@return whether there is room for a value that can be dropped and read again instead} Such values get at most
     * half the budget, so that a burst of cold reads causes no other request to be rejected.
     */
    public boolean hasSpare(long bytes) {
        return reserved.get() + bytes <= limit / 2;
    }

    /** Charges bytes that belong to no connection and cannot be refused. The caller must release them. */
    public void add(long bytes) {
        reserved.addAndGet(bytes);
    }

    /** Releases reserved bytes. */
    public void release(long bytes) {
        reserved.addAndGet(-bytes);
    }

    /** {@return the share of a new, unauthenticated connection} */
    public Share share() {
        return new Share();
    }

    /**
     * Bytes that several connections refer to, such as a published message. They count once towards the total, for as
     * long as any share holds them, and in full towards the limit of each of those shares.
     */
    public static final class Block {
        private final long bytes;
        private final AtomicInteger holders = new AtomicInteger();

        /** Creates a block of the given size that no share holds yet. */
        public Block(long bytes) {
            this.bytes = bytes;
        }

        /** {@return its size in bytes} */
        public long bytes() {
            return bytes;
        }
    }

    /** The memory held by one connection. Thread-safe. */
    public final class Share implements AutoCloseable {

        // Guarded by this.
        private long held;
        private long heldInBlocks;
        private boolean authenticated;
        private boolean closed;

        /** The {@link System#nanoTime} at which the share last grew beyond the free allowance. */
        private long since;

        private Share() {}

        /** Sets whether the client is authenticated, or needs no authentication. */
        public synchronized void authenticated(boolean is) {
            authenticated = is;
        }

        /** {@return whether the bytes were reserved} */
        public synchronized boolean tryReserve(long bytes) {
            if (closed || (bytes > 0 && held + heldInBlocks + bytes > currentLimit())) {
                return false;
            }
            add(bytes);
            return true;
        }

        /**
         * {@return whether the bytes of one result were reserved} A small one always is, since a connection's limit
         * also bounds the number of its requests in flight.
         */
        public boolean tryReserveResult(long bytes) {
            if (bytes > UNCOUNTED) {
                return tryReserve(bytes);
            }
            add(bytes);
            return true;
        }

        /** {@return whether the block was reserved} If so, it must be released, even after closing. */
        public synchronized boolean tryReserve(Block block) {
            startGracePeriod();
            heldInBlocks += block.bytes;
            if (block.holders.getAndIncrement() == 0) {
                reserved.addAndGet(block.bytes);
            }
            if (closed || held + heldInBlocks > currentLimit()) {
                release(block);
                return false;
            }
            return true;
        }

        /** Releases a block. Its memory is free once its last holder has done so. */
        public synchronized void release(Block block) {
            heldInBlocks -= block.bytes;
            if (block.holders.decrementAndGet() == 0) {
                reserved.addAndGet(-block.bytes);
            }
        }

        /** Called before the share grows: the grace period runs from when it last held little. */
        private void startGracePeriod() {
            if (held + heldInBlocks <= UNCOUNTED) {
                since = System.nanoTime();
            }
        }

        /** Charges bytes unconditionally, because they are already allocated or cannot be refused. */
        public synchronized void add(long bytes) {
            if (closed && (bytes > 0 || held == 0)) {
                return;
            }
            if (held + heldInBlocks + bytes > UNCOUNTED) {
                startGracePeriod();
            }
            long before = counted();
            held += bytes;
            long more = counted() - before;
            if (more != 0) {
                reserved.addAndGet(more);
            }
        }

        /** Releases reserved bytes. */
        public void release(long bytes) {
            add(-bytes);
        }

        /** {@return the total that the connection may hold now, including what it holds} */
        public synchronized long currentLimit() {
            long free = limit - reserved.get() + counted() + heldInBlocks;
            return Math.max(
                    UNCOUNTED,
                    authenticated
                            ? free / 3 * 2
                            : free - limit / UNAUTHENTICATED_DIVISOR * (UNAUTHENTICATED_DIVISOR - 1));
        }

        /**
         * {@return whether the connection is over its limit after the grace period, and should be aborted}
         *
         * @param now the current {@link System#nanoTime}
         */
        public synchronized boolean isOverLimit(long now) {
            return now - since > GRACE_PERIOD_NANOS && held + heldInBlocks > currentLimit();
        }

        /** Releases everything and rejects further reservations. */
        @Override
        public void close() {
            close(0);
        }

        /**
         * Closes the share, but keeps {@code working} bytes charged in full for requests that the service is still
         * processing. They release them when done. Otherwise a client could evade the limit by repeatedly sending and
         * disconnecting.
         */
        public synchronized void close(long working) {
            long before = counted();
            held = working;
            closed = true;
            reserved.addAndGet(counted() - before);
        }

        private long counted() {
            return Math.max(0, held - (closed ? 0 : UNCOUNTED));
        }
    }
}
