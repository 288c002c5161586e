package io.stave.kafka;

import static io.stave.kafka.TestTask.EXACTLY_ONCE;
import static io.stave.kafka.TestTask.TRANSACTIONAL;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.nio.file.Path;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.StoreBuilder;
import org.apache.kafka.streams.state.Stores;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Writes in {@code Processor.close()} under exactly-once. {@link OtherReleaseTest} repeats these tests. */
class PortableCloseTest {

    @TempDir
    Path directory;

    private static final class Writer extends ContextualProcessor<String, String, Void, Void> {
        private final String writtenInClose;
        private boolean processed;

        Writer(String writtenInClose) {
            this.writtenInClose = writtenInClose;
        }

        @Override
        public void process(Record<String, String> record) {
            processed = true;
            put("unlogged", record.key());
            put("logged", record.key());
        }

        @Override
        public void close() {
            if (processed) {
                processed = false;
                put(writtenInClose, "closed");
            }
        }

        private void put(String store, String key) {
            context().<KeyValueStore<String, String>>getStateStore(store).put(key, key);
        }
    }

    private static StoreBuilder<?> store(String name) {
        return Stores.keyValueStoreBuilder(StaveStores.persistentKeyValueStore(name), Serdes.String(), Serdes.String());
    }

    private TestDriver afterOneRecord(boolean transactional, String writtenInClose) {
        assumeFalse(transactional && !KafkaRelease.HAS_TRANSACTIONS);
        TestDriver run = new TestDriver(
                directory,
                transactional ? TRANSACTIONAL : EXACTLY_ONCE,
                builder -> builder
                        .addStateStore(store("logged"))
                        .addStateStore(store("unlogged").withLoggingDisabled())
                        .<String, String>stream(TestDriver.INPUT.topic())
                        .process(() -> new Writer(writtenInClose), "logged", "unlogged"));
        run.send("a", 0);
        return run;
    }

    @ParameterizedTest
    @CsvSource({"false,unlogged,closed", "true,unlogged,closed", "false,logged,", "true,logged,"})
    void storeWithoutAChangelogKeepsItsRows(boolean transactional, String writtenInClose, String kept) {
        try (TestDriver run = afterOneRecord(transactional, writtenInClose)) {
            run.stop(true);
            run.start();
            assertEquals("a", run.store("unlogged").get("a"));
            assertEquals(kept, run.store(writtenInClose).get("closed"));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void failureKeepsNoAbortedWrite(boolean transactional) {
        try (TestDriver run = afterOneRecord(transactional, "unlogged")) {
            run.store("unlogged").put("a", "aborted");
            run.stop(false);
            run.start();
            assertEquals(transactional ? "a" : null, run.store("unlogged").get("a"));
        }
    }
}
