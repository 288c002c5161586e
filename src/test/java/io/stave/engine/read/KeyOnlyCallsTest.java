package io.stave.engine.read;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.KeySpace;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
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
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Calls that need only keys must not read values, although the expiry is stored in the same record. */
@ExtendWith(QuietLog.class)
class KeyOnlyCallsTest {

    private static final int KEYS = 8;
    private static final int VALUE_LENGTH = 20_000;
    private static final Duration LIFE = Duration.ofDays(30);

    private final TestClock clock = new TestClock(1L << 40);
    private final Options options = Options.defaults()
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual())
            .clock(clock);

    @TempDir
    Path path;

    private GateDirectory directory;
    private Stave store;
    private KeySpace pages;
    private Path segment;
    private long bytesRead;

    /** Every segment read goes through the file, where it is counted. */
    @BeforeEach
    void fill() throws IOException {
        try (Stave filled = Engine.open(RealDirectory.open(path), options, INLINE)) {
            for (int i = 0; i < KEYS; i++) {
                filled.space("pages")
                        .put(
                                key(i),
                                new byte[VALUE_LENGTH],
                                WriteOptions.defaults().timeToLive(LIFE));
            }
            segment = path.resolve(filled.stats().segments().get(0).fileName());
        }
        directory = new GateDirectory(RealDirectory.open(path));
        directory.resident(false);
        store = Engine.open(directory, options, INLINE);
        pages = store.space("pages");
        directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.READ && GateDirectory.segment(name)) {
                bytesRead += length;
            }
        });
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static byte[] key(int i) {
        return ("page " + i).getBytes(UTF_8);
    }

    private void assertNoValueWasRead() {
        assertTrue(bytesRead < VALUE_LENGTH, bytesRead + " bytes were read");
    }

    @Test
    void sizeAndClearReadNoRecord() {
        assertEquals(KEYS, pages.size());
        pages.deleteRange(null, null);
        assertEquals(0, bytesRead);
        assertEquals(0, store.stats().keys());
    }

    @Test
    void containsAndDeleteReadNoValueBeforeOrAfterTheExpiry() {
        assertTrue(pages.contains(key(0)));
        assertNotEquals(Stave.NO_VERSION, pages.delete(key(0)));
        clock.advance(LIFE.toMillis());
        assertFalse(pages.contains(key(1)));
        assertEquals(Stave.NO_VERSION, pages.delete(key(1)));
        assertNoValueWasRead();
    }

    @Test
    void snapshotContainsReadsNoValue() {
        try (Snapshot snapshot = store.snapshot()) {
            pages.put(key(0), new byte[1]);
            assertTrue(snapshot.space("pages").contains(key(0)));
            assertTrue(snapshot.space("pages").contains(key(1)));
            assertNoValueWasRead();

            pages.put(key(KEYS), new byte[VALUE_LENGTH]);
            store.merge();
            bytesRead = 0;
            assertTrue(snapshot.space("pages").contains(key(0)));
            assertTrue(snapshot.space("pages").contains(key(1)));
            assertNoValueWasRead();
            assertFalse(snapshot.space("pages").contains(key(KEYS)));
        }
        clock.advance(LIFE.toMillis());
        try (Snapshot snapshot = store.snapshot()) {
            assertFalse(snapshot.space("pages").contains(key(1)));
        }
    }

    @Test
    void damagedHeadNeverMakesAKeyAbsent() throws IOException {
        byte[] key = pages.key(key(3));
        int keyAt = Files.readString(segment, StandardCharsets.ISO_8859_1)
                .indexOf(new String(key, StandardCharsets.ISO_8859_1));
        try (ReadOnlyStave reader = Stave.openReadOnly(path, options);
                RandomAccessFile file = new RandomAccessFile(segment.toFile(), "rw")) {
            int reported = 0;
            for (int at = keyAt - RecordFormat.length(0, 0, true); at < keyAt + key.length; at++) {
                for (int bit = 0; bit < Byte.SIZE; bit++) {
                    flip(file, at, bit);
                    try {
                        assertTrue(reader.contains(key), "offset " + at + ", bit " + bit);
                    } catch (CorruptionException e) {
                        reported++;
                    }
                    flip(file, at, bit);
                }
            }
            assertTrue(reported > key.length * Byte.SIZE, "a damaged key, length or expiry is reported");
        }
    }

    @Test
    void conditionalWriteStillVerifiesTheValue() throws IOException {
        byte[] key = key(0);
        try (RandomAccessFile file = new RandomAccessFile(segment.toFile(), "rw")) {
            flip(file, VALUE_LENGTH / 2, 0);
        }
        assertTrue(pages.contains(key));
        assertThrows(CorruptionException.class, () -> store.putIfAbsent(pages.key(key), key));
    }

    private static void flip(RandomAccessFile file, int at, int bit) throws IOException {
        file.seek(at);
        int original = file.read();
        file.seek(at);
        file.write(original ^ 1 << bit);
    }
}
