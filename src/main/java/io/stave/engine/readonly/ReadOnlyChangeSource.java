package io.stave.engine.readonly;

import io.stave.StoreIOException;
import io.stave.engine.changes.ChangeSource;
import io.stave.engine.format.manifest.History;
import io.stave.engine.io.FileErrors;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Supplies the change feed of a read-only store. Waiting for changes refreshes the store. */
final class ReadOnlyChangeSource implements ChangeSource {

    /** The polling interval, since the writer cannot notify readers. */
    private static final long POLL_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** A writer appends a sync marker within five seconds of an fsync, usually within half a second. */
    private static final long MAX_LAG_NANOS = TimeUnit.SECONDS.toNanos(6);

    private final SecondaryStore store;

    ReadOnlyChangeSource(SecondaryStore store) {
        this.store = store;
    }

    /** Does nothing, since a reader cannot register with the writer. */
    @Override
    public void follow() {}

    @Override
    public DurableState now() {
        SecondaryView view = store.view();
        return new DurableState(
                view.version(),
                view.listed().stream()
                        .map(segment -> new Part(segment, segment.state() == Segment.State.SEALED, segment.length()))
                        .toList());
    }

    @Override
    public long from() {
        return store.completeFrom();
    }

    /** Unbounded, since the writer may be ahead of this view. */
    @Override
    public long newest() {
        return Long.MAX_VALUE;
    }

    @Override
    public long visible() {
        SecondaryView view = store.view();
        return Math.max(view.version(), view.manifest().history().last());
    }

    @Override
    public History history() {
        return store.view().manifest().history();
    }

    @Override
    public boolean eventually(BooleanSupplier condition) {
        return condition.getAsBoolean() || await(() -> condition.getAsBoolean() ? this : null, MAX_LAG_NANOS) != null;
    }

    /** Does nothing, since a view contains only durable writes. */
    @Override
    public boolean sync() {
        return true;
    }

    /** Does nothing, since {@link #await} polls. */
    @Override
    public void wake() {}

    @Override
    public <T> @Nullable T await(Supplier<@Nullable T> look, long nanos) {
        long began = Platform.nanoTime();
        while (true) {
            boolean more = refresh();
            T found = look.get();
            long left = nanos - (Platform.nanoTime() - began);
            if (found != null || left <= 0 || Thread.currentThread().isInterrupted()) {
                return found;
            }
            if (!more) {
                Platform.park(this, Math.min(left, POLL_INTERVAL_NANOS));
            }
        }
    }

    private boolean refresh() {
        try {
            return store.refresh();
        } catch (IOException e) {
            throw new StoreIOException("looking for changes failed: " + FileErrors.describe(e), e);
        }
    }
}
