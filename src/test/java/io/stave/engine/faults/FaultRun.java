package io.stave.engine.faults;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BlobUpload;
import io.stave.Durability;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.History;
import io.stave.engine.model.History.Change;
import io.stave.engine.model.ImageChecks;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.support.TestClock;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One run of a store in which one file operation fails, or all from that one on, with the checks that must still pass
 * (I8).
 */
final class FaultRun {

    /** More than fit on a nearly full disk. */
    private static final int MAX_PUTS = 30;

    /** The minimum space that a file occupies. */
    private static final long BLOCK_SIZE = 4096;

    private static final long AMPLE_CAPACITY = 1L << 40;

    private static final int[] BATCH_KEYS = {1, 2, 3, 1, 8};

    private final SimulatedDirectory directory;
    private final TestClock clock;
    private final History history;
    private final FaultScenario scenario;
    private final int k;
    private final Fault fault;
    private final boolean permanently;
    private final FaultReaders readers;
    private Durability durability = Durability.SYNC;
    private @Nullable Stave store;
    private int written;

    /** A nearly full disk may reject writes without an injected fault. */
    private final boolean tight;

    /** Whether a call has reported that the store stopped. */
    private boolean stopped;

    FaultRun(FaultImage image, FaultScenario scenario, int k, Fault fault, boolean permanently) {
        this.directory = image.files().afterCrash(CrashState.everything());
        this.clock = new TestClock(image.now());
        this.history = image.history(clock);
        this.scenario = scenario;
        this.tight = scenario.image() == FaultImage.Kind.FULL;
        this.k = k;
        this.fault = fault;
        this.permanently = permanently;
        this.readers = new FaultReaders(directory, clock, this::attempt);
    }

    /** Returns how many operations failed. */
    long run() {
        if (scenario.failsInOpen()) {
            failLater();
        }
        try {
            store = Engine.open(directory, FaultImage.OPTIONS.clock(clock), INLINE);
        } catch (StaveException e) {
            assertTrue(directory.failures() > 0, () -> "open failed without an injected fault: " + e);
        }
        if (store != null) {
            assertContents();
            attempt(StoreInternals.keydirLoad(store)::await);
            if (!scenario.failsInOpen()) {
                failLater();
            }
            scenario.on(this);
            recovers(CrashState.syncedOnly());
            recovers(CrashState.everything());
            recovers(CrashState.random(k));
        }
        if (store != null) {
            assertAcceptsWritesOrIsStopped();
            readers.close();
            recovers(CrashState.random(k));
            attempt(open()::close);
        }
        assertEquals(List.of(), directory.leaks());
        recovers(CrashState.random(k));
        return directory.failures();
    }

    private void failLater() {
        if (permanently) {
            directory.failFrom(k, fault);
        } else {
            directory.failAt(k, fault);
        }
    }

    /** Runs an action that may fail, but only with a Stave exception and after a disk operation has failed. */
    private boolean attempt(Runnable action) {
        try {
            action.run();
            return true;
        } catch (StaveException e) {
            assertTrue(directory.failures() > 0 || isFull(e), () -> "failed without an injected fault: " + e);
            stopped |= e instanceof StoreFailedException;
            return false;
        }
    }

    private boolean isFull(StaveException e) {
        return tight && e instanceof StoreFullException;
    }

    private Stave open() {
        return Objects.requireNonNull(store);
    }

    // ---- writes

    /** Sets the durability of subsequent writes. */
    void useDurability(Durability newDurability) {
        durability = newDurability;
    }

    private WriteOptions writeOptions() {
        return WriteOptions.defaults().durability(durability);
    }

    private byte[] nextValue(int length) {
        return Keys.value(++written, length);
    }

    private boolean tryWrite(List<Change> changes, LongSupplier call) {
        boolean applied = attempt(() -> history.applied(changes, call.getAsLong()));
        if (!applied) {
            history.unacknowledged(changes);
        } else if (durability.isSync()) {
            history.acknowledgedIsDurable();
        }
        assertContents();
        return applied;
    }

    boolean put(int key, int length) {
        byte[] value = nextValue(length);
        return tryWrite(List.of(new Change(key, value)), () -> open().put(Keys.key(key), value, writeOptions()));
    }

