package io.stave.engine.common;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.TableMemory;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.nio.ByteBuffer;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.function.Consumer;

/** Allocates keydir tables off-heap, and frees them through {@code retire} once no reader is left. */
public final class KeydirMemory implements TableMemory {

    private final StoreDirectory directory;
    private final Consumer<Runnable> retire;

    private final Mutex mutex = new Mutex(LockRank.MEMORY);

    // The deallocator of each table.
    @SuppressWarnings("IdentityHashMapUsage") // buffers are keyed by identity, not content
    @GuardedBy("mutex")
    private final Map<ByteBuffer, Runnable> tables = new IdentityHashMap<>();

    public KeydirMemory(StoreDirectory directory, Consumer<Runnable> retire) {
        this.directory = directory;
        this.retire = retire;
    }

    /** Allocates without the mutex, so that threads loading a keydir can fault in its pages in parallel. */
    @Override
    public ByteBuffer allocate(int bytes) {
        Mapping mapping = directory.allocate(bytes);
        ByteBuffer table = mapping.buffer();
        mutex.lock();
        try {
            tables.put(table, mapping::release);
        } finally {
            mutex.unlock();
        }
        return table;
    }

    @Override
    public void retire(ByteBuffer table) {
        Runnable free;
        mutex.lock();
        try {
            free = tables.remove(table);
        } finally {
            mutex.unlock();
        }
        if (free != null) {
            retire.accept(free);
        }
    }

    /** Frees all tables. The keydir must not be used afterwards. */
    public void close() {
        mutex.lock();
        try {
            tables.values().forEach(Runnable::run);
            tables.clear();
        } finally {
            mutex.unlock();
        }
    }
}
