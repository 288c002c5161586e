package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code openReader} in transactions. A reader that is {@code inBlob} streams its value from the file. */
class TransactionReaderTest {

    private static final byte[] KEY = {1};
    private static final byte[] OTHER = {2};
    private static final int THRESHOLD = 64 << 10;

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final Stave store =
            Engine.open(disk, Options.defaults().durability(Durability.OS).blobThreshold(THRESHOLD), INLINE);
    private final KeySpace files = store.space("files");

    private static byte[] blob(int content) {
        byte[] value = new byte[THRESHOLD + 1];
        Arrays.fill(value, (byte) content);
        return value;
    }

    private static byte[] readAndClose(BlobReader reader) {
        try (reader) {
            ByteBuffer value = ByteBuffer.allocate((int) reader.size());
            while (value.hasRemaining()) {
                assertTrue(reader.read(value) > 0);
            }
            return value.array();
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }

    private void overwriteOnAnotherThread(byte[] value) {
        CompletableFuture.runAsync(() -> files.put(KEY, value)).join();
    }

    @BeforeEach
    void fill() {
        files.put(KEY, blob(1));
    }

    @AfterEach
    void close() {
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    @ParameterizedTest
    @EnumSource
    void handleStreamsTheBlobOfItsSnapshotEvenAfterItHasEnded(Isolation isolation) {
        BlobReader reader;
        try (TransactionHandle tx = store.begin(isolation)) {
            files.put(KEY, blob(2));
            reader = files.in(tx).openReader(KEY);
            tx.put(OTHER, OTHER);
            if (isolation == Isolation.SERIALIZABLE) {
                assertThrows(TransactionConflictException.class, tx::commit);
            } else {
                tx.commit();
            }
        }
        store.merge();
        assertTrue(reader.inBlob());
        assertArrayEquals(blob(1), readAndClose(reader));
    }

    @Test
    void streamedKeyThatIsUnchangedIsNoConflictButOneThatAppearsIs() {
        try (TransactionHandle present = store.begin();
                TransactionHandle absent = store.begin()) {
            assertArrayEquals(blob(1), readAndClose(files.in(present).openReader(KEY)));
            assertNull(absent.openReader(OTHER));
            present.put(OTHER, OTHER);
            present.commit();
            absent.put(KEY, KEY);
            assertThrows(TransactionConflictException.class, absent::commit);
        }
    }

    @Test
    void readerSeesOwnWrites() {
        store.runInTransaction(tx -> {
            tx.put(files.key(KEY), OTHER);
            assertArrayEquals(OTHER, readAndClose(files.in(tx).openReader(KEY)));
            tx.delete(files.key(KEY));
            assertNull(files.in(tx).openReader(KEY));
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void functionStreamsAndTheReaderOfADiscardedAttemptIsClosed(boolean readsAgain) {
        List<BlobReader> readers = new ArrayList<>();
        BlobReader result = store.transaction(tx -> {
            BlobReader reader = files.in(tx).openReader(KEY);
            readers.add(reader);
            if (readers.size() == 1) {
                overwriteOnAnotherThread(blob(2));
            }
            if (readsAgain) {
                readAndClose(files.in(tx).openReader(KEY));
            } else {
                tx.put(OTHER, OTHER);
            }
            return reader;
        });
        assertEquals(2, readers.size());
        assertFalse(readers.get(0).isOpen());
        assertTrue(result.inBlob());
        assertArrayEquals(blob(2), readAndClose(result));
    }

    @Test
    void functionThatFailsLeavesNoReaderOpen() {
        assertThrows(
                ArithmeticException.class,
                () -> store.runInTransaction(tx -> {
                    files.in(tx).openReader(KEY);
                    throw new ArithmeticException();
                }));
    }

    @Test
    void valueThatIsNoBlobIsReadOnlyOnceByAFunction() {
        files.put(KEY, KEY);
        store.runInTransaction(tx -> {
            assertArrayEquals(KEY, readAndClose(files.in(tx).openReader(KEY)));
            overwriteOnAnotherThread(OTHER);
            assertArrayEquals(KEY, files.in(tx).get(KEY));
            assertArrayEquals(KEY, readAndClose(files.in(tx).openReader(KEY)));
        });
    }
}
