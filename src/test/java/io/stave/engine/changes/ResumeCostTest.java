package io.stave.engine.changes;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Change;
import io.stave.Changes;
import io.stave.Durability;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.engine.segments.SequenceIndex;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a new cursor skips the part of the active segment that precedes its position. The tests overwrite that
 * part, so a cursor that reads it reports corruption.
 */
class ResumeCostTest {

    private static final byte[] ALL = {};
    private static final byte[] VALUE = new byte[1000];
    private static final int RECORDS = 300;

    @TempDir
    Path path;

    private Stave store;

    @BeforeEach
    void open() {
        store = Stave.open(path, Options.defaults().durability(Durability.OS));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static byte[] key(int number) {
        return ("key" + number).getBytes();
    }

    private void putSingly() {
        for (int i = 0; i < RECORDS; i++) {
            store.put(key(i), VALUE);
        }
        store.sync();
    }

    /** Overwrites a record that ends more than two strides before record {@code RECORDS - 10}. */
    private void damageEarlierRecord() throws IOException {
        Path segment = path.resolve(store.stats().segments().get(0).fileName());
        try (FileChannel file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
            file.write(ByteBuffer.wrap("damage".getBytes()), (RECORDS - 20) * VALUE.length - 2 * SequenceIndex.STRIDE);
        }
    }

    private static void assertReturnsAllAfter(long version, Changes.Cursor cursor) {
        try (cursor) {
            for (long expected = version + 1; expected <= RECORDS; expected++) {
                Change change = cursor.next(Duration.ZERO);
                assertNotNull(change);
                assertEquals(expected, change.version());
            }
            assertNull(cursor.next(Duration.ZERO));
            assertEquals(RECORDS, cursor.version());
        }
    }

    @Test
    void firstCursorSkipsEarlierGroups() throws IOException {
        putSingly();
        damageEarlierRecord();
        assertReturnsAllAfter(RECORDS - 10, store.changes(ALL).after(RECORDS - 10));
        assertReturnsAllAfter(RECORDS - 10, store.changes(ALL).keysOnly().after(RECORDS - 10));
        assertReturnsAllAfter(RECORDS, store.changes(ALL).after(RECORDS));
    }

    @Test
    void noPositionSkipsAChange() {
        putSingly();
        for (int version = 0; version < RECORDS; version++) {
            try (Changes.Cursor cursor = store.changes(key(version)).after(version)) {
                assertEquals(version + 1, cursor.next(Duration.ZERO).version());
            }
        }
    }

    @Test
    void tokenInsideABatchSkipsWhatWasReturned() throws IOException {
        Batch batch = new Batch();
        for (int i = 0; i < RECORDS; i++) {
            batch.put(key(i), VALUE);
        }
        store.apply(batch);
        store.sync();
        assertResumesWithoutRereading(store.changes(ALL));
    }

    @Test
    void readOnlyStoreSkipsWhatWasReturned() throws IOException {
        putSingly();
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            Background.await(() -> {
                reader.refresh();
                return reader.contains(key(RECORDS - 1));
            });
            assertResumesWithoutRereading(reader.changes(ALL));
        }
    }

    private void assertResumesWithoutRereading(Changes feed) throws IOException {
        String token;
        try (Changes.Cursor cursor = feed.after(0)) {
            for (int i = 0; i < RECORDS - 10; i++) {
                assertTrue(cursor.next(Duration.ZERO).version() > 0);
            }
            token = cursor.token();
        }
        damageEarlierRecord();
        assertReturnsAllAfter(RECORDS - 10, feed.resume(token));
    }
}
