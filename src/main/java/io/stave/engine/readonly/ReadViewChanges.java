package io.stave.engine.readonly;

import io.stave.StoreIOException;
import io.stave.engine.changes.ChangeSource;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.io.FileErrors;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The changes of a store that another process writes. Who waits for them refreshes the store. */
final class ReadViewChanges implements ChangeSource {

    /** Nobody tells a reader that there is something new. */
    private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** A writer marks what it has synced within five seconds, usually within half a second. */
    private static final long MAX_LAG_NANOS = TimeUnit.SECONDS.toNanos(6);

    private final SecondaryStore store;

    ReadViewChanges(SecondaryStore store) {
        this.store = store;
    }

    /** Does nothing: the writer cannot know. */
    @Override
    public void follow() {}

    @Override
    public Moment now() {
        ReadView view = store.view();
        return new Moment(
                view.version(),
                view.segments().list().stream()
                        .map(segment -> new Part(segment, segment.state() == Segment.State.SEALED, segment.length()))
                        .toList());
    }

    @Override
    public long from() {
        return store.completeFrom();
    }

    /** The writer may be ahead of what is shown here. */
    @Override
    public long newest() {
        return Long.MAX_VALUE;
    }

    @Override
    public long visible() {
        ReadView view = store.view();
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

    /** Does nothing: a view has only durable writes. */
    @Override
    public void sync() {}

    /** Does nothing: {@link #await} polls. */
    @Override
    public void wake() {}

    @Override
    public <T> @Nullable T await(Supplier<@Nullable T> look, long nanos) {
        long began = System.nanoTime();
        while (true) {
            boolean more = refresh();
            T found = look.get();
            long left = nanos - (System.nanoTime() - began);
            if (found != null || left <= 0 || Thread.currentThread().isInterrupted()) {
                return found;
            }
            if (!more) {
                LockSupport.parkNanos(this, Math.min(left, LOOK_NANOS));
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
