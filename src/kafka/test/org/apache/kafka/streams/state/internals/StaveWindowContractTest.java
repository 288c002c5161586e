package org.apache.kafka.streams.state.internals;

import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.kafka.StaveStores;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.WindowBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** See {@link StaveKeyValueContractTest}. */
class StaveWindowContractTest extends AbstractWindowBytesStoreTest {
    private final List<StateStore> built = new ArrayList<>();

    @Override
    <K, V> WindowStore<K, V> buildWindowStore(
            long retention, long size, boolean duplicates, Serde<K> keys, Serde<V> values) {
        // Some tests open a second store without closing the first.
        String name = "windows-" + built.size();
        WindowBytesStoreSupplier supplier = StaveStores.persistentWindowStore(
                name, Duration.ofMillis(retention), Duration.ofMillis(size), duplicates);
        WindowStore<K, V> store =
                Stores.windowStoreBuilder(supplier, keys, values).build();
        built.add(store);
        return store;
    }

    @AfterEach
    void closeAll() {
        built.stream().filter(StateStore::isOpen).forEach(StateStore::close);
    }

    @Test
    @Override
    public void shouldNotThrowInvalidRangeExceptionWithNegativeFromKey() {
        windowStore.put(1, "one", 1);
        try (KeyValueIterator<Windowed<Integer>, String> range = windowStore.fetch(-1, 1, 0L, 10L)) {
            assertFalse(range.hasNext());
        }
    }
}
