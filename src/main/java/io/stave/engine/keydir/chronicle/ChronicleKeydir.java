package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.Location;
import java.util.function.Consumer;

/**
 * The keydir with whole keys: 32 Chronicle Maps off the heap, of which the first bits of a fingerprint choose one. The
 * map compares keys, so two of them are never confused.
 *
 * <h2>Concurrency</h2>
 *
 * <pre>
 *   reader                          writer, holding the shard's monitor
 *   m = map, once                   look up; full: copy all into a larger map, map = that, retire the old one
 *   look up in m                    put or remove
 * </pre>
 *
 * <p><b>Readers</b> take no monitor. While an entry is copied or changed, the library locks the segment of the map that
 * the key belongs to, shared for readers and exclusively for a writer, and others spin. So readers wait for a copy of
 * some bytes, as with the stamps of the compact keydir, and never for a system call, growth or a slow reader (I11).
 *
 * <p><b>Growth</b> copies the map before it is full by the number of its keys or by their bytes. Nobody changes the old
 * map from the beginning of the copy on. A reader that still has it finds what was true then, and no change is
 * acknowledged before the new map is in place, so its read takes effect before that change. Writers of the shard wait
 * for the copy, a 32nd of the keydir.
 *
 * <p><b>Retired maps</b> are freed by their owner when no reader can be using them any more.
 */
public final class ChronicleKeydir implements Keydir {

    private static final int SHARD_BITS = 5;

    private final Shard[] shards;

    ChronicleKeydir(Shard[] shards) {
        this.shards = shards;
    }

    static Shard[] create(Maps maps) {
        Shard[] shards = new Shard[1 << SHARD_BITS];
        for (int i = 0; i < shards.length; i++) {
            shards[i] = new Shard(maps);
        }
        return shards;
    }

    static int indexOf(long high) {
        return (int) (high >>> Long.SIZE - SHARD_BITS);
    }

    private Shard shard(long high) {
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
    public boolean replace(long high, int low, Key key, int segment, int offset, int newSegment, int newOffset) {
        return shard(high).replace(key, segment, offset, newSegment, newOffset);
    }

    @Override
    public long count() {
        long count = 0;
        for (Shard shard : shards) {
            count += shard.count();
        }
        return count;
    }

    @Override
    public long bytes() {
        long bytes = 0;
        for (Shard shard : shards) {
            bytes += shard.bytes();
        }
        return bytes;
    }

    @Override
    public double load() {
        long entries = 0;
        for (Shard shard : shards) {
            entries += shard.entries();
        }
        return entries == 0 ? 0 : (double) count() / entries;
    }

    @Override
    public void forEach(int flags, Consumer<Location> visitor) {
        for (Shard shard : shards) {
            shard.forEach(flags, visitor);
        }
    }

    @Override
    public void close() {
        for (Shard shard : shards) {
            shard.close();
        }
    }
}