    /** Puts a value that expires after {@code ttl} milliseconds. */
    void put(int key, int length, int ttl) {
        byte[] value = nextValue(length);
        long expiry = clock.millis() + ttl;
        WriteOptions how = writeOptions().expiry(Instant.ofEpochMilli(expiry));
        tryWrite(List.of(new Change(key, value, expiry)), () -> open().put(Keys.key(key), value, how));
    }

    /** Uploads a value in chunks. */
    void upload(int key, int length) {
        byte[] value = nextValue(length);
        boolean unused = tryWrite(List.of(new Change(key, value)), () -> {
            try (BlobUpload upload = open().beginUpload(Keys.key(key))) {
                int most = upload.chunkLength();
                for (int i = 0; i * most < length; i++) {
                    upload.write(i, ByteBuffer.wrap(value, i * most, Math.min(most, length - i * most)));
                }
                return upload.commit(writeOptions());
            }
        });
    }

    /** A full disk alone must not prevent a delete. */
    void delete(int key) {
        if (history.version(key) != 0) {
            boolean deleted =
                    tryWrite(List.of(new Change(key, null)), () -> open().delete(Keys.key(key), writeOptions()));
            assertTrue(deleted || directory.failures() > 0, "a delete was rejected on a full disk");
        }
    }

    void compareAndSet(int key, int length, boolean right) {
        byte[] value = nextValue(length);
        long version = history.version(key);
        if (right) {
            tryWrite(
                    List.of(new Change(key, value)),
                    () -> open().compareAndSet(Keys.key(key), version, value, writeOptions()));
        } else {
            attempt(() -> assertEquals(
                    Stave.NO_VERSION, open().compareAndSet(Keys.key(key), version + 1, value, writeOptions())));
            assertContents();
        }
    }

    /** Makes the key expire in {@code ttl} milliseconds, or never if that is 0. */
    void setExpiry(int key, int ttl) {
        ModelValue held = history.now().get(key);
        if (held != null) {
            long expiry = ttl == 0 ? 0 : clock.millis() + ttl;
            Instant when = ttl == 0 ? null : Instant.ofEpochMilli(expiry);
            tryWrite(
                    List.of(new Change(key, held.value(), expiry)),
                    () -> open().setExpiry(Keys.key(key), when, writeOptions()));
        }
    }

    /** Puts some keys, one of them twice, and deletes others. */
    void batch(int length) {
        List<Change> changes = new ArrayList<>();
        for (int key : BATCH_KEYS) {
            changes.add(new Change(key, nextValue(length + key)));
        }
        changes.add(new Change(4, null));
        changes.add(new Change(2, null));
        Batch batch = new Batch().require(Keys.key(1), history.version(1));
        changes.forEach(change -> {
            byte[] value = change.value();
            if (value == null) {
                batch.delete(Keys.key(change.key()));
            } else {
                batch.put(Keys.key(change.key()), value);
            }
        });
        tryWrite(changes, () -> open().apply(batch, writeOptions()).firstVersion());
    }

    void sync() {
        if (attempt(open()::sync)) {
            history.acknowledgedIsDurable();
        }
    }

    /** Skips to just below the version ceiling. */
    void skipVersions() {
        Ceilings.skipVersions(open());
    }

    /** Skips to just below the segment id ceiling. */
    void skipSegmentIds() {
        Ceilings.skipSegmentIds(open());
    }

    /** Puts values until one is rejected, at most {@code MAX_PUTS}. */
    void fill(int length) {
        int key = 0;
        while (key < MAX_PUTS && put(key % 6, length)) {
            key++;
        }
    }

    /** Simulates another process filling the disk. */
    void nothingIsLeft() {
        directory.fillDisk();
    }

    // ---- other operations

    void advance(int millis) {
        clock.advance(millis);
        history.clockAdvanced();
    }

    void sweep() {
        attempt(() -> open().planMerge());
        assertContents();
    }

    void merge() {
        attempt(() -> open().merge());
        assertContents();
    }

    /** Merges the oldest segments. */
    void mergeOldest(int count) {
        List<Long> oldest = open().stats().segments().stream()
                .map(SegmentStats::id)
                .limit(count)
                .toList();
        attempt(() -> open().merge(oldest));
        assertContents();
    }

