package io.stave.cache;

import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The on-heap index of a cache's entries. It orders them by recency for eviction and by expiry for cleanup, and looks
 * up <i>opaque</i> keys, which only their own {@code equals} method can compare (see {@link CacheKeys}). It covers
 * every entry of a size-limited cache, and otherwise only entries with opaque keys. Does no I/O.
 *
 * <p>A node is added after its write and records that write's version, so a delete that is conditional on the version
 * needs no key lock.
 */
final class CacheIndex {
    private static final int MIN_SHRINK_SIZE = 1024;

    private final ReentrantLock lock = new ReentrantLock();

    /** Least recently used first. */
    private Map<ByteBuffer, Node> byId = new LinkedHashMap<>();

    private Map<CacheKey, Node> byKey = new HashMap<>();
    private final NavigableSet<Node> byExpiry =
            new TreeSet<>(Comparator.<Node>comparingLong(node -> node.expiry).thenComparingLong(node -> node.version));
    private long bytes;
    private int peakSize;

    static final class Node {
        final byte[] id;
        final long version;
        final long bytes;
        final long expiry;
        private @Nullable CacheKey opaqueKey;

        Node(byte[] id, long version, long valueLength, long expiry) {
            this.id = id;
            this.version = version;
            this.bytes = id.length + valueLength;
            this.expiry = expiry;
        }
    }

    /**
     * Adds a node as the most recently used. Returns the node that it displaces, if an equal key had a different ID.
     */
    @Nullable
    Node add(Node node, @Nullable CacheKey opaqueKey) {
        lock.lock();
        try {
            remove(byId.get(ByteBuffer.wrap(node.id)));
            byId.put(ByteBuffer.wrap(node.id), node);
            bytes += node.bytes;
            peakSize = Math.max(peakSize, byId.size());
            if (node.expiry != StoredEntry.NEVER) {
                byExpiry.add(node);
            }
            return opaqueKey == null ? null : attach(node, opaqueKey);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Makes a stored entry findable by its opaque key, without changing its recency. If another entry has an equal key,
     * the older of the two is removed and returned.
     */
    @Nullable
    Node restore(Node node, CacheKey opaqueKey) {
        lock.lock();
        try {
            Node known = byId.get(ByteBuffer.wrap(node.id));
            return known == null ? add(node, opaqueKey) : attach(known, opaqueKey);
        } finally {
            lock.unlock();
        }
    }

    private @Nullable Node attach(Node node, CacheKey opaqueKey) {
        Node rival = byKey.get(opaqueKey);
        if (rival != null && rival.version > node.version) {
            remove(node);
            return node;
        } else if (rival == node) {
            return null;
        }
        remove(rival);
        node.opaqueKey = opaqueKey;
        byKey.put(opaqueKey, node);
        return rival;
    }

    @Nullable
    Node find(CacheKey key) {
        lock.lock();
        try {
            return key.isOpaque() ? byKey.get(key) : byId.get(ByteBuffer.wrap(key.id()));
        } finally {
            lock.unlock();
        }
    }

    void markUsed(Node node) {
        lock.lock();
        try {
            ByteBuffer id = ByteBuffer.wrap(node.id);
            if (byId.remove(id, node)) {
                byId.put(id, node);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Does nothing if the node has been replaced. */
    void remove(@Nullable Node node) {
        lock.lock();
        try {
            if (node == null || !byId.remove(ByteBuffer.wrap(node.id), node)) {
                return;
            }
            bytes -= node.bytes;
            byExpiry.remove(node);
            if (node.opaqueKey != null) {
                byKey.remove(node.opaqueKey);
            }
            if (peakSize > MIN_SHRINK_SIZE && byId.size() < peakSize / 8) {
                // Hash tables do not shrink by themselves.
                byId = new LinkedHashMap<>(byId);
                byKey = new HashMap<>(byKey);
                peakSize = byId.size();
            }
        } finally {
            lock.unlock();
        }
    }

    void remove(byte[] id, long version) {
        lock.lock();
        try {
            Node node = byId.get(ByteBuffer.wrap(id));
            if (node != null && node.version == version) {
                remove(node);
            }
        } finally {
            lock.unlock();
        }
    }

    @Nullable
    Node nextToExpire() {
        lock.lock();
        try {
            return byExpiry.isEmpty() ? null : byExpiry.first();
        } finally {
            lock.unlock();
        }
    }

    /** Removes and returns the least recently used entry if the total size exceeds the limit. */
    @Nullable
    Node evict(long maxBytes) {
        lock.lock();
        try {
            Node eldest = bytes > maxBytes ? byId.values().iterator().next() : null;
            remove(eldest);
            return eldest;
        } finally {
            lock.unlock();
        }
    }

    long bytes() {
        lock.lock();
        try {
            return bytes;
        } finally {
            lock.unlock();
        }
    }

    int size() {
        lock.lock();
        try {
            return byId.size();
        } finally {
            lock.unlock();
        }
    }

    void clear() {
        lock.lock();
        try {
            byId = new LinkedHashMap<>();
            byKey = new HashMap<>();
            byExpiry.clear();
            bytes = 0;
            peakSize = 0;
        } finally {
            lock.unlock();
        }
    }
}
