package io.stave.engine.changes;

import io.stave.engine.format.manifest.History;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A store of which only the puts are followed: nothing has to be kept for that, and none is ever missing. */
record PutSource(ChangeSource whole) implements ChangeSource {

    @Override
    public void follow() {
        // Merges may drop deletes.
    }

    @Override
    public boolean hasDeletes() {
        return false;
    }

    @Override
    public Moment now() {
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
