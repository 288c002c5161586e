package org.apache.kafka.streams.state.internals;

import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.kafka.StaveStores;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;
import org.junit.jupiter.api.Test;

/**
 * Kafka's contract tests, which can be extended only in their own package. The overridden tests expect the exact text
 * of Kafka's log message; their replacements check the result.
 */
class StaveKeyValueContractTest extends AbstractKeyValueStoreTest {

    @Override
    @SuppressWarnings("unchecked")
    protected <K, V> KeyValueStore<K, V> createKeyValueStore(StateStoreContext context) {
        KeyValueStore<K, V> created = Stores.keyValueStoreBuilder(
                        StaveStores.persistentKeyValueStore("my-store"), (Serde<K>) context.keySerde(), (Serde<V>)
                                context.valueSerde())
                .build();
        created.init(context, created);
        return created;
    }

    @Test
    @Override
    public void shouldNotThrowInvalidRangeExceptionWithNegativeFromKey() {
        assertEmpty(-1, 1, true);
    }

    @Test
    @Override
    public void shouldNotThrowInvalidReverseRangeExceptionWithNegativeFromKey() {
        assertEmpty(-1, 1, false);
    }

    @Test
    @Override
    public void shouldNotThrowInvalidRangeExceptionWithFromLargerThanTo() {
        assertEmpty(2, 1, true);
    }

    @Test
    @Override
    public void shouldNotThrowInvalidReverseRangeExceptionWithFromLargerThanTo() {
        assertEmpty(2, 1, false);
    }

    private void assertEmpty(int from, int to, boolean forward) {
        store.put(from, "from");
        store.put(to, "to");
        try (KeyValueIterator<Integer, String> range = forward ? store.range(from, to) : store.reverseRange(from, to)) {
            assertFalse(range.hasNext());
        }
    }
}
