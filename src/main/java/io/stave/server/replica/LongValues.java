package io.stave.server.replica;

import io.stave.Durability;
import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction;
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
 * Values that are longer than a chunk. Each chunk is a record of the store; the key's own record names them, and is
 * written last, so that a value is there whole or not at all.
 *
 * <p>Nobody deletes chunks when a key is overwritten, deleted or expires, or an upload is given up. Instead each upload
 * leaves a record that names its key, and now and then those are looked through: chunks that their key does not name
 * are deleted, if nobody reads or writes them.
 *
 * <p>They pass through the log as all writes do ({@link LoggedUpload}), or, where the store is the log, go straight to
 * it ({@link DirectUpload}).
 */
final class LongValues {

    static final WriteOptions UNFORCED = WriteOptions.defaults().durability(Durability.OS);

    private final Supplier<Stave> store;
    private final Log log;
    private final Executor workers;

    /** Who reads or writes chunks, by their id. Guarded by itself. */
    private final Map<Long, Integer> users = new HashMap<>();

    /** Whether there may be long values: as long as there are none, nobody looks for their chunks. */
    private volatile boolean any = true;

    /**
     * What the last collection has found to be unused, with the count of its chunks: a reader may just have learned of
     * it, and another node may be adding to it.
     */
    private Map<Long, Integer> unused = new HashMap<>();

    LongValues(Supplier<Stave> store, Log log, Executor workers) {
        this.store = store;
        this.log = log;
        this.workers = workers;
    }

    /** Says that chunks have come. */
    void expect() {
        any = true;
    }

    /** Notes that one more, or one less, reads or writes the chunks of a value: nobody deletes them meanwhile. */
    void use(long id, int change) {
        synchronized (users) {
            users.merge(id, change, (a, b) -> a + b == 0 ? null : a + b);
        }
    }

    <T extends @Nullable Object> CompletableFuture<T> work(Supplier<T> work) {
        CompletableFuture<T> answer = new CompletableFuture<>();
        workers.execute(() -> {
            try {
                answer.complete(work.get());
            } catch (RuntimeException | OutOfMemoryError e) {
                answer.completeExceptionally(ServiceException.refusal(e));
            }
        });
        return answer;
    }

    private static Chunks chunks(Value value) {
        Chunks chunks = value.chunks();
        if (chunks == null) {
            throw new IllegalArgumentException("not a long value");
        }
        return chunks;
    }

    /** Reads a piece as {@link Download#read} does, on this thread. */
    byte[] read(Value value, long position, int length) {
        int number = (int) (position / Value.CHUNK_LENGTH);
        int from = (int) (position % Value.CHUNK_LENGTH);
        Key key = Key.ofChunk(chunks(value).id(), number);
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
                return work(() -> LongValues.this.read(value, position, length));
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

    /** Deletes the chunks that were unused at the last call too. */
    void collect() {
        if (!any) {
            return;
        }
        any = false;
        Stave now = store.get();
        Map<Long, Integer> found = new HashMap<>();
        try (Range.Cursor<Entry> uploads = now.prefix(new byte[] {Key.UPLOAD}).entries()) {
            while (uploads.hasNext()) {
                any = true;
                Entry upload = uploads.next();
                long id = ByteBuffer.wrap(upload.key(), 1, Long.BYTES).getLong();
                if (!isUsed(now, id, upload.value())) {
                    int count = count(now, id);
                    found.put(id, count);
                    if (unused.getOrDefault(id, -1) == count) {
                        var unusedOutcome =
                                log.append(Transaction.of(new Command.DropChunks(Key.ofStored(upload.value()), id)));
                    }
                }
            }
        }
        unused = found;
    }

    /** The key that an entry of the store belongs to: one of the service's own if that is none of a user's. */
    static Key owner(Entry entry, Snapshot data) {
        Key key = Key.ofStored(entry.key());
        if (!key.isPlain()) {
            return key.subject();
        }
        byte[] upload = entry.key()[0] == Key.UPLOAD
                ? entry.value()
                : data.get(
                        Key.ofUpload(ByteBuffer.wrap(entry.key(), 1, Long.BYTES).getLong())
                                .stored());
        return upload == null ? key : Key.ofStored(upload);
    }

    /** Deletes what was uploaded for keys that do not lie in these slots, without a log. */
    void deleteOthers(Slots slots) {
        Stave now = store.get();
        try (Range.Cursor<Entry> uploads = now.prefix(new byte[] {Key.UPLOAD}).entries()) {
            while (uploads.hasNext()) {
                Entry upload = uploads.next();
                if (!slots.has(Key.ofStored(upload.value()))) {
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
        Value value = now.read(key, StoredForm::decode);
        return value != null && value.chunks() != null && value.chunks().id() == id;
    }

    private static int count(Stave store, long id) {
        int count = 0;
        while (store.contains(Key.ofChunk(id, count).stored())) {
            count++;
        }
        return count;
    }

    /** From the last chunk to the first: if it is cut short, the next collection finds what is left. */
    static void delete(Stave store, long id, int count) {
        for (int number = count - 1; number >= 0; number--) {
            long unusedVersion = store.delete(Key.ofChunk(id, number).stored(), UNFORCED);
        }
        long unusedVersion = store.delete(Key.ofUpload(id).stored(), UNFORCED);
    }
}
