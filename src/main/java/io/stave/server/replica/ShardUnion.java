package io.stave.server.replica;

import io.stave.BatchResult;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.service.Key;
import io.stave.server.service.Times;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Set;
import java.util.function.LongConsumer;

/**
 * Brings the data of a cluster's shards together in one store, with which a server on its own or another cluster can
 * begin. Of each shard it takes the keys in its slots, and what belongs to them: replicas may still have others.
 */
public final class ShardUnion {

    /** So many bytes are written together. */
    private static final long BATCH_BYTES = 256 << 10;

    /** Up to which version of the store the expiries are to be changed, while that is being done. */
    private static final Key BEGUN = Key.ofServers("times");

    /** Service records that clients set and that apply to all shards. The others describe the old cluster. */
    private static final Set<Key> SETTINGS = Set.of(Key.ofServers("scripts"), Key.ofServers("notify-keyspace-events"));

    private ShardUnion() {}

    /**
     * Adds a shard. Where that was cut short, it can be done again.
     *
     * @param shard the store of a replica, which nobody else uses
     * @param home whether it is the shard that stores service records; another may have stale copies from a split
     * @param into the store with all shards, which is made if there is none
     * @param progress is told from time to time how many bytes of keys and values were added by then
     */
    public static void add(Path shard, boolean home, Path into, LongConsumer progress) {
        Options options = options();
        try (Stave from = Stave.open(shard, options);
                Snapshot data = from.snapshot();
                Stave to = Stave.open(into, options)) {
            ReplicaState state = ReplicaState.of(from);
            BatchEncoder encoder = new BatchEncoder(Integer.MAX_VALUE);
            Round round = begin(to);
            long added = 0;
            try (Snapshot.Cursor<Entry> entries = data.entries()) {
                while (entries.hasNext()) {
                    Entry entry = entries.next();
                    Key owner = LongValues.owner(entry, data);
                    Value value = value(entry);
                    boolean owned = owner.isOfService()
                            ? home && SETTINGS.contains(owner)
                            : state.slots().has(owner);
                    if (owned && !value.hasExpired(state.time())) {
                        var unused = round.put(Key.ofStored(entry.key()), value.ahead(state.behind()));
                    }
                    if (round.bytes() >= BATCH_BYTES) {
                        BatchResult unused = to.apply(round.batch(encoder));
                        added += round.bytes();
                        progress.accept(added);
                        round = begin(to);
                    }
                }
            }
            BatchResult unused = to.apply(round.batch(encoder));
            // Versions go on behind those of all shards.
            if (state.version() > ReplicaState.of(to).version()) {
                long unusedVersion = to.put(
                        ReplicaState.APPLIED.stored(),
                        state.at(state.version(), state.time() + state.behind()).applied());
            }
            to.sync();
        }
    }

    /** Nothing expires meanwhile: that is judged by the time of the shard's log. */
    private static Options options() {
        return Options.defaults()
                .durability(Durability.OS)
                .mergePolicy(MergePolicy.manual())
                .clock(InstantSource.fixed(Instant.EPOCH));
    }

    /**
     * Has the keys of a replica expire by the time of day, and not by that of its log. For the restored backup of a
     * cluster with which a server on its own begins. If it is ended in between, it is to be called again.
     */
    public static void setToTimeOfDay(Path replica) {
        try (Stave store = Stave.open(replica, options())) {
            ReplicaState state = ReplicaState.of(store);
            byte[] begun = store.get(BEGUN.stored());
            long last = begun == null
                    ? store.stats().lastVersion()
                    : ByteBuffer.wrap(begun).getLong();
            long unusedVersion = store.put(
                    BEGUN.stored(),
                    ByteBuffer.allocate(Long.BYTES).putLong(last).array());
            BatchEncoder encoder = new BatchEncoder(Integer.MAX_VALUE);
            Round round = begin(store);
            try (Snapshot data = store.snapshot();
                    Snapshot.Cursor<Entry> entries = data.entries()) {
                while (entries.hasNext()) {
                    Entry entry = entries.next();
                    Value value = entry.version() <= last ? value(entry) : null; // BEGUN has no such form
                    if (value != null && value.expiry() != Value.NEVER && !value.hasExpired(state.time())) {
                        var unused = round.put(Key.ofStored(entry.key()), value.ahead(state.behind()));
                    }
                    if (round.bytes() >= BATCH_BYTES) {
                        BatchResult unused = store.apply(round.batch(encoder));
                        round = begin(store);
                    }
                }
            }
            var unusedBehind = round.delete(Times.BEHIND);
            var unusedBegun = round.delete(BEGUN);
            BatchResult unusedToo = store.apply(round.batch(encoder)
                    .put(
                            ReplicaState.APPLIED.stored(),
                            state.at(state.index(), state.time() + state.behind())
                                    .applied()));
            store.sync();
        }
    }

    private static Round begin(Stave to) {
        return new LocalRound(to, new Usage(Map.of()), 0, 0);
    }

    /** With its version, which is else that of the record, and would change with it. */
    private static Value value(Entry entry) {
        return Key.ofStored(entry.key()).isPlain()
                ? Value.of(entry.value(), null, 0, Value.NEVER, 0)
                : StoredForm.decode(ByteBuffer.wrap(entry.value()), entry.version());
    }
}
