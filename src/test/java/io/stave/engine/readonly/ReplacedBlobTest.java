package io.stave.engine.readonly;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.stave.Durability;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A reader refreshes just before the writer deletes a blob. The writer appends no sync markers when it is idle. */
@ExtendWith(QuietLog.class)
class ReplacedBlobTest {

    private static final byte[] KEY = {1};
    private static final int BLOB = 2000;
    private static final int ABSENT = -1;

    @TempDir
    Path path;

    private final TestClock clock = new TestClock(0);
    private final List<Integer> lengthsSeen = new ArrayList<>();
    private GateDirectory files;
    private Stave writer;
    private ReadOnlyStave reader;

    @BeforeEach
    void open() throws IOException {
        files = new GateDirectory(RealDirectory.open(path));
        files.skipSyncs();
        writer = Engine.open(
                files,
                Options.defaults().durability(Durability.OS).blobThreshold(1000).clock(clock),
                INLINE);
        writer.put(KEY, new byte[BLOB], WriteOptions.defaults().expiry(Instant.ofEpochMilli(1000)));
        writer.put(new byte[] {2}, new byte[1]); // carries a marker
        reader = Stave.openReadOnly(path, Options.defaults().clock(new TestClock(0)));
        assertEquals(BLOB, reader.get(KEY).length);
        files.rule((operation, name, position, length) -> {
            if (operation == FileOp.DELETE && name.endsWith(".blob")) {
                reader.refresh();
                byte[] value = reader.get(KEY);
                lengthsSeen.add(value == null ? ABSENT : value.length);
            }
        });
    }

    @AfterEach
    void close() {
        writer.close();
        reader.close();
    }

    @Test
    void readerSeesTheReplacement() {
        writer.put(KEY, new byte[BLOB + 1]);
        writer.put(KEY, new byte[1]);
        assertEquals(List.of(BLOB + 1, 1), lengthsSeen);
    }

    @Test
    void readerSeesTheDelete() {
        writer.delete(KEY);
        assertEquals(List.of(ABSENT), lengthsSeen);
    }

    @Test
    void readerSeesTheDrop() {
        writer.dropPrefix(KEY);
        writer.merge();
        assertEquals(List.of(ABSENT), lengthsSeen);
    }

    @Test
    void readerWithASlowClockSeesTheExpiry() {
        clock.advance(60_000);
        writer.merge();
        assertEquals(List.of(ABSENT), lengthsSeen);
    }

    private void failNextMarker() {
        boolean[] failed = {false};
        files.rule((operation, name, position, length) -> {
            if (operation == FileOp.WRITE && length == RecordFormat.SYNC_MARKER_LENGTH && !failed[0]) {
                failed[0] = true;
                throw new IOException("injected");
            }
        });
    }

    @Test
    void manifestTakesThePlaceOfAFailedMarker() {
        failNextMarker();
        writer.delete(KEY);
        assertEquals(List.of(ABSENT), lengthsSeen);
    }

    @Test
    void deleteSucceedsIfReadersCannotBeTold() {
        failNextMarker();
        GateDirectory.Rule failing =
                files.fail(FileOp.CREATE, name -> name.startsWith("MANIFEST"), new IOException("injected"));
        writer.delete(KEY);
        files.remove(failing);
        assertNull(writer.get(KEY));
        assertEquals(List.of(BLOB), lengthsSeen);
    }
}
