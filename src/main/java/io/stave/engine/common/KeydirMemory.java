package io.stave.engine.common;

import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.TableMemory;
import java.nio.ByteBuffer;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.function.Consumer;

/** Allocates the tables of a keydir off the heap, and frees them when {@code retire} tells that no reader is left. */
public final class KeydirMemory implements TableMemory {

    private final StoreDirectory directory;
    private final Consumer<Runnable> retire;

    // What frees each table. Guarded by this.
    private final Map<ByteBuffer, Runnable> tables = new IdentityHashMap<>();

    public KeydirMemory(StoreDirectory directory, Consumer<Runnable> retire) {
        this.directory = directory;
        this.retire = retire;
    }

    /** Without a lock, so that threads which fill a keydir together also touch its pages together. */
    @Override
    public ByteBuffer allocate(int bytes) {
        Mapping mapping = directory.allocate(bytes);
        ByteBuffer table = mapping.buffer();
        synchronized (this) {
            tables.put(table, mapping::release);
        }
        return table;
    }

    @Override
    public void retire(ByteBuffer table) {
        Runnable free;
        synchronized (this) {
            free = tables.remove(table);
        }
        if (free != null) {
            retire.accept(free);
        }
    }

    /** Frees all tables; the keydir must not be used any more. */
    public synchronized void close() {
        tables.values().forEach(Runnable::run);
        tables.clear();
    }
}
