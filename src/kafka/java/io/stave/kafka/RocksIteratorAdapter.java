package io.stave.kafka;

import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.util.Objects;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.jspecify.annotations.Nullable;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksIterator;

/**
 * Presents an iterator as RocksDB's, for {@link KafkaRelease#CASTS_TO_ROCKS_DB}. It overrides every method that Kafka
 * calls, so the native handles are never used. RocksDB's constructor needs the native library all the same.
 */
final class RocksIteratorAdapter extends RocksIterator {
    private final KeyValueIterator<Bytes, byte[]> entries;
    private @Nullable KeyValue<Bytes, byte[]> current;

    private RocksIteratorAdapter(KeyValueIterator<Bytes, byte[]> entries) {
        super(new RocksDB(0) {}, 0);
        this.entries = entries;
    }

    /** Returns Kafka's package-private iterator over these entries. */
    static Object wrap(String store, KeyValueIterator<Bytes, byte[]> entries) throws ReflectiveOperationException {
        Class<?> type = Class.forName(
                "org.apache.kafka.streams.state.internals.RocksDbIterator",
                true,
                KeyValueIterator.class.getClassLoader());
        Constructor<?> constructor = type.getDeclaredConstructor(String.class, RocksIterator.class, boolean.class);
        Method onClose = type.getDeclaredMethod("onClose", Runnable.class);
        constructor.setAccessible(true);
        onClose.setAccessible(true);
        RocksDB.loadLibrary();
        Object iterator = constructor.newInstance(store, new RocksIteratorAdapter(entries), true);
        onClose.invoke(iterator, (Runnable) () -> {});
        return iterator;
    }

    @Override
    public boolean isValid() {
        if (current == null && entries.hasNext()) {
            current = entries.next();
        }
        return current != null;
    }

    @Override
    public byte[] key() {
        return Objects.requireNonNull(current).key.get();
    }

    @Override
    public byte[] value() {
        return Objects.requireNonNull(current).value;
    }

    @Override
    public void next() {
        current = null;
    }

    @Override
    public void close() {
        entries.close();
    }
}
