package io.stave.engine;

import io.stave.BlobReader;
import io.stave.Entry;
import io.stave.Range;
import io.stave.StaveReader;
import io.stave.ValueReader;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.range.SortedViews;
import io.stave.engine.query.range.StoreRange;
import io.stave.engine.read.Extent;
import io.stave.engine.read.PointReads;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.read.ReadPath;
import io.stave.engine.spi.NonBlockingReads;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The read methods shared by writable and read-only stores. They validate the key, delegate to {@link PointReads}, and
 * report slow operations.
 */
abstract class AbstractStoreReader implements StaveReader, NonBlockingReads.Source {

    private final PointReads reads;
    private final ReadAhead ahead;
    private final NonBlockingReads nonBlocking;
    private final EventDispatcher events;
    private final LiveKeys keys;
    private final SortedViews views;

    AbstractStoreReader(ReadPath reads, EventDispatcher events, LiveKeys keys, SortedViews views) {
        this.reads = reads.points();
        this.ahead = reads.ahead();
        this.nonBlocking = reads.nonBlocking();
        this.events = events;
        this.keys = keys;
        this.views = views;
    }

    @Override
    public final byte @Nullable [] get(byte[] key) {
        return get(KeyBytes.of(key), null);
    }

    @Override
    public final @Nullable ByteBuffer get(ByteBuffer key) {
        byte[] value = get(KeyBytes.of(key), null);
        return value == null ? null : ByteBuffer.wrap(value);
    }

    private byte @Nullable [] get(KeyBytes key, @Nullable Extent extent) {
        Object jfrEvent = events.beginOperation();
        if (jfrEvent == null) {
            return reads.get(key, extent);
        }
        try {
            return reads.get(key, extent);
        } finally {
            events.ended(jfrEvent, "get");
        }
    }

    @Override
    public final List<byte @Nullable []> getAll(List<byte[]> wanted) {
        List<byte[]> all = validated(wanted);
        List<byte @Nullable []> values = new ArrayList<>(all.size());
        ReadAhead.Window window = ahead.over(all, rest -> fetch(rest, "getAll"));
        for (int i = 0; i < all.size(); i++) {
            Extent extent = window.advanceTo(i);
            values.add(get(KeyBytes.of(all.get(i)), extent));
        }
        return values;
    }

    @Override
    public final void prefetch(List<byte[]> wanted) {
        List<byte[]> all = validated(wanted);
        keys.ensureOpen();
        for (int done = 0; done < all.size() && ahead.isWorthwhile(); ) {
            done += fetch(all.subList(done, all.size()), "prefetch").size();
        }
    }

    @Override
    public final NonBlockingReads nonBlocking() {
        return nonBlocking;
    }

    /** Returns a copy, since the caller's list may not support random access. */
    private static List<byte[]> validated(List<byte[]> wanted) {
        StackGuard.ensureRoom();
        List<byte[]> all = new ArrayList<>(wanted);
        all.forEach(KeyBytes::of);
        return all;
    }

    private List<@Nullable Extent> fetch(List<byte[]> wanted, String operation) {
        Object begun = events.beginOperation();
        try {
            return ahead.fetch(wanted);
        } finally {
            events.ended(begun, operation);
        }
    }

    @Override
    public final @Nullable BlobReader openReader(byte[] key) {
        Object jfrEvent = events.beginOperation();
        try {
            return reads.openReader(KeyBytes.of(key));
        } finally {
            events.ended(jfrEvent, "openReader");
        }
    }

    @Override
    public final @Nullable Entry getEntry(byte[] key) {
        return getEntry(KeyBytes.of(key));
    }

    @Override
    public final @Nullable Entry getEntry(ByteBuffer key) {
        return getEntry(KeyBytes.of(key));
    }

    private @Nullable Entry getEntry(KeyBytes key) {
        Object jfrEvent = events.beginOperation();
        try {
            return reads.getEntry(key);
        } finally {
            events.ended(jfrEvent, "getEntry");
        }
    }

    @Override
    public final <R extends @Nullable Object> @Nullable R read(byte[] key, ValueReader<R> reader) {
        return read(KeyBytes.of(key), reader);
    }

    @Override
    public final <R extends @Nullable Object> @Nullable R read(ByteBuffer key, ValueReader<R> reader) {
        return read(KeyBytes.of(key), reader);
    }

    private <R extends @Nullable Object> @Nullable R read(KeyBytes key, ValueReader<R> reader) {
        Object jfrEvent = events.beginOperation();
        try {
            return reads.read(key, reader);
        } finally {
            events.ended(jfrEvent, "read");
        }
    }

    @Override
    public final boolean contains(byte[] key) {
        return contains(KeyBytes.of(key));
    }

    @Override
    public final boolean contains(ByteBuffer key) {
        return contains(KeyBytes.of(key));
    }

    private boolean contains(KeyBytes key) {
        Object jfrEvent = events.beginOperation();
        try {
            return reads.contains(key);
        } finally {
            events.ended(jfrEvent, "contains");
        }
    }

    @Override
    public final Range range(byte @Nullable [] from, byte @Nullable [] to) {
        Range range = StoreRange.between(this::keys, from, to);
        keys.ensureOpen();
        return range;
    }

    @Override
    public final Range prefix(byte[] prefix) {
        Range range = StoreRange.of(this::keys, prefix);
        keys.ensureOpen();
        return range;
    }

    /** Ends the background work of range scans. Called before the store closes its directory. */
    final void closeSortedView() {
        views.close();
    }

    /** Frees the memory used by range cursors. Called when the store closes. */
    final void closeRanges() {
        keys.end();
    }

    final LiveKeys keys() {
        keys.ensureOpen();
        return keys;
    }
}
