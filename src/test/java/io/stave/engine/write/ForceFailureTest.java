package io.stave.engine.write;

import static io.stave.engine.support.TestSettings.THREADED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the first failed fsync stops the store (I8): no write is acknowledged, reads continue, and only a reopen
 * recovers.
 */
@ExtendWith(QuietLog.class)
class ForceFailureTest {

    private static final WriteOptions OS = WriteOptions.defaults().durability(Durability.OS);
    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final byte[] OTHER = "other".getBytes(UTF_8);
    private static final byte[] VALUE = "value".getBytes(UTF_8);
    private static final byte[] LOST = "lost".getBytes(UTF_8);

    @TempDir
    Path path;

    private final IOException cause = new IOException("Input/output error");
    private GateDirectory directory;
    private Stave store;

    @BeforeEach
    void open() throws IOException {
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
        store.put(KEY, VALUE);
    }

    private void open(Options options) throws IOException {
        directory = new GateDirectory(RealDirectory.create(path));
        store = Engine.open(directory, options, THREADED);
    }

    @AfterEach
    void close() throws Exception {
        Background.start(store::close).join();
    }

    private void failForces(Predicate<String> names) {
        directory.fail(FileOp.FORCE, names, cause);
    }

    /** Asserts that every kind of write fails with the first failure's cause, and that reads succeed. */
    private void assertStopped() {
        List<Executable> writes = List.of(
                () -> store.put(OTHER, LOST),
                () -> store.put(OTHER, LOST, OS),
                () -> store.delete(KEY),
                () -> store.putIfAbsent(OTHER, LOST),
                () -> store.compareAndSet(KEY, 1, LOST),
                () -> store.putAsync(OTHER, LOST),
                () -> store.deleteAsync(KEY),
                () -> store.sync(),
                () -> store.merge());
        for (Executable write : writes) {
            assertSame(cause, root(assertThrows(StoreFailedException.class, write)));
        }
        assertArrayEquals(VALUE, store.get(KEY));
        assertEquals(1, store.getEntry(KEY).version());
        assertNull(store.get(OTHER));
        assertTrue(store.contains(KEY));
        assertNotNull(store.stats());
    }

    private static Throwable root(Throwable failure) {
        Throwable root = failure;
        while (root.getCause() != null) {
            root = root.getCause();
        }
        return root;
    }

    /** Asserts that after a reopen all acknowledged writes are present and new writes succeed. */
    private void assertHealedByReopening() throws Exception {
        close();
        assertEquals(0, directory.mappings());
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
        assertArrayEquals(VALUE, store.get(KEY));
        long version = store.put(OTHER, VALUE);
        assertTrue(version > 1);
        close();
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
        assertTrue(store.recoveryReport().clean());
        assertArrayEquals(VALUE, store.get(OTHER));
    }

    @Test
    void failedFsyncStopsTheStore() throws Exception {
        failForces(GateDirectory::segment);
        StoreFailedException failure = assertThrows(StoreFailedException.class, () -> store.put(OTHER, LOST));
        assertSame(cause, root(failure));
        assertStopped();
        assertHealedByReopening();
    }

    /** The next fsync would succeed although the data is lost. */
    @Test
    void failedFsyncIsNeverRetried() throws Exception {
        GateDirectory.Rule rule = directory.fail(FileOp.FORCE, GateDirectory::segment, cause);
        assertThrows(StoreFailedException.class, () -> store.put(OTHER, LOST));
        directory.remove(rule);
        int forces = directory.count(FileOp.FORCE, name -> true);
        assertStopped();
        close();
        assertEquals(forces, directory.count(FileOp.FORCE, name -> true));
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
    }

