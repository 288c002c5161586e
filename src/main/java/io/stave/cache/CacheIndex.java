package io.stave.cache;

import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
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
    synchronized @Nullable Node add(Node node, @Nullable CacheKey opaqueKey) {
        remove(byId.get(ByteBuffer.wrap(node.id)));
        byId.put(ByteBuffer.wrap(node.id), node);
        bytes += node.bytes;
        peakSize = Math.max(peakSize, byId.size());
        if (node.expiry != StoredEntry.NEVER) {
            byExpiry.add(node);
        }
        return opaqueKey == null ? null : attach(node, opaqueKey);
    }

    /**
     * Makes a stored entry findable by its opaque key, without changing its recency. If another entry has an equal key,
     * the older of the two is removed and returned.
     */
    synchronized @Nullable Node restore(Node node, CacheKey opaqueKey) {
        Node known = byId.get(ByteBuffer.wrap(node.id));
        return known == null ? add(node, opaqueKey) : attach(known, opaqueKey);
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

    synchronized @Nullable Node find(CacheKey key) {
        return key.isOpaque() ? byKey.get(key) : byId.get(ByteBuffer.wrap(key.id()));
    }

    synchronized void markUsed(Node node) {
        ByteBuffer id = ByteBuffer.wrap(node.id);
        if (byId.remove(id, node)) {
            byId.put(id, node);
        }
    }

    /** Does nothing if the node has been replaced. */
    synchronized void remove(@Nullable Node node) {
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
    }

    synchronized void remove(byte[] id, long version) {
        Node node = byId.get(ByteBuffer.wrap(id));
        if (node != null && node.version == version) {
            remove(node);
        }
    }

    synchronized @Nullable Node nextToExpire() {
        return byExpiry.isEmpty() ? null : byExpiry.first();
    }

    /** Removes and returns the least recently used entry if the total size exceeds the limit. */
    synchronized @Nullable Node evict(long maxBytes) {
        Node eldest = bytes > maxBytes ? byId.values().iterator().next() : null;
        remove(eldest);
        return eldest;
    }

    synchronized long bytes() {
        return bytes;
    }

    synchronized int size() {
        return byId.size();
    }

    synchronized void clear() {
        byId = new LinkedHashMap<>();
        byKey = new HashMap<>();
        byExpiry.clear();
        bytes = 0;
        peakSize = 0;
    }
}
