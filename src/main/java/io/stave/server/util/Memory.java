package io.stave.server.util;

import io.stave.server.runtime.HeapBudget;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The memory that connections may hold, all protocols together: half requests, requests under way and their results,
 * answers that nobody has read, and whatever else lasts as long as the client likes.
 *
 * <p>Each connection has a {@link Share}. Before it keeps something it {@linkplain Share#take takes} as many bytes, and
 * {@linkplain Share#give gives} them back when that is gone; what it still has when it ends, {@link Share#close} gives
 * back. If it may not take more, it refuses the request, waits, or ends the connection, whatever suits the protocol.
 * About once a second somebody ends the connections that are {@linkplain Share#isGreedy greedy}.
 *
 * <p>So nobody can take everything. A connection may hold at most twice as much as it leaves free; those who hold more
 * than that when others have come have some seconds to finish. The first {@link #UNCOUNTED} bytes of each are never
 * refused: with them a client says who he is, a probe is answered, and a short request done. Who has not said who he is
 * gets more only while little is taken.
 */
public final class Memory {

    /** What a connection may hold without being counted, in bytes. */
    public static final int UNCOUNTED = 4 << 10;

    /** Up to so many bytes a request of HTTP does not ask. */
    public static final int SMALL = 64 << 10;

    /** About what the objects of an idle connection take, in bytes; with HTTP/2 and TLS more, but few are idle then. */
    private static final int CONNECTION = 6 << 10;

    /** HTTP, which includes gRPC, and Redis. */
    private static final int PROTOCOLS = 2;

    private static final int STRANGERS_PART = 4;

    /** More than that in the buffers of a connection makes nothing faster. */
    private static final int LONGEST_BUFFER = 64 << 10;

    private static final int MANY_CONNECTIONS = 10_000;

    /** For so long a connection may hold more than it could take by now: a long request that arrives needs less. */
    private static final long GRACE = TimeUnit.SECONDS.toNanos(5);

    private final long limit;
    private final AtomicLong taken = new AtomicLong();

    /** A quarter of the heap. */
    public Memory() {
        this(HeapBudget.REQUESTS.bytes());
    }

    /** So many bytes. */
    public Memory(long limit) {
        this.limit = limit;
    }

    /** {@return how many connections each protocol can have with this heap} */
    public static int connections() {
        long most = HeapBudget.CONNECTIONS.bytes() / PROTOCOLS / (CONNECTION + UNCOUNTED);
        return (int) Math.min(Integer.MAX_VALUE, most);
    }

    /**
     * {@return up to how many bytes a connection may leave unread, and as many unsent, before it is no longer served:
     * so few that all of them have space for that}
     */
    public int buffer() {
        return (int) Math.max(UNCOUNTED, Math.min(LONGEST_BUFFER, limit / Math.min(connections(), MANY_CONNECTIONS)));
    }

    /** {@return what is taken now, in bytes} */
    public long taken() {
        return taken.get();
    }

    /** {@return what one connection can hold in bytes while the others hold nothing: what needs more never fits} */
    public long most() {
        return limit / 3 * 2;
    }

    /** {@return whether there is so much; if so, it has to be given back} For what belongs to no connection. */
    public boolean take(long bytes) {
        if (taken.addAndGet(bytes) <= limit) {
            return true;
        }
        taken.addAndGet(-bytes);
        return false;
    }

    /** Gives back what was taken. */
    public void give(long bytes) {
        taken.addAndGet(-bytes);
    }

    /** {@return the share of a new connection, whose client is not known yet} */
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

    /** What one connection holds. May be used by several threads. */
    public final class Share implements AutoCloseable {

        // Guarded by this.
        private long held;
        private long heldInBlocks;
        private boolean known;
        private boolean closed;

        /** Since when it has been counted, as {@link System#nanoTime}. */
        private long since;

        private Share() {}

        /** Says whether the client has said who he is, or need not. */
        public synchronized void known(boolean is) {
            known = is;
        }

        /** {@return whether the connection may hold so many bytes more; if so, it does from now on} */
        public synchronized boolean take(long bytes) {
            if (closed || (bytes > 0 && held + heldInBlocks + bytes > most())) {
                return false;
            }
            add(bytes);
            return true;
        }

        /** {@return whether the connection may hold the block} If so, it must give it back, even after closing. */
        public synchronized boolean take(Block block) {
            startGracePeriod();
            heldInBlocks += block.bytes;
            if (block.holders.getAndIncrement() == 0) {
                taken.addAndGet(block.bytes);
            }
            if (closed || held + heldInBlocks > most()) {
                give(block);
                return false;
            }
            return true;
        }

        /** Gives back a block. Its memory is free once its last holder has done so. */
        public synchronized void give(Block block) {
            heldInBlocks -= block.bytes;
            if (block.holders.decrementAndGet() == 0) {
                taken.addAndGet(-block.bytes);
            }
        }

        /** Called before the share grows: the grace period runs from when it last held little. */
        private void startGracePeriod() {
            if (held + heldInBlocks <= UNCOUNTED) {
                since = System.nanoTime();
            }
        }

        /** Takes note of what the connection holds in any case, for it was asked too late or cannot be refused. */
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
                taken.addAndGet(more);
            }
        }

        /** Gives back some of what was taken. */
        public void give(long bytes) {
            add(-bytes);
        }

        /** {@return how many bytes the connection may hold now, with those that it holds} */
        public synchronized long most() {
            long free = limit - taken.get() + counted() + heldInBlocks;
            return Math.max(UNCOUNTED, known ? free / 3 * 2 : free - limit / STRANGERS_PART * (STRANGERS_PART - 1));
        }

        /**
         * {@return whether the connection has held much for some seconds, and others need it: it should be ended}
         *
         * @param now {@link System#nanoTime}
         */
        public synchronized boolean isGreedy(long now) {
            return now - since > GRACE && held + heldInBlocks > most();
        }

        /** The connection has ended: gives back everything, and takes nothing more. */
        @Override
        public void close() {
            close(0);
        }

        /**
         * Likewise, but for what requests still hold that the service works on: they give it back when they are done,
         * or a client could send them and leave, again and again. Of this all is counted.
         */
        public synchronized void close(long working) {
            long before = counted();
            held = working;
            closed = true;
            taken.addAndGet(counted() - before);
        }

        private long counted() {
            return Math.max(0, held - (closed ? 0 : UNCOUNTED));
        }
    }
}
