package io.stave.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BlobWriter;
import io.stave.Stave;
import io.stave.engine.write.WriteRequest;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Each kind of write, on three keys of its own. A value is told by its length, and 0 stands for none. */
enum AtomicWrite {
    PUT(2, 1, 1),
    BATCH(2, 0, 2),
    DROPS(2, 0, 0),
    ASYNC_PUT(2, 1, 1),
    ASYNC_DROPS(2, 0, 0),
    DELETE(0, 1, 1),
    TRANSACTION(2, 0, 2),
    RIVAL_TRANSACTION(2, 0, 2),
    BLOB(AtomicWrite.BLOB_BYTES, 1, 1),
    STREAM(AtomicWrite.BLOB_BYTES, 1, 1),
    BATCH_WITH_BLOB(AtomicWrite.LARGE_BYTES + 1, 0, 2),
    LARGE_BATCH(AtomicWrite.LARGE_BYTES, 0, 2),
    OFF_HEAP_BATCH(AtomicWrite.LARGE_BYTES, 0, AtomicWrite.LARGE_BYTES / 4);

    static final int BLOB_BYTES = 2000;
    static final int LARGE_BYTES = WriteRequest.LARGE;

    private static final List<Integer> BEFORE = List.of(1, 1, 1);
    private static final byte[] CONTENDED = {0};

    private final List<Integer> after;

    AtomicWrite(Integer... after) {
        this.after = List.of(after);
    }

    private byte[] key(int index) {
        return (name() + "/" + index).getBytes(UTF_8);
    }

    private byte[] value(int index) {
        return new byte[after.get(index)];
    }

    void prepare(Batch load) {
        IntStream.range(0, BEFORE.size()).forEach(i -> load.put(key(i), new byte[BEFORE.get(i)]));
    }

    /** Returns the future of an asynchronous write. {@code pause} lets other threads run. */
    @Nullable
    CompletableFuture<?> apply(Stave store, Runnable pause) {
        switch (this) {
            case PUT, BLOB -> store.put(key(0), value(0));
            case DELETE -> store.delete(key(0));
            case BATCH, BATCH_WITH_BLOB, LARGE_BATCH, OFF_HEAP_BATCH ->
                store.apply(new Batch().put(key(0), value(0)).delete(key(1)).put(key(2), value(2)));
            case DROPS -> store.apply(drops());
            case ASYNC_PUT -> {
                return store.putAsync(key(0), value(0));
            }
            case ASYNC_DROPS -> {
                return store.applyAsync(drops());
            }
            case STREAM -> {
                BlobWriter writer = store.openWriter(key(0));
                writer.write(ByteBuffer.wrap(value(0)));
                writer.commit();
            }
            case TRANSACTION, RIVAL_TRANSACTION ->
                store.transaction(transaction -> {
                    transaction.prefix(CONTENDED).count();
                    transaction.increment(CONTENDED, 1);
                    pause.run();
                    transaction.put(key(0), value(0));
                    transaction.dropPrefix(key(1));
                    transaction.put(key(2), value(2));
                    return null;
                });
        }
        return null;
    }

    private Batch drops() {
        return new Batch().put(key(0), value(0)).dropPrefix(key(1)).dropPrefix(key(2));
    }

    /** Fails if only part of it is in effect, for gets or for scans. */
    boolean isInEffect(Stave store) {
        List<Integer> found = IntStream.range(0, BEFORE.size())
                .mapToObj(i -> store.get(key(i)))
                .map(value -> value == null ? 0 : value.length)
                .toList();
        assertTrue(found.equals(BEFORE) || found.equals(after), this + " is partly in effect: " + found);
        assertEquals(
                found.stream().filter(length -> length > 0).count(),
                store.prefix((name() + "/").getBytes(UTF_8)).count(),
                "a scan after " + this);
        return found.equals(after);
    }
}
