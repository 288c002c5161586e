package io.stave.server.replica;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.ValueTooLargeException;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Chunks;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * Makes a standalone server's records consistent again after {@code stave repair} has dropped some. Those that nothing
 * else depends on, such as scripts and stored responses, are simply gone.
 */
public final class RepairRecovery {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The subdirectory of the store in which a repair keeps the damaged files. */
    private static final String QUARANTINE = "quarantine";

    /** Holds the modification time of the quarantine directory at the last recovery. Each repair changes that time. */
    private static final NamespacedKey RECOVERED = NamespacedKey.clusterRecord("repaired");

    /** The number of keys that decide whether a store is a server's. */
    private static final int SAMPLE_KEYS = 1_000;

    // Few of the 48-bit numbers in an application's values are times of this century.
    private static final long MIN_WRITTEN =
            Instant.parse("2020-01-01T00:00:00Z").toEpochMilli();
    private static final long MAX_WRITTEN =
            Instant.parse("2100-01-01T00:00:00Z").toEpochMilli();

    private final Stave store;
    private final Map<NamespacedKey, Chunks> chunked = new HashMap<>();

    /** The keys of the uploads and chunks that no value is known to need. */
    private final Set<NamespacedKey> unused = new HashSet<>();

    private long highestVersion;

    private RepairRecovery(Stave store) {
        this.store = store;
    }

    /** Whether a store without the server's format record has a server's keys and values. */
    public static boolean hasServerData(Stave store) {
        boolean recognized = false;
        try (Snapshot data = store.snapshot();
                Snapshot.Cursor<byte[]> keys = data.keysInDiskOrder()) {
            for (int i = 0; i < SAMPLE_KEYS && keys.hasNext(); i++) {
                byte[] stored = keys.next();
                if (stored[0] < NamespacedKey.DUE || stored[0] > Namespace.MAX_LENGTH) {
                    return false;
                }
                NamespacedKey key = NamespacedKey.ofStored(stored);
                if (stored[0] == NamespacedKey.SERVICE) {
                    recognized |= key.startsWith(NamespacedKey.clusterRecord("").stored());
                } else if (!key.isPlain()) {
                    Value value = store.read(stored, ValueCodec::decode);
                    recognized |= value != null && value.written() >= MIN_WRITTEN && value.written() < MAX_WRITTEN;
                }
            }
        } catch (ServiceException | BufferUnderflowException | ValueTooLargeException e) {
            return false;
        }
        return recognized;
    }

    /**
     * Recovers a store that was just opened, if it has been repaired since the last call. That reads all its values.
     */
    public static void runIfRepaired(Stave store, Path directory) {
        long repaired = directory.resolve(QUARANTINE).toFile().lastModified();
        if (repaired == 0 || repaired == Value.number(ApplyBatch.read(store, RECOVERED))) {
            return;
        }
        LOG.log(Level.INFO, "the store has been repaired; checking the server's records");
        try {
            new RepairRecovery(store).run(repaired);
        } catch (StoreFullException | CorruptionException e) {
            LOG.log(Level.WARNING, "cannot finish that check, which the next start repeats: " + e.getMessage());
        }
    }

    private void run(long repaired) {
        long unusedVersion = store.delete(LocalReplica.USAGE.stored());
        scan();
        reconcileChunks();
        restoreVersions();

        ByteBuffer record = ByteBuffer.allocate(ValueCodec.OVERHEAD + Long.BYTES);
        byte[] time = ByteBuffer.allocate(Long.BYTES).putLong(repaired).array();
        ValueCodec.encode(Value.of(time, null, 0, Value.NEVER, 0), 0, record);
        long unusedToo = store.put(RECOVERED.stored(), Arrays.copyOf(record.array(), record.position()));
    }

    private void scan() {
        try (Snapshot data = store.snapshot();
                Snapshot.Cursor<Entry> entries = data.entriesInDiskOrder()) {
            while (entries.hasNext()) {
                Entry entry = entries.next();
                NamespacedKey key = NamespacedKey.ofStored(entry.key());
                if (key.isPlain()) {
                    unused.add(key);
                } else if (!key.isInternal()) {
                    add(key, entry);
                }
            }
        }
    }

    private void add(NamespacedKey key, Entry entry) {
        try {
            Value value = ValueCodec.decode(ByteBuffer.wrap(entry.value()), entry.version());
            highestVersion = Math.max(highestVersion, value.version());
            Chunks chunks = value.chunks();
            if (chunks != null) {
                chunked.put(key, chunks);
            }
        } catch (ServiceException e) {
            // Not written by this server. It fails the requests for its key, but must not prevent the start.
        }
    }

    /** Garbage collection finds chunks through their upload record, and only up to the first gap. */
    private void reconcileChunks() {
        chunked.forEach((key, chunks) -> {
            int count = (int) ((chunks.length() + Value.CHUNK_LENGTH - 1) / Value.CHUNK_LENGTH);
            List<NamespacedKey> parts = IntStream.range(0, count)
                    .mapToObj(number -> NamespacedKey.ofChunk(chunks.id(), number))
                    .toList();
            if (parts.stream().allMatch(part -> store.contains(part.stored()))) {
                parts.forEach(unused::remove);
                NamespacedKey upload = NamespacedKey.ofUpload(chunks.id());
                unused.remove(upload);
                if (!store.contains(upload.stored())) {
                    long unusedVersion = store.put(upload.stored(), key.stored());
                }
            } else {
                LOG.log(
                        Level.WARNING,
                        "deleting the key 0x" + HexFormat.of().formatHex(key.bytes()) + " of the namespace "
                                + key.namespace() + ", because the repair has dropped a part of its value");
                long unusedVersion = store.delete(key.stored());
            }
        });
        for (NamespacedKey key : unused) {
            long unusedVersion = store.delete(key.stored(), ChunkedValues.NO_SYNC);
        }
    }

    /** Data from a cluster's backup has versions above the store's own, and may have lost the record of that offset. */
    private void restoreVersions() {
        ReplicaState state = ReplicaState.of(store);
        if (highestVersion > state.inherited() + store.stats().lastVersion()) {
            long unusedVersion = store.put(
                    ReplicaState.APPLIED.stored(),
                    state.at(highestVersion, state.time()).applied());
        }
    }
}
