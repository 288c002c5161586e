package io.stave.engine.blob;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;

/** In-memory store fixture for blob tests. Values over 1,000 bytes are blobs, with 512-byte chunks. */
abstract class BlobStore {

    static final int CHUNK = 512;
    static final int THRESHOLD = 1000;
    static final byte[] KEY = "key".getBytes(UTF_8);
    static final byte[] OTHER = "other".getBytes(UTF_8);

    final TestClock clock = new TestClock(1_700_000_000_000L);
    Options options = Options.defaults()
            .segmentLength(4096)
            .blobThreshold(THRESHOLD)
            .blobChunkLength(CHUNK)
            .clock(clock);
    SimulatedDirectory directory = new SimulatedDirectory();
    Stave store = Engine.open(directory, options, INLINE);

    @AfterEach
    void close() {
        store.close();
        assertEquals(List.of(), directory.leaks());
    }

    /** Returns pseudo-random bytes determined by the seed. */
    static byte[] bytes(int seed, int length) {
        byte[] bytes = new byte[length];
        new Random(seed).nextBytes(bytes);
        return bytes;
    }

    List<String> blobs() throws IOException {
        return directory.list().stream().filter(name -> name.endsWith(".blob")).toList();
    }

    /** Returns the names of the upload journals. */
    List<String> uploads() throws IOException {
        return directory.list().stream()
                .filter(name -> name.endsWith(".upload"))
                .toList();
    }

    void reopen() {
        closeStore();
        open();
    }

    /** Closes the store, so that its files can be inspected. */
    void closeStore() {
        store.close();
        assertEquals(List.of(), directory.leaks());
        directory = directory.afterCrash(CrashState.everything());
    }

    void open() {
        store = Engine.open(directory, options, INLINE);
    }

    /** Simulates a power failure and reopens the store. */
    void crash(CrashState state) {
        SimulatedDirectory after = directory.crash(state);
        closeQuietly();
        directory = after;
        store = Engine.open(directory, options, INLINE);
    }

    /** Closes a crashed store, ignoring failures. */
    private void closeQuietly() {
        try {
            store.close();
        } catch (RuntimeException e) {
            return;
        }
    }
}
