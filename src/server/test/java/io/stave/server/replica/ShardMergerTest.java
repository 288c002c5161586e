package io.stave.server.replica;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.stave.Durability;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SplitShard;
import io.stave.server.service.Condition;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a standalone server that starts from a cluster's data. */
class ShardMergerTest {

    private static final NamespacedKey KEY = NamespacedKey.of(Namespace.DEFAULT, new byte[] {1});
    private static final NamespacedKey OTHER = NamespacedKey.of(Namespace.DEFAULT, new byte[] {2});
    private static final long HOUR = TimeUnit.HOURS.toMillis(1);

    @TempDir
    private Path directory;

    /** Creates a replica that has applied these commands, one hour apart. */
    private Path replica(long start, Command... commands) {
        Path data = directory.resolve("replica");
        try (Replica replica = new Replica(data, unused -> new CompletableFuture<>(), Runnable::run)) {
            for (int i = 0; i < commands.length; i++) {
                byte[] entry = TransactionCodec.encode(ServiceTransaction.of(commands[i]));
                TransactionCodec.stamp(entry, start + i * HOUR);
                assertInstanceOf(Attempt.Done.class, replica.apply(1 + i, ByteBuffer.wrap(entry)));
            }
            replica.commit();
        }
        return data;
    }

    private static @Nullable Value get(Path store, NamespacedKey key) {
        try (StandaloneService server = StandaloneService.open(store, Durability.OS, Map.of())) {
            return server.get(key, Consistency.QUORUM).join();
        }
    }

    private Path merged(Path shard) {
        Path all = directory.resolve("all");
        ShardMerger.add(shard, true, all, added -> {});
        return all;
    }

    private static Put put(long expiry) {
        return new Put(KEY, new byte[1], null, expiry, Condition.NONE, false);
    }

    @Test
    void mergingShardsTakesClusterWideSettingsFromTheMetadataShard() {
        NamespacedKey scripts = NamespacedKey.clusterRecord("scripts");
        NamespacedKey events = NamespacedKey.clusterRecord("notify-keyspace-events");
        NamespacedKey removed = NamespacedKey.clusterRecord("removed/a");
        Path shard = replica(
                HOUR, new Put(scripts, new byte[] {1}), new Put(events, new byte[] {2}), new Put(removed, new byte[1]));
        Path all = directory.resolve("all");

        ShardMerger.add(shard, false, all, added -> {});
        assertNull(get(all, scripts));

        ShardMerger.add(shard, true, all, added -> {});
        assertArrayEquals(new byte[] {1}, get(all, scripts).bytes());
        assertArrayEquals(new byte[] {2}, get(all, events).bytes());
        assertNull(get(all, removed));
    }

    /** The nodes' clocks were fast. */
    @Test
    void mergingShardsDoesNotReviveExpiredKeys() {
        long now = System.currentTimeMillis();
        Path all = merged(replica(now, put(now + HOUR), new Put(OTHER, new byte[1])));
        assertNull(get(all, KEY));
        assertNotNull(get(all, OTHER));
    }

    /** A client may hold a lock with a version that only one of the shards has reached. */
    @Test
    void mergedStoreContinuesFromTheHighestVersionOfAllShards() {
        Path all = merged(replica(HOUR, put(Value.NEVER), put(Value.NEVER), put(Value.NEVER)));
        Path newer = directory.resolve("newer");
        try (Replica replica = new Replica(newer, unused -> new CompletableFuture<>(), Runnable::run)) {
            replica.skipTo(1);
        }
        ShardMerger.add(newer, false, all, added -> {});
        try (Replica replica = new Replica(all, unused -> new CompletableFuture<>(), Runnable::run)) {
            assertEquals(3, replica.applied());
        }
    }

    /** They belong to another shard, which may have deleted them since. */
    @Test
    void mergingShardsIgnoresKeysThatMovedAwayInASplit() {
        Slots given = new Slots(0, Slots.of(KEY) + 1);
        assertNull(get(merged(replica(HOUR, put(Value.NEVER), new SplitShard(2, given, List.of("a")))), KEY));
    }

    /** Log time was behind the wall clock. */
    @Test
    void clusterDataOpenedStandaloneKeepsTheRemainingTtls() {
        long now = System.currentTimeMillis();
        byte[] behind = ByteBuffer.allocate(Long.BYTES).putLong(2 * HOUR).array();
        Value value = get(replica(now, put(now + 9 * HOUR), new Put(ExpiryTimeBase.BEHIND, behind)), KEY);
        assertNotNull(value);
        assertEquals(now + 11 * HOUR, value.expiry());
    }

    /** By the wall clock they expired long ago, so the store would have dropped them on open. */
    @Test
    void clusterDataOpenedStandaloneKeepsKeysIfLogTimeLaggedFarBehind() {
        long now = System.currentTimeMillis();
        byte[] behind = ByteBuffer.allocate(Long.BYTES).putLong(10 * HOUR).array();
        Value value = get(replica(now - 10 * HOUR, put(now - 7 * HOUR), new Put(ExpiryTimeBase.BEHIND, behind)), KEY);
        assertNotNull(value);
        assertEquals(now + 3 * HOUR, value.expiry());
    }
}
