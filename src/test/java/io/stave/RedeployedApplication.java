package io.stave;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * A web application that exercises most features of a store. {@link RedeployTest} loads it in a separate class loader.
 */
public final class RedeployedApplication implements Consumer<Path> {

    private static final byte[] KEY = "key".getBytes(UTF_8);

    @Override
    public void accept(Path directory) {
        try (Stave store = Stave.open(directory, Options.defaults().blobThreshold(100))) {
            store.put(KEY, KEY);
            store.put(KEY, new ByteArrayInputStream(new byte[1000]));
            store.get(KEY);
            store.getEntry(KEY);
            store.setExpiry(KEY, Instant.MAX);
            store.putAsync(KEY, KEY).join();
            store.apply(new Batch().put(KEY, KEY).delete(KEY));
            try (Snapshot snapshot = store.snapshot();
                    Snapshot.Cursor<Entry> entries = snapshot.entriesInDiskOrder()) {
                store.put(KEY, KEY);
                entries.forEachRemaining(entry -> {});
            }
            store.merge();
            store.checkpoint(directory.resolveSibling("checkpoint"));
            store.checkpoint(directory.resolveSibling("checkpoint"));
            try (ReadOnlyStave reader = Stave.openReadOnly(directory)) {
                reader.refresh();
                store.put(KEY, KEY);
                store.merge();
                reader.refresh();
                reader.get(KEY);
            }
            BlobUpload upload = store.beginUpload(KEY);
            upload.write(0, ByteBuffer.wrap(KEY));
            upload.write(0, ByteBuffer.wrap(KEY));
            upload.commit();
            awaitNewStats(store, directory);
            awaitNewStats(store, directory); // is compared with the first
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void awaitNewStats(Stave store, Path directory) throws IOException {
        Path stats = directory.resolve("STATS");
        Files.deleteIfExists(stats);
        while (!Files.exists(stats)) {
            store.get(KEY);
            LockSupport.parkNanos(10_000_000);
        }
    }
}
