package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.Location;
import java.util.function.Consumer;

/**
 * A keydir that stores full keys, so fingerprint collisions cannot affect it. It consists of 32 off-heap Chronicle
 * Maps, selected by the top bits of the fingerprint.
 *
 * <h2>Concurrency</h2>
 *
 * <pre>
 *   reader                          writer, holding the shard's lock
 *   m = map, read once              look up; if full, copy to a larger map, publish it, retire the old one
 *   look up in m                    put or remove
 * </pre>
 *
 * <p><b>Readers</b> do not take that lock. Chronicle Map holds a read-write spin lock on the key's map segment while an
 * entry is read or changed. As with the compact keydir's seqlock, readers wait only for a copy of a few bytes, never
 * for a system call, a resize or a slow reader (I11).
 *
 * <p><b>Resizing</b> copies the map before it runs out of entries or key space. The old map is immutable from the start
 * of the copy, and no write is acknowledged until the new map is published, so a read of the old map linearizes before
 * any such write. Writers to the shard wait for the copy, which covers 1/32 of the keydir.
 *
 * <p><b>Retired maps</b> are freed once no reader can still be using them.
 */
public final class ChronicleKeydir implements KeyDirectory {

    private static final int SHARD_BITS = 5;

    private final ChronicleShard[] shards;

    ChronicleKeydir(ChronicleShard[] shards) {
        this.shards = shards;
    }

    static ChronicleShard[] create(MapAllocator maps) {
        ChronicleShard[] shards = new ChronicleShard[1 << SHARD_BITS];
        for (int i = 0; i < shards.length; i++) {
            shards[i] = new ChronicleShard(maps);
        }
        return shards;
    }

    static int indexOf(long high) {
        return (int) (high >>> (Long.SIZE - SHARD_BITS));
    }

    private ChronicleShard shard(long high) {
        return shards[indexOf(high)];
    }

    @Override
    public boolean find(long high, int low, Key key, Location out) {
        return shard(high).find(key, out);
    }

    @Override
    public boolean put(long high, int low, Key key, int segment, int offset, int length, int flags, Location previous) {
        return shard(high).put(key, segment, Location.pack(offset, length, flags), previous);
    }

    @Override
    public boolean remove(long high, int low, Key key, Location previous) {
        return shard(high).remove(key, previous);
    }

    @Override
    public boolean removeIf(long high, int low, Key key, int segment, int offset, Location previous) {
        return shard(high).removeIf(key, segment, offset, previous);
    }

    @Override
    public boolean replace(
            long high, int low, Key key, int segment, int offset, int newSegment, int newOffset, int newLength) {
        return shard(high).replace(key, segment, offset, newSegment, newOffset, newLength);
    }

    @Override
    public long count() {
        long count = 0;
        for (ChronicleShard shard : shards) {
            count += shard.count();
        }
        return count;
    }

    @Override
    public long bytes() {
        long bytes = 0;
        for (ChronicleShard shard : shards) {
            bytes += shard.bytes();
        }
        return bytes;
    }

    @Override
    public double load() {
        long entries = 0;
        for (ChronicleShard shard : shards) {
            entries += shard.entries();
        }
        return entries == 0 ? 0 : (double) count() / entries;
    }

    @Override
    public void forEach(int flags, Consumer<Location> visitor) {
        for (ChronicleShard shard : shards) {
            shard.forEach(flags, visitor);
        }
    }

    @Override
    public void close() {
        for (ChronicleShard shard : shards) {
            shard.close();
        }
    }
}
