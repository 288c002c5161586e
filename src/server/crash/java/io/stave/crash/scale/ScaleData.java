package io.stave.crash.scale;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.server.replica.ReplicaState;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Random;

/** Writes a server's keys directly into its store, which is far faster than sending them. */
final class ScaleData {

    static final int VALUE_BYTES = Integer.getInteger("stave.scale.bytes", 100);

    /** The prefix of the keys that clients use. */
    static final String PREFIX = "key";

    private static final int BATCH_BYTES = 1 << 20;

    private ScaleData() {}

    /** Creates the store of a standalone server. */
    static void create(Path store, int keys) throws IOException {
        StandaloneService.open(Files.createDirectories(store), Durability.OS, Map.of())
                .close();
        add(store, PREFIX, keys, Value.NEVER);
    }

    /** Adds keys to a stopped server's store. The records are the same on every replica. */
    static void add(Path directory, String prefix, int keys, long expiry) {
        byte[] bytes = new byte[VALUE_BYTES];
        new Random(1).nextBytes(bytes);
        ByteBuffer value = ByteBuffer.allocate(ValueCodec.MAX_OVERHEAD + VALUE_BYTES);
        ValueCodec.encode(Value.of(bytes, null, 1, expiry, 0), 1, value);
        value.flip();
        WriteOptions options = expiry == Value.NEVER
                ? WriteOptions.defaults()
                : WriteOptions.defaults().expiry(Instant.ofEpochMilli(expiry));
        try (Stave store = open(directory)) {
            Batch batch = new Batch();
            for (int i = 0; i < keys; i++) {
                NamespacedKey key =
                        NamespacedKey.of(Namespace.DEFAULT, (prefix + i).getBytes(StandardCharsets.US_ASCII));
                batch.put(ByteBuffer.wrap(key.stored()), value.duplicate(), options);
                if (batch.bytes() >= BATCH_BYTES || i == keys - 1) {
                    var unused = store.apply(batch);
                    batch.clear();
                }
            }
        }
    }

    /** The log time of a stopped replica. */
    static long logTime(Path directory) {
        try (Stave store = open(directory)) {
            return ReplicaState.of(store).time();
        }
    }

    /** Freezes the clock, since a replica's keys expire by log time. */
    private static Stave open(Path directory) {
        return Stave.open(
                directory,
                Options.defaults()
                        .durability(Durability.OS)
                        .mergePolicy(MergePolicy.manual())
                        .clock(InstantSource.fixed(Instant.EPOCH)));
    }
}
