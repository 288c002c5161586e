package io.stave.kafka;

import static io.stave.kafka.TestTask.CHANGELOG;
import static io.stave.kafka.TestTask.putAndCommit;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.processor.internals.StateManager;
import org.apache.kafka.streams.processor.internals.Task.TaskType;
import org.apache.kafka.streams.state.internals.OffsetCheckpoint;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Plays Kafka 4.2 against a task in which RocksDB has left an offset, next to that of another store. */
class OffsetFileTest {
    private static final TopicPartition OTHER = new TopicPartition("other", 0);

    private final StateManager manager = mock(StateManager.class);
    private TestTask task;
    private StaveKeyValueStore store;
    private OffsetCheckpoint onDisk;
    private OffsetFile file;

    @BeforeEach
    void open(@TempDir Path directory) throws IOException {
        when(manager.baseDir()).thenReturn(directory.toFile());
        onDisk = new OffsetCheckpoint(directory.resolve(".checkpoint").toFile());
        onDisk.write(Map.of(CHANGELOG, 1000L, OTHER, 5L));
        task = new TestTask(directory);
        store = (StaveKeyValueStore) task.keyValues("store");
        file = new OffsetFile(manager);
    }

    @AfterEach
    void close() {
        task.close();
    }

    private void add() throws IOException {
        file.add("store", store.storage(), CHANGELOG, true);
    }

    @Test
    void kafkaReadsTheStoresOwnOffset() throws IOException {
        add();
        assertEquals(Map.of(OTHER, 5L), file.read());
        putAndCommit(store, "a", 3);
        assertEquals(Map.of(CHANGELOG, 3L, OTHER, 5L), file.read());
    }

    @Test
    void globalTaskForgetsTheOffsetsThatItHasRead() throws IOException {
        when(manager.taskType()).thenReturn(TaskType.GLOBAL);
        when(manager.changelogOffsets()).thenReturn(onDisk.read());
        add();
        verify(manager).updateChangelogOffsets(Collections.singletonMap(CHANGELOG, null));
    }

    @Test
    void rocksDbsOffsetStaysUntilItIsRemoved() throws IOException {
        add();
        putAndCommit(store, "a", 0);
        file.write(Map.of(CHANGELOG, 3L, OTHER, 6L));
        assertEquals(3, store.committedOffset(CHANGELOG));
        assertEquals(Map.of(CHANGELOG, 1000L, OTHER, 6L), onDisk.read());
        file.removeRocksDb("store");
        assertEquals(Map.of(OTHER, 6L), onDisk.read());
    }

    @Test
    void fileOutlivesItsLastEntry() throws IOException {
        onDisk.write(Map.of(CHANGELOG, 1000L));
        add();
        file.removeRocksDb("store");
        assertEquals(Map.of(), onDisk.read());
        assertTrue(new StoreFiles(manager.baseDir().toPath(), "store").hasOffsetFile());
    }

    /** Kafka deletes the file when it is upgraded to 4.3, so a later downgrade finds none. */
    @Test
    void storeThatHasRunOnALaterReleaseNeedsNoFile() throws IOException {
        add();
        file.write(Map.of(CHANGELOG, 3L));
        store.close();
        assertTrue(needsOffsetFile());
        task.open(store).close();
        assertFalse(needsOffsetFile());
    }

    private boolean needsOffsetFile() throws IOException {
        try (Stave stave = Stave.open(manager.baseDir().toPath().resolve("store@stave"))) {
            return Checkpoint.decode(stave.get(Layout.checkpointKey()), 0).needsOffsetFile;
        }
    }

    /** That is how Kafka resets a store whose offset is no longer in the changelog. */
    @Test
    void storeThatKafkaLeavesOutLosesItsOffset() throws IOException {
        add();
        putAndCommit(store, "a", 3);
        file.write(Map.of(OTHER, 6L));
        assertEquals(Map.of(OTHER, 6L), file.read());
    }

    @Test
    void closedStoreLeavesNoOffset() throws IOException {
        add();
        store.close();
        file.write(Map.of(CHANGELOG, 3L));
        assertEquals(Map.of(), onDisk.read());
    }
}
