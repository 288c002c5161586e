package io.stave.server.jvm;

/**
 * Every limit of the server that scales with the heap: a fraction of it, clamped to a range.
 *
 * <pre>
 * scope             sum, before clamping
 * server            54/64
 * each event loop    7/64
 * each shard        85/256     (a single server has one shard)
 * each peer          3/32
 * </pre>
 *
 * <p>These are limits, not reservations. Together they exceed the heap, but many bound the same bytes at different
 * stages: a queued write is also charged to the {@link #REQUESTS} of its connection. If the heap fills up anyway, the
 * server's memory guard closes connections.
 */
public enum HeapBudget {

    // Per server.

    /** Requests and responses of all connections. */
    REQUESTS(4),
    /** The connections themselves; each of the two protocols gets half. */
    CONNECTIONS(4),
    /** Writes that wait for the store of a single server. */
    WRITE_QUEUE(8, 4, 64),
    /** Keys that are tracked for expiry notifications. */
    EXPIRING_KEYS(16, 256),
    /** Handed-off writes that are superseded in the log, but not yet in the local replica. */
    SUPERSEDED_HAND_OFFS(16),
    /** Values that threads have read from the disk, until they are charged to a connection. */
    COLD_READS(16, 4, 128),
    SCRIPT_CACHE(64, 16),
    SCAN_CURSORS(64, 16),

    // Per event loop.

    /** The first bytes of HTTP bodies that wait for {@link #REQUESTS}. */
    WAITING_BODIES(32),
    /** Values that pipelined Redis commands rewrite at the same time. */
    REWRITTEN_VALUES(16),
    /** The Redis reply buffer that is reused without being charged to a connection. */
    REPLY_BUFFER(64, 4),

    // Per shard.

    /** Writes on their way to the leader. */
    PENDING_WRITES(4, 64),
    /** Writes that wait for the keys of a running script. */
    BLOCKED_WRITES(16, 64),
    /** Recent changes kept for watchers; also the size of one page of changes. */
    WATCHED_CHANGES(64, 4),
    /** Recent changes kept by a replica. */
    REPLICA_CHANGES(256, 2),

    // Per peer.

    /** A queue of messages between nodes. The minimum fits two of the largest log entries. */
    PEER_QUEUE(16, 8, 64),
    /** Pub/sub messages that wait to be forwarded. */
    FORWARDED_MESSAGES(32, 32),

    // Per operation or client.

    TRANSACTION_READS(16, 64),
    TRANSACTION_WRITES(8),
    SCRIPT_MEMORY(16, 256),
    SCRIPT_READS(16, 32),
    SCRIPT_WRITES(16),
    /** The results of a transaction that contains scripts. */
    SCRIPT_RESULTS(16, 32),
    /** The reply to {@code KEYS}. */
    KEYS_REPLY(16, 64),
    /** Pub/sub messages that one subscriber has not read. */
    UNREAD_MESSAGES(32, 32);

    private final int divisor;
    private final long minBytes;
    private final long maxBytes;

    HeapBudget(int divisor) {
        this(divisor, Integer.MAX_VALUE);
    }

    HeapBudget(int divisor, long maxMiB) {
        this(divisor, 0, maxMiB);
    }

    HeapBudget(int divisor, long minMiB, long maxMiB) {
        this.divisor = divisor;
        this.minBytes = minMiB << 20;
        this.maxBytes = maxMiB << 20;
    }

    /** {@return the maximum size of this JVM's heap, in bytes} */
    public static long heap() {
        return Runtime.getRuntime().maxMemory();
    }

    /** {@return the limit in this JVM} */
    public long bytes() {
        return bytes(heap());
    }

    long bytes(long heap) {
        return Math.max(minBytes, Math.min(maxBytes, heap / divisor));
    }
}
