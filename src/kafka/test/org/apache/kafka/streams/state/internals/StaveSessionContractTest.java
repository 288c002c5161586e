package org.apache.kafka.streams.state.internals;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.kafka.StaveStores;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.SessionBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.test.MockRecordCollector;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** See {@link StaveKeyValueContractTest}. */
class StaveSessionContractTest extends AbstractSessionBytesStoreTest {
    private final List<StateStore> built = new ArrayList<>();

    /** Selects the expectations for a persistent store that can also find sessions by their end. */
    @Override
    StoreType storeType() {
        return StoreType.RocksDBTimeOrderedSessionStoreWithIndex;
    }

    @Override
    <K, V> SessionStore<K, V> buildSessionStore(long retention, Serde<K> keys, Serde<V> values) {
        // Some tests open a second store without closing the first.
        SessionBytesStoreSupplier supplier =
                StaveStores.persistentSessionStore("sessions-" + built.size(), Duration.ofMillis(retention));
        SessionStore<K, V> store =
                Stores.sessionStoreBuilder(supplier, keys, values).build();
        built.add(store);
        return store;
    }

    @AfterEach
    void closeAll() {
        built.stream().filter(StateStore::isOpen).forEach(StateStore::close);
    }

    /** Kafka's version reads and restores a closed store, relying on its own stores to reopen themselves. */
    @Test
    @Override
    public void shouldRestore() {
        List<KeyValue<Windowed<String>, Long>> sessions = List.of(
                KeyValue.pair(new Windowed<>("a", new SessionWindow(0, 5)), 1L),
                KeyValue.pair(new Windowed<>("a", new SessionWindow(10, 20)), 2L));
        sessions.forEach(session -> sessionStore.put(session.key, session.value));
        List<KeyValue<byte[], byte[]>> changelog = ((MockRecordCollector) context.recordCollector())
                .collected().stream()
                        .map(record -> KeyValue.pair(((Bytes) record.key()).get(), (byte[]) record.value()))
                        .toList();

        SessionStore<String, Long> restored = buildSessionStore(RETENTION_PERIOD, Serdes.String(), Serdes.Long());
        restored.init(context, restored);
        context.restore(restored.name(), changelog);
        List<KeyValue<Windowed<String>, Long>> found = new ArrayList<>();
        try (KeyValueIterator<Windowed<String>, Long> all = restored.fetch("a")) {
            all.forEachRemaining(found::add);
        }
        assertEquals(sessions, found);
    }

    @Test
    @Override
    public void shouldNotThrowInvalidRangeExceptionWithNegativeFromKey() {
        sessionStore.put(new Windowed<>("a", new SessionWindow(0, 0)), 1L);
        try (KeyValueIterator<Windowed<String>, Long> range = sessionStore.findSessions("b", "a", 0L, 10L)) {
            assertFalse(range.hasNext());
        }
    }
}
