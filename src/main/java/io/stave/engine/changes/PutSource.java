package io.stave.engine.changes;

import io.stave.engine.format.manifest.History;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A change source that reports only puts, so it needs no tombstone retention and never loses changes. */
record PutSource(ChangeSource whole) implements ChangeSource {

    @Override
    public void follow() {
        // No retention: merges may drop tombstones.
    }

    @Override
    public boolean hasDeletes() {
        return false;
    }

    @Override
    public DurableState now() {
        return whole.now();
    }

    @Override
    public long from() {
        return 0;
    }

    @Override
    public long newest() {
        return whole.newest();
    }

    @Override
    public long visible() {
        return whole.visible();
    }

    @Override
    public History history() {
        return whole.history();
    }

    @Override
    public boolean eventually(BooleanSupplier condition) {
        return whole.eventually(condition);
    }

    @Override
    public void sync() {
        whole.sync();
    }

    @Override
    public void wake() {
        whole.wake();
    }

    @Override
    public <T> @Nullable T await(Supplier<@Nullable T> look, long nanos) {
        return whole.await(look, nanos);
    }
}