    /** Saves the tables of the keydir image that these keys belong to. */
    void saveTablesOf(int... keys) {
        try {
            attempt(() -> ImageChecks.saveTablesOf(open(), keys));
        } catch (UncheckedIOException e) {
            assertTrue(directory.failures() > 0, () -> "failed without an injected fault: " + e);
        }
        assertContents();
    }

    void snapshot() {
        readers.snapshot(open(), history.now());
    }

    void walkSnapshot() {
        readers.walkSnapshot();
    }

    void closeSnapshot() {
        readers.closeSnapshot();
    }

    void openReader() {
        readers.openReader();
    }

    void refreshReader() {
        readers.refresh(history.now());
    }

    void closeReader() {
        readers.closeReader();
    }

    /**
     * A failed close still closes the store. Once the store has reported that it stopped, close neither syncs nor
     * throws.
     */
    void close() {
        if (attempt(open()::close) && !stopped) {
            history.acknowledgedIsDurable();
        }
        store = null;
    }

    // ---- invariants

    /** Asserts that acknowledged writes are readable and failed ones are not. */
    private void assertContents() {
        Map<Integer, ModelValue> contents = contents();
        if (contents != null) {
            assertEquals(history.now(), contents);
            readers.recordState(history.now());
        }
    }

    /** Returns the store's contents, or null if a permanent fault makes its blob files unreadable. */
    private @Nullable Map<Integer, ModelValue> contents() {
        try {
            return Keys.contents(open());
        } catch (StoreIOException e) {
            if (!scenario.writesBlobs() || directory.failures() == 0) {
                throw e;
            }
            return permanently ? null : Keys.contents(open());
        }
    }

    /** Once the faults end, the store must accept writes again, or report that it has stopped. */
    private void assertAcceptsWritesOrIsStopped() {
        directory.heal();
        directory.capacity(AMPLE_CAPACITY);
        durability = Durability.SYNC;
        byte[] value = nextValue(64);
        try {
            history.applied(6, value, open().put(Keys.key(6), value));
            history.allDurable();
        } catch (StoreFailedException e) {
            assertTrue(directory.failures() > 0, () -> "failed without an injected fault: " + e);
            assertThrows(StoreFailedException.class, () -> open().delete(Keys.key(6)));
            assertThrows(StoreFailedException.class, () -> open().merge());
            assertThrows(StoreFailedException.class, open()::sync);
        }
        assertContents();
    }

    /** Recovery first gets the same capacity as the store. If it fails for lack of space, the retry gets more. */
    private SimulatedDirectory crashStateThatOpens(CrashState state) {
        SimulatedDirectory first = directory.afterCrash(state);
        if (!tight) {
            return first;
        }
        try (Stave recovered = Engine.open(first, FaultImage.OPTIONS.clock(clock), INLINE)) {
            assert recovered != null;
            return directory.afterCrash(state);
        } catch (StoreFullException e) {
            assertTrue(first.free() < BLOCK_SIZE, () -> first.free() + " bytes are free: " + e);
            SimulatedDirectory next = first.afterCrash(CrashState.everything());
            next.capacity(AMPLE_CAPACITY);
            return next;
        }
    }

    private void recovers(CrashState state) {
        SimulatedDirectory after = crashStateThatOpens(state);
        History known = history.copy();
        try (Stave recovered = Engine.open(after, FaultImage.OPTIONS.clock(clock), INLINE)) {
            known.recovered(Keys.contents(recovered));
            RecoveryReport report = recovered.recoveryReport();
            assertNull(report.keydirRejected(), "no fault may publish an invalid table");
            if (scenario.image() == FaultImage.Kind.WITH_TABLES && !scenario.failsInOpen() && fault != Fault.ENOSPC) {
                assertTrue(report.keydirRestored(), report::describe);
            }
            after.capacity(AMPLE_CAPACITY);
            byte[] value = Keys.value(12345, 50);
            known.applied(7, value, recovered.put(Keys.key(7), value));
            recovered.merge();
            assertEquals(known.now(), Keys.contents(recovered));
        } catch (StaveException e) {
            throw new AssertionError("after a crash with state " + state, e);
        }
        assertEquals(List.of(), after.leaks());
    }
}
