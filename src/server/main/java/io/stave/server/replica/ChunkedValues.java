package io.stave.server.replica;

import io.stave.Durability;
import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Chunks;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Stores large values by splitting them into chunks of {@link Value#CHUNK_LENGTH} bytes, each a record in the store.
 * The key's own record refers to them and is written last, which makes the write atomic.
 *
 * <p>Chunks are not deleted when their key is overwritten, deleted or expired, or when an upload is abandoned. Instead,
 * each upload leaves a record that names its key, and a periodic garbage collection deletes chunks that their key no
 * longer refers to, unless they are being read or written.
 *
 * <p>Chunks go through the log like other writes ({@link ReplicatedUpload}) or, on a standalone server, directly to the
 * store ({@link DirectUpload}).
 */
final class ChunkedValues {

    static final WriteOptions NO_SYNC = WriteOptions.defaults().durability(Durability.OS);

    private final Supplier<Stave> store;
    private final TransactionLog log;
    private final Executor workers;

    /** Reference counts of readers and writers, by chunk id. Guarded by itself. */
    private final Map<Long, Integer> users = new HashMap<>();

    /** Whether chunked values may exist. If not, garbage collection is skipped. */
    private volatile boolean any = true;

    /**
     * The unused values from the previous collection, with their chunk counts. They get one more cycle, because a
     * reader may just have looked one up, or another node may still be uploading it.
     */
    private Map<Long, Integer> unused = new HashMap<>();

    ChunkedValues(Supplier<Stave> store, TransactionLog log, Executor workers) {
        this.store = store;
        this.log = log;
        this.workers = workers;
    }

    /** Records that chunks have been written. */
    void expect() {
        any = true;
    }

    /** Adjusts the reference count that protects a value's chunks from collection. */
    void use(long id, int change) {
        synchronized (users) {
            users.merge(id, change, (a, b) -> a + b == 0 ? null : a + b);
        }
    }

    <T extends @Nullable Object> CompletableFuture<T> work(Supplier<T> work) {
        CompletableFuture<T> future = new CompletableFuture<>();
        workers.execute(() -> {
            try {
                future.complete(work.get());
            } catch (RuntimeException | OutOfMemoryError e) {
                future.completeExceptionally(ServiceException.refusal(e));
            }
        });
        return future;
    }

    private static Chunks chunks(Value value) {
        Chunks chunks = value.chunks();
        if (chunks == null) {
            throw new IllegalArgumentException("not a chunked value");
        }
        return chunks;
    }

    /** Reads like {@link Download#read}, but on the calling thread. */
    byte[] read(Value value, long position, int length) {
        int number = (int) (position / Value.CHUNK_LENGTH);
        int from = (int) (position % Value.CHUNK_LENGTH);
        NamespacedKey key = NamespacedKey.ofChunk(chunks(value).id(), number);
        byte[] part = store.get().read(key.stored(), (chunk, version) -> {
            byte[] bytes = new byte[Math.min(length, chunk.remaining() - from)];
            chunk.get(from, bytes);
            return bytes;
        });
        if (part == null) {
            throw new ServiceException(
                    Reason.UNAVAILABLE, "the value was replaced before it could be read; read it again");
        }
        return part;
    }

    Download open(Value value) {
        Chunks chunks = chunks(value);
        use(chunks.id(), 1);
        return new Download() {
            private boolean closed;

            @Override
            public CompletableFuture<byte[]> read(long position, int length) {
                return work(() -> ChunkedValues.this.read(value, position, length));
            }

            @Override
            public void close() {
                if (!closed) {
                    closed = true;
                    use(chunks.id(), -1);
                }
            }
        };
    }

    /** Deletes the chunks that were already unused at the previous call. */
    void collect() {
        if (!any) {
            return;
        }
        any = false;
        Stave now = store.get();
        Map<Long, Integer> found = new HashMap<>();
        try (Range.Cursor<Entry> uploads =
                now.prefix(new byte[] {NamespacedKey.UPLOAD}).entries()) {
            while (uploads.hasNext()) {
                any = true;
                Entry upload = uploads.next();
                long id = ByteBuffer.wrap(upload.key(), 1, Long.BYTES).getLong();
                if (!isUsed(now, id, upload.value())) {
                    int count = count(now, id);
                    found.put(id, count);
                    if (unused.getOrDefault(id, -1) == count) {
                        var unusedOutcome = log.append(ServiceTransaction.of(
                                new Command.DropChunks(NamespacedKey.ofStored(upload.value()), id)));
                    }
                }
            }
        }
        unused = found;
    }

    /** The user key that a store entry belongs to, or an internal key if there is none. */
    static NamespacedKey owner(Entry entry, Snapshot data) {
        NamespacedKey key = NamespacedKey.ofStored(entry.key());
        if (!key.isPlain()) {
            return key.subject();
        }
        byte[] upload = entry.key()[0] == NamespacedKey.UPLOAD
                ? entry.value()
                : data.get(NamespacedKey.ofUpload(
                                ByteBuffer.wrap(entry.key(), 1, Long.BYTES).getLong())
                        .stored());
        return upload == null ? key : NamespacedKey.ofStored(upload);
    }

    /** Deletes the chunks of keys outside these slots, bypassing the log. */
    void deleteOutside(Slots slots) {
        Stave now = store.get();
        try (Range.Cursor<Entry> uploads =
                now.prefix(new byte[] {NamespacedKey.UPLOAD}).entries()) {
            while (uploads.hasNext()) {
                Entry upload = uploads.next();
                if (!slots.has(NamespacedKey.ofStored(upload.value()))) {
                    long id = ByteBuffer.wrap(upload.key(), 1, Long.BYTES).getLong();
                    delete(now, id, count(now, id));
                }
            }
        }
    }

    private boolean isUsed(Stave now, long id, byte[] key) {
        synchronized (users) {
            if (users.containsKey(id)) {
                return true;
            }
        }
        Value value = now.read(key, ValueCodec::decode);
        return value != null && value.chunks() != null && value.chunks().id() == id;
    }

    private static int count(Stave store, long id) {
        int count = 0;
        while (store.contains(NamespacedKey.ofChunk(id, count).stored())) {
            count++;
        }
        return count;
    }

    /** Deletes from the last chunk to the first, so that the next collection finds the rest after an interruption. */
    static void delete(Stave store, long id, int count) {
        for (int number = count - 1; number >= 0; number--) {
            long unusedVersion = store.delete(NamespacedKey.ofChunk(id, number).stored(), NO_SYNC);
        }
        long unusedVersion = store.delete(NamespacedKey.ofUpload(id).stored(), NO_SYNC);
    }
}
