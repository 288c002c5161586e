package io.stave.kafka;

import static io.stave.kafka.SampleState.CHANGELOG;
import static io.stave.kafka.TestTask.bytes;
import static io.stave.kafka.TestTask.key;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Stave;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.state.HeadersBytesStore;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.TimestampedBytesStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A store that changes to a later format keeps its data and offsets, and reads like Kafka's own conversions. */
class UpgradeTest {
    @TempDir
    Path directory;

    @ParameterizedTest
    @ValueSource(strings = {"PLAIN TIMESTAMPED TIMESTAMPED HEADERS HEADERS", "PLAIN HEADERS", "TIMESTAMPED HEADERS"})
    void valuesOfEveryEarlierFormatAreConverted(String formats) {
        List<byte[]> expected = new ArrayList<>();
        DslStoreFormat previous = null;
        for (String name : formats.split(" ")) {
            DslStoreFormat format = DslStoreFormat.valueOf(name);
            if (previous == DslStoreFormat.PLAIN) {
                expected.replaceAll(TimestampedBytesStore::convertToTimestampedFormat);
            }
            if (format == DslStoreFormat.HEADERS && previous != format) {
                expected.replaceAll(HeadersBytesStore::convertToHeaderFormat);
            }
            try (TestTask task = new TestTask(directory)) {
                KeyValueStore<Bytes, byte[]> store =
                        task.open(StaveStores.keyValueStore("store", format).get());
                assertEquals(expected.isEmpty() ? null : Long.valueOf(7), store.committedOffset(CHANGELOG));
                store.put(key("k" + expected.size()), bytes(name));
                expected.add(bytes(name));
                store.commit(Map.of(CHANGELOG, 7L));
                try (KeyValueIterator<Bytes, byte[]> all = store.all()) {
                    for (int i = 0; i < expected.size(); i++) {
                        assertArrayEquals(expected.get(i), store.get(key("k" + i)));
                        assertArrayEquals(expected.get(i), all.next().value);
                    }
                }
            }
            // The versions that tell the formats apart must survive merges.
            try (Stave stave = Stave.open(new StoreFiles(directory, "store").directory())) {
                stave.merge();
            }
            previous = format;
        }
    }

    @Test
    void sessionsGetHeadersButNoTimestamp() {
        for (DslStoreFormat format : List.of(DslStoreFormat.PLAIN, DslStoreFormat.HEADERS)) {
            try (TestTask task = new TestTask(directory)) {
                SessionStore<Bytes, byte[]> store =
                        task.open(StaveStores.sessionStore("store", SampleState.RETENTION, format)
                                .get());
                if (format == DslStoreFormat.PLAIN) {
                    store.put(new Windowed<>(key("a"), new SessionWindow(1, 2)), bytes("a"));
                } else {
                    assertArrayEquals(
                            HeadersBytesStore.convertToHeaderFormat(bytes("a")), store.fetchSession(key("a"), 1, 2));
                }
            }
        }
    }
}
