package io.stave.cli.inspect;

import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactFeed;
import io.stave.engine.keydir.CompactFiller;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;
import java.nio.ByteBuffer;
import java.util.IdentityHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * An off-heap index of each key's newest record, built from the records themselves. Uses about 28 bytes per key. All
 * records must be offered before the first query.
 */
final class NewestRecords implements AutoCloseable {

    private final KeyHash hash;
    private final Tables tables;
    private final CompactFiller filler;
    private final CompactFeed feed;
    private final Fingerprint fingerprint = new Fingerprint();
    private final Location location = new Location();
    private @Nullable CompactKeydir newest;

    NewestRecords(StoreDirectory directory, Manifest manifest) {
        this.tables = new Tables(directory);
        this.hash = manifest.secret().hash();
        this.filler = new CompactFiller(tables);
        this.feed = filler.feed(lost -> {});
    }

    /** Adds a record. If a key's latest record is a tombstone, none of its records counts as newest. */
    void offer(byte[] key, long version, boolean tombstone, long segment, long offset, int length) {
        hash.hash(key, 0, key.length, fingerprint);
        feed.offer(fingerprint.high, fingerprint.low, version, tombstone, (int) segment, (int) offset, length, 0);
    }

    /** Returns whether a record is its key's newest. The first call finishes building the index. */
    boolean isNewest(byte[] key, long segment, long offset) {
        CompactKeydir found = newest;
        if (found == null) {
            feed.flush();
            found = filler.finish();
            newest = found;
        }
        hash.hash(key, 0, key.length, fingerprint);
        return found.find(fingerprint.high, fingerprint.low, location)
                && location.segment == (int) segment
                && location.offset == offset;
    }

    /** Returns the Bloom filter hash of the most recently offered or queried key. */
    long filterFingerprint() {
        return fingerprint.high;
    }

    @Override
    public void close() {
        tables.close();
    }

    /** Allocates the off-heap tables. */
    private static final class Tables implements TableMemory {
        private final StoreDirectory directory;

        @SuppressWarnings("IdentityHashMapUsage") // buffers are keyed by identity, not content
        private final Map<ByteBuffer, Mapping> mappings = new IdentityHashMap<>();

        Tables(StoreDirectory directory) {
            this.directory = directory;
        }

        @Override
        public synchronized ByteBuffer allocate(int bytes) {
            Mapping mapping = directory.allocate(bytes);
            ByteBuffer table = mapping.buffer();
            mappings.put(table, mapping);
            return table;
        }

        @Override
        public synchronized void retire(ByteBuffer table) {
            Mapping mapping = mappings.remove(table);
            if (mapping != null) {
                mapping.release();
            }
        }

        synchronized void close() {
            mappings.values().forEach(Mapping::release);
            mappings.clear();
        }
    }
}