    @Test
    void noWriteIsAcknowledgedIfItsFsyncFailed() throws Exception {
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, GateDirectory::segment);
        failForces(GateDirectory::segment);
        Background<Long> leader = Background.run(() -> store.put(OTHER, LOST));
        gate.awaitArrivals(1);
        List<Background<Long>> behind = new ArrayList<>();
        behind.add(Background.run(() -> store.put("a".getBytes(UTF_8), LOST)));
        behind.add(Background.run(() -> store.put("b".getBytes(UTF_8), LOST, OS)));
        behind.add(Background.run(() -> store.putIfAbsent(OTHER, LOST)));
        behind.add(Background.run(() -> store.delete(OTHER)));
        behind.forEach(writer -> writer.awaitParkedOn(WriteRequest.class));
        Background<Boolean> sync = Background.start(store::sync).awaitParkedOn(WriteRequest.class);
        CompletableFuture<Long> async = store.putAsync("c".getBytes(UTF_8), LOST);
        directory.open(gate);
        assertThrows(StoreFailedException.class, leader::join);
        for (Background<Long> writer : behind) {
            assertThrows(StoreFailedException.class, writer::join);
        }
        assertThrows(StoreFailedException.class, sync::join);
        ExecutionException failure = assertThrows(ExecutionException.class, () -> async.get(10, TimeUnit.MINUTES));
        assertTrue(failure.getCause() instanceof StoreFailedException);
        assertStopped();
        assertHealedByReopening();
    }

    @Test
    void failedIntervalFsyncStopsTheStore() throws Exception {
        failForces(GateDirectory::segment);
        store.put(KEY, VALUE, WriteOptions.defaults().durability(Durability.interval(Duration.ofMillis(1))));
        Background.await(this::refusesWrites);
        assertThrows(StoreFailedException.class, () -> store.sync());
        assertArrayEquals(VALUE, store.get(KEY));
        assertHealedByReopening();
    }

    /** If no write follows a failed background fsync, only close can report it. */
    @Test
    void closeReportsAnUnobservedFsyncFailure() throws Exception {
        for (Durability later : List.of(Durability.interval(Duration.ofMillis(1)), Durability.OS)) {
            store.put(KEY, VALUE); // so that there is a segment
            failForces(GateDirectory::segment);
            store.put(KEY, VALUE, WriteOptions.defaults().durability(later));
            Background.await(() -> !store.health().writable());
            assertSame(cause, root(assertThrows(StoreFailedException.class, store::close)), later.toString());
            open(Options.defaults().mergePolicy(MergePolicy.manual()));
        }
    }

    /** As above, for a sync marker appended in the background. */
    @Test
    void closeReportsFailedRollbackOfASyncMarker() throws Exception {
        close();
        AtomicBoolean torn = new AtomicBoolean();
        directory = new GateDirectory(RealDirectory.create(path));
        directory.rule((act, name, position, length) -> {
            if (GateDirectory.segment(name)) {
                torn.compareAndSet(false, act == FileOp.WRITE && length == RecordFormat.SYNC_MARKER_LENGTH);
                if (torn.get() && (act == FileOp.WRITE || act == FileOp.OPEN)) {
                    throw cause;
                }
            }
        });
        store = Engine.open(directory, Options.defaults().mergePolicy(MergePolicy.manual()), THREADED);
        store.put(OTHER, VALUE);
        Background.await(() -> !store.health().writable());
        assertThrows(StoreFailedException.class, store::close);
    }

    private boolean refusesWrites() {
        try {
            store.put(OTHER, VALUE, OS);
            return false;
        } catch (StoreFailedException e) {
            return true;
        }
    }

    @Test
    void failedBackgroundFsyncStopsTheStore() throws Exception {
        close();
        open(Options.defaults()
                .mergePolicy(MergePolicy.manual())
                .segmentLength(4096)
                .durability(Durability.OS));
        failForces(GateDirectory::segment);
        Background.await(() -> {
            try {
                // Roll until the sealer or a segment creation hits the failure.
                store.put(KEY, VALUE);
                store.put(LOST, new byte[3000]);
                return false;
            } catch (StoreFailedException e) {
                return true;
            }
        });
        assertThrows(StoreFailedException.class, () -> store.put(KEY, VALUE));
        assertArrayEquals(VALUE, store.get(KEY));
        assertHealedByReopening();
    }

    @Test
    void failedManifestFsyncStopsTheStore() throws Exception {
        failForces(name -> name.startsWith("MANIFEST"));
        assertThrows(StoreFailedException.class, this::rollBySize);
        assertThrows(StoreFailedException.class, () -> store.put(OTHER, VALUE));
        assertArrayEquals(VALUE, store.get(KEY));
        assertHealedByReopening();
    }

    @Test
    void failedDirectoryFsyncStopsTheStore() throws Exception {
        directory.fail(FileOp.FORCE_NAMES, name -> true, cause);
        assertThrows(StoreFailedException.class, this::rollBySize);
        assertThrows(StoreFailedException.class, () -> store.put(OTHER, VALUE));
        assertArrayEquals(VALUE, store.get(KEY));
        assertHealedByReopening();
    }

    private void rollBySize() throws Exception {
        store.merge();
        store.put(LOST, VALUE);
        store.put(LOST, VALUE);
        store.merge();
        store.put(LOST, VALUE);
    }

    @Test
    void closeAfterFailureFreesEverythingWithoutFsync() throws Exception {
        failForces(GateDirectory::segment);
        assertThrows(StoreFailedException.class, () -> store.put(OTHER, LOST));
        close();
        assertEquals(0, directory.mappings());
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
        assertFalse(store.recoveryReport().clean());
    }

    @Test
    void failedFsyncInCloseIsThrownAndStoreIsClosed() throws Exception {
        store.put(OTHER, LOST, OS);
        failForces(GateDirectory::segment);
        assertThrows(StoreFailedException.class, () -> store.close());
        assertEquals(0, directory.mappings());
        store.close();
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
        assertArrayEquals(VALUE, store.get(KEY));
    }
}
