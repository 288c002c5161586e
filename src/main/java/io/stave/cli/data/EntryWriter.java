package io.stave.cli.data;

import io.stave.Batch;
import io.stave.BlobWriter;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.cli.common.SpaceOption;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes imported entries to a store, batching small values and streaming large ones. Counts accepted and rejected
 * entries.
 */
final class EntryWriter implements AutoCloseable {

    /** Large enough to amortize fsyncs, small enough to buffer in memory. */
    private static final long BATCH_BYTES = 1 << 20;

    private static final int MAX_REJECTIONS_SHOWN = 20;

    private final @Nullable Stave store;
    private final SpaceOption space;
    private final Batch batch = new Batch();
    private final List<String> rejections = new ArrayList<>();
    private @Nullable BlobWriter large;
    private long put;
    private long expired;
    private long rejected;

    /** With a null store, entries are only validated and counted. Their keys are relative to {@code space}. */
    EntryWriter(@Nullable Stave store, SpaceOption space) {
        this.space = space;
        this.store = store;
    }

    /** Adds an entry. It may stay buffered until {@link #apply} is called. */
    void put(EntryBuilder.Entry entry) throws IOException {
        byte[] value = entry.value();
        if (value == null) {
            commitLarge();
        } else if (LargeValues.isLarge(value.length)) {
            large(entry.key(), entry.expires()).write(value);
            commitLarge();
        } else {
            add(entry.key(), value, entry.expires());
            if (batch.bytes() >= BATCH_BYTES) {
                apply();
            }
        }
        Instant expires = entry.expires();
        if (expires != null && !expires.isAfter(Instant.now())) {
            expired++;
        }
    }

    private static WriteOptions writeOptions(@Nullable Instant expires) {
        WriteOptions how = WriteOptions.defaults();
        return expires == null ? how : how.expiry(expires);
    }

    /**
     * Starts streaming a value that is too large to buffer. Flushes the pending batch first, since it may contain the
     * same key.
     *
     * @return the stream to write the value to
     */
    OutputStream large(byte[] key, @Nullable Instant expires) throws MalformedEntryException {
        apply();
        close();
        add(key, new byte[0], expires); // validates the key, even in a dry run
        batch.clear();
        if (store == null) {
            return OutputStream.nullOutputStream();
        }
        BlobWriter writer = store.openWriter(space.stored(key), writeOptions(expires));
        large = writer;
        return writer.stream();
    }

    private void add(byte[] key, byte[] value, @Nullable Instant expires) throws MalformedEntryException {
        try {
            batch.put(space.stored(key), value, writeOptions(expires));
        } catch (IllegalArgumentException e) {
            throw new MalformedEntryException(String.valueOf(e.getMessage()));
        }
    }

    private void commitLarge() {
        if (large != null) {
            long unused = large.commit();
        }
        close();
        put++;
    }

    /** Writes the pending batch. */
    void apply() {
        int count = batch.count();
        if (store != null) {
            store.apply(batch);
        }
        put += count;
        batch.clear();
    }

    /** Aborts an unfinished large value. */
    @Override
    public void close() {
        BlobWriter writer = large;
        if (writer != null) {
            writer.close();
            large = null;
        }
    }

    /** Counts an invalid entry. Messages are kept for the first few. */
    void reject(long line, String why) {
        close();
        rejected++;
        if (rejections.size() < MAX_REJECTIONS_SHOWN) {
            rejections.add("line " + line + ": " + why);
        }
    }

    /** Returns the messages for the first rejected entries, with their line numbers. */
    List<String> rejections() {
        return rejections;
    }

    long rejected() {
        return rejected;
    }

    /** Returns the number of entries written. */
    long put() {
        return put;
    }

    /** Returns the number of written entries that had already expired. */
    long expired() {
        return expired;
    }
}
