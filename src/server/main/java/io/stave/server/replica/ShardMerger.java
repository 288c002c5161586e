package io.stave.server.replica;

import io.stave.BatchResult;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Set;
import java.util.function.LongConsumer;

/**
 * Merges a cluster's shards into one store, from which a standalone server or a new cluster can start. It copies only
 * the keys in each shard's slots and their related records, since replicas may still hold keys that have moved.
 */
public final class ShardMerger {

    /** The size of a write batch. */
    private static final long BATCH_BYTES = 256 << 10;

    /** Present during an expiry conversion. Holds the last store version that needs converting. */
    private static final NamespacedKey CONVERSION_MARKER = NamespacedKey.clusterRecord("times");

    /** Internal records that clients set and that apply to all shards. The others describe the old cluster. */
    private static final Set<NamespacedKey> SETTINGS =
            Set.of(NamespacedKey.clusterRecord("scripts"), NamespacedKey.clusterRecord("notify-keyspace-events"));

    private ShardMerger() {}

    /**
     * Adds a shard. Safe to repeat after an interruption.
     *
     * @param shard a replica's store that is not in use
     * @param home whether it is the shard that stores internal records; another may have stale copies from a split
     * @param into the merged store, created if missing
     * @param progress periodically receives the bytes added so far
     */
    public static void add(Path shard, boolean home, Path into, LongConsumer progress) {
        Options options = options();
        try (Stave from = Stave.open(shard, options);
                Snapshot data = from.snapshot();
                Stave to = Stave.open(into, options)) {
            ReplicaState state = ReplicaState.of(from);
            BatchEncoder encoder = new BatchEncoder(Integer.MAX_VALUE);
            ApplyBatch batch = begin(to);
            long added = 0;
            try (Snapshot.Cursor<Entry> entries = data.entriesInDiskOrder()) {
                while (entries.hasNext()) {
                    Entry entry = entries.next();
                    NamespacedKey owner = ChunkedValues.owner(entry, data);
                    Value value = value(entry);
                    boolean owned = owner.isInternal()
                            ? home && SETTINGS.contains(owner)
                            : state.slots().has(owner);
                    if (owned && !value.hasExpired(state.time())) {
                        var unused = batch.put(NamespacedKey.ofStored(entry.key()), value.ahead(state.behind()));
                    }
                    if (batch.bytes() >= BATCH_BYTES) {
                        BatchResult unused = to.apply(batch.batch(encoder));
                        added += batch.bytes();
                        progress.accept(added);
                        batch = begin(to);
                    }
                }
            }
            BatchResult unused = to.apply(batch.batch(encoder));
            // Versions continue after the highest of all shards.
            if (state.version() > ReplicaState.of(to).version()) {
                long unusedVersion = to.put(
                        ReplicaState.APPLIED.stored(),
                        state.at(state.version(), state.time() + state.behind()).applied());
            }
            to.sync();
        }
    }

    /** Freezes the store's clock, because expiry is evaluated by the shard's log time. */
    private static Options options() {
        return Options.defaults()
                .durability(Durability.OS)
                .mergePolicy(MergePolicy.manual())
                .snapshotBytes(Long.MAX_VALUE) // a conversion may rewrite every key
                .clock(InstantSource.fixed(Instant.EPOCH));
    }

    /**
     * Converts a replica's expiries from log time to wall-clock time, so that a standalone server can start from a
     * cluster's backup. Must be called again after an interruption.
     */
    public static void convertExpiriesToWallClock(Path replica) {
        try (Stave store = Stave.open(replica, options())) {
            ReplicaState state = ReplicaState.of(store);
            byte[] begun = store.get(CONVERSION_MARKER.stored());
            long last = begun == null
                    ? store.stats().lastVersion()
                    : ByteBuffer.wrap(begun).getLong();
            long unusedVersion = store.put(
                    CONVERSION_MARKER.stored(),
                    ByteBuffer.allocate(Long.BYTES).putLong(last).array());
            BatchEncoder encoder = new BatchEncoder(Integer.MAX_VALUE);
            ApplyBatch batch = begin(store);
            try (Snapshot data = store.snapshot();
                    Snapshot.Cursor<Entry> entries = data.entriesInDiskOrder()) {
                while (entries.hasNext()) {
                    Entry entry = entries.next();
                    Value value = entry.version() <= last ? value(entry) : null; // the marker is not an encoded value
                    if (value != null && value.expiry() != Value.NEVER && !value.hasExpired(state.time())) {
                        var unused = batch.put(NamespacedKey.ofStored(entry.key()), value.ahead(state.behind()));
                    }
                    if (batch.bytes() >= BATCH_BYTES) {
                        BatchResult unused = store.apply(batch.batch(encoder));
                        batch = begin(store);
                    }
                }
            }
            var unusedBehind = batch.delete(ExpiryTimeBase.BEHIND);
            var unusedBegun = batch.delete(CONVERSION_MARKER);
            BatchResult unusedToo = store.apply(batch.batch(encoder)
                    .put(
                            ReplicaState.APPLIED.stored(),
                            state.at(state.index(), state.time() + state.behind())
                                    .applied()));
            store.sync();
        }
    }

    private static ApplyBatch begin(Stave to) {
        return new LocalApplyBatch(to, new QuotaUsage(new QuotaShares(Map.of())), 0, 0);
    }

    /** Decodes a value with an explicit version, since the record's version changes when it is copied. */
    private static Value value(Entry entry) {
        return NamespacedKey.ofStored(entry.key()).isPlain()
                ? Value.of(entry.value(), null, 0, Value.NEVER, 0)
                : ValueCodec.decode(ByteBuffer.wrap(entry.value()), entry.version());
    }
}
