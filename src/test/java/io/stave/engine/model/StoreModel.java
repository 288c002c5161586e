package io.stave.engine.model;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePlan;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.Range;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StaveReader;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** A store paired with a reference map. Every method applies an operation to both and compares the results. */
public final class StoreModel {

    /** The durability that a write requests. */
    public enum Mode {
        STORE,
        SYNC,
        INTERVAL,
        OS;

        WriteOptions options() {
            WriteOptions defaults = WriteOptions.defaults();
            return switch (this) {
                case STORE -> defaults;
                case SYNC -> defaults.durability(Durability.SYNC);
                case INTERVAL -> defaults.durability(Durability.interval(Duration.ofMillis(20)));
                case OS -> defaults.durability(Durability.OS);
            };
        }
    }

    /** An action that a crash can interrupt. */
    public interface Step {
        void run() throws IOException;
    }

    private final ModelDisk disk;
    private final TestClock clock;
    private final History history;
    private Stave store;
    private int written;
    private boolean crashing;

    /** The latest time so far. A saved table lacks swept keys, which hints bring back if the clock is set back. */
    private long latestTime;

    /** Opens a store on the disk, which must use the same clock. */
    StoreModel(ModelDisk disk, TestClock clock) {
        this.disk = disk;
        this.clock = clock;
        this.latestTime = clock.millis();
        this.history = new History(clock::millis);
        this.store = disk.open();
    }

    // ---- time

    /** Returns the expiry for a lifetime: 0 means never, and a negative one is in the past. */
    private long expiry(int life) {
        return life == 0 ? 0 : clock.millis() + life;
    }

    private WriteOptions options(Mode mode, int life) {
        WriteOptions options = mode.options();
        if (life == 0) {
            return options;
        }
        boolean duration = life > 0 && life % 2 == 0;
        return duration
                ? options.timeToLive(Duration.ofMillis(life))
                : options.expiry(Instant.ofEpochMilli(expiry(life)));
    }

    void advance(int millis) {
        clock.advance(millis);
        latestTime = Math.max(latestTime, clock.millis());
        history.clockAdvanced();
    }

    /** Sets the clock back. Expired values may or may not reappear, but older values must not. */
    void setBack(int millis) {
        if (usesBlobs()) {
            return; // the key of a swept blob would be reported as damaged
        }
        clock.advance(-millis);
        endSweeps();
        history.clockWasSetBack(contents(store));
    }

    /** Waits out any background sweep, which may have read the clock before it was changed. */
    private void endSweeps() {
        if (disk.inBackground()) {
            store.planMerge();
        }
    }

    void sweep() {
        store.planMerge();
        assertEquals(history.now().size(), store.stats().keys());
    }

    void setExpiry(int key, int life, Mode mode) {
        Instant expiry = life == 0 ? null : Instant.ofEpochMilli(expiry(life));
        ModelValue held = history.held(key);
        if (held == null) {
            assertEquals(Stave.NO_VERSION, store.setExpiry(Keys.key(key), expiry, mode.options()));
        } else {
            applyWrite(key, held.value(), life, mode, () -> store.setExpiry(Keys.key(key), expiry, mode.options()));
        }
    }

    // ---- writes

    void put(int key, int length, int life, Mode mode) {
        byte[] value = nextValue(length);
        applyWrite(key, value, life, mode, () -> store.put(Keys.key(key), value, options(mode, life)));
    }

    /**
     * Puts while the next file write fails after {@code bytes} bytes. The put may fail, but the store keeps running.
     */
    void putWhileAWriteFails(int key, int length, int bytes, Mode mode) {
        if (!disk.failNextWrite(bytes)) {
            put(key, length, 0, mode);
            return;
        }
        byte[] value = nextValue(length);
        try {
            long version = sealingIfForced(mode, () -> store.put(Keys.key(key), value, mode.options()));
            history.applied(key, value, version);
            settled(mode);
        } catch (StaveException e) {
            if (!crashing && !(e instanceof StoreIOException)) {
                throw e;
            }
            history.unacknowledged(key, value);
        } finally {
            disk.clearWriteFault();
        }
    }

    void putBuffers(int key, int length, int life, Mode mode) {
        byte[] value = nextValue(length);
        ByteBuffer keyBuffer = ByteBuffer.allocateDirect(700).put(Keys.key(key)).flip();
        ByteBuffer valueBuffer =
                ByteBuffer.allocate(length + 3).position(3).put(value).position(3);
        applyWrite(key, value, life, mode, () -> store.put(keyBuffer, valueBuffer, options(mode, life)));
    }

    void delete(int key, Mode mode) {
        if (history.version(key) == 0) {
            assertEquals(Stave.NO_VERSION, store.delete(Keys.key(key), mode.options()));
        } else {
            applyWrite(key, null, 0, mode, () -> store.delete(Keys.key(key), mode.options()));
        }
    }

    void putIfAbsent(int key, int length, int life, Mode mode) {
        byte[] value = nextValue(length);
        if (history.version(key) != 0) {
            assertEquals(Stave.NO_VERSION, store.putIfAbsent(Keys.key(key), value, options(mode, life)));
        } else {
            applyWrite(key, value, life, mode, () -> store.putIfAbsent(Keys.key(key), value, options(mode, life)));
        }
    }

    void compareAndSet(int key, int length, int life, boolean right, Mode mode) {
        byte[] value = nextValue(length);
        long version = history.version(key);
        if (right) {
            WriteOptions options = options(mode, life);
            applyWrite(key, value, life, mode, () -> store.compareAndSet(Keys.key(key), version, value, options));
        } else {
            assertEquals(Stave.NO_VERSION, store.compareAndSet(Keys.key(key), version + 1, value, mode.options()));
        }
    }

    void deleteVersion(int key, boolean right, Mode mode) {
        long version = history.version(key);
        if (right && version != 0) {
            applyWrite(key, null, 0, mode, () -> store.delete(Keys.key(key), version, mode.options()));
        } else {
            assertEquals(Stave.NO_VERSION, store.delete(Keys.key(key), version + 1, mode.options()));
        }
    }

    /** Issues several writes without waiting in between; a negative length means a delete. */
    void async(List<Integer> keys, int length, int life, Mode mode) {
        List<CompletableFuture<Long>> futures = new ArrayList<>();
        List<byte @Nullable []> values = new ArrayList<>();
        for (int key : keys) {
            boolean delete = (key + length) % 3 == 0;
            byte[] value = delete ? null : nextValue(length);
            values.add(value);
            futures.add(submit(key, value, life, mode));
        }
        for (int i = 0; i < keys.size(); i++) {
            CompletableFuture<Long> future = futures.get(i);
            int key = keys.get(i);
            byte[] value = values.get(i);
            if (value == null && history.version(key) == 0) {
                assertWriteHasNoEffect(() -> joined(future));
            } else {
                applyWrite(key, value, value == null ? 0 : life, mode, () -> joined(future));
            }
        }
    }

    private CompletableFuture<Long> submit(int key, byte @Nullable [] value, int life, Mode mode) {
        try {
            return value == null
                    ? store.deleteAsync(Keys.key(key), mode.options())
                    : store.putAsync(Keys.key(key), value, options(mode, life));
        } catch (StaveException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private void assertWriteHasNoEffect(Call call) {
        try {
            assertEquals(Stave.NO_VERSION, sealingIfForced(Mode.SYNC, call));
        } catch (StaveException e) {
            if (!crashing) {
                throw e;
            }
        }
    }

    private static <T> T joined(CompletableFuture<T> future) {
        try {
            return future.join();
        } catch (java.util.concurrent.CompletionException e) {
            if (e.getCause() instanceof StaveException failure) {
                throw failure;
            }
            throw e;
        }
    }

    /**
     * Applies a batch with conditions on two keys. The one on the first key holds if {@code right}; the one on the last
     * always does.
     */
    void batch(List<Integer> keys, int length, int life, boolean right, boolean async, Mode mode) {
        List<History.Change> changes = new ArrayList<>();
        Batch batch = new Batch();
        for (int key : keys) {
            boolean delete = (key + length + changes.size()) % 4 == 0;
            if (delete) {
                changes.add(new History.Change(key, null));
                batch.delete(Keys.key(key));
            } else {
                byte[] value = nextValue(length);
                int itsLife = key % 2 == 0 ? life : 0;
                changes.add(new History.Change(key, value, expiry(itsLife)));
                batch.put(Keys.key(key), value, options(Mode.STORE, itsLife));
            }
        }
        if (!keys.isEmpty()) {
            int first = keys.get(0);
            int last = keys.get(keys.size() - 1);
            batch.require(Keys.key(last), history.version(last));
            batch.require(Keys.key(first), history.version(first) + (right ? 0 : 1));
        }
        BatchResult[] result = new BatchResult[1];
        Call call = () -> {
            result[0] = async ? applied(batch, mode) : store.apply(batch, mode.options());
            return result[0].firstVersion();
        };
        if (keys.isEmpty() || !right) {
            assertWriteHasNoEffect(call);
            BatchResult expected = new BatchResult(keys.isEmpty(), keys.isEmpty() ? BatchResult.NONE : 1, 0, 0);
            assertTrue(crashing || expected.equals(result[0]), () -> "expected " + expected + ", was " + result[0]);
            return;
        }
        long version;
        try {
            version = sealingIfForced(mode, call);
        } catch (StaveException e) {
            if (!crashing) {
                throw e;
            }
            history.unacknowledged(changes);
            return;
        }
        assertEquals(new BatchResult(true, BatchResult.NONE, version, keys.size()), result[0]);
        history.applied(changes, version);
        settled(mode);
    }

    /** The batch may be modified as soon as the call returns. */
    private BatchResult applied(Batch batch, Mode mode) {
        CompletableFuture<BatchResult> future = store.applyAsync(batch, mode.options());
        batch.clear().put(Keys.key(0), new byte[3]);
        return joined(future);
    }

    private interface Call {
        long version();
    }

    /** Runs a write that must be applied, unless the disk crashes, in which case it may have been. */
    private void applyWrite(int key, byte @Nullable [] value, int life, Mode mode, Call call) {
        long version;
        try {
            version = sealingIfForced(mode, call);
        } catch (StaveException e) {
            if (!crashing) {
                throw e;
            }
            history.unacknowledged(key, value, expiry(life));
            return;
        }
        history.applied(key, value, expiry(life), version);
        settled(mode);
    }

    private void settled(Mode mode) {
        if (forces(mode)) {
            history.allDurable();
        }
    }

    private boolean forces(Mode mode) {
        return mode == Mode.SYNC
                || (mode == Mode.STORE && disk.options().durability().isSync());
    }

    /** An fsync may have to wait for one that the sealer has started. */
    private long sealingIfForced(Mode mode, Call call) {
        if (!forces(mode)) {
            return call.version();
        }
        disk.holdSealing(false);
        try {
            return call.version();
        } finally {
            disk.holdSealing(true);
        }
    }

    private byte[] nextValue(int length) {
        return compresses() && written % 4 != 0 ? Keys.text(++written, length) : Keys.value(++written, length);
    }

    /** Whether merges may change the length of records. */
    private boolean compresses() {
        return disk.options().compression() != null;
    }

    private boolean usesBlobs() {
        return disk.options().blobThreshold() < Options.defaults().blobThreshold();
    }

    void sync() {
        disk.holdSealing(false);
        store.sync();
        disk.holdSealing(true);
        history.allDurable();
    }

    /** Saves the tables of the keys whose bits are set in {@code choice}. */
    void saveTables(int choice) {
        int[] keys = IntStream.range(0, Keys.COUNT)
                .filter(key -> (choice >> key & 1) != 0)
                .toArray();
        disk.holdSealing(false);
        try {
            ImageChecks.saveTablesOf(store, keys);
        } catch (UncheckedIOException e) {
            if (!crashing) {
                throw e;
            }
        } finally {
            disk.holdSealing(true);
        }
    }

    // ---- merges

    void mergeAll() {
        MergePlan plan = store.planMerge();
        MergeReport report = merging(store::merge);
        if (crashing) {
            return; // Segments that could not be sealed were not merged.
        }
        assertTrue(report.isEmpty() || !plan.isEmpty(), () -> "planned " + plan + ", done " + report);
        merged(report);
        assertEquals(history.now().size(), store.stats().keys());
        endMerging();
    }

    /**
     * After a merge, only tombstones whose older records were dropped after they were checked may be planned again, and
     * that must terminate.
     */
    private void endMerging() {
        for (MergePlan plan = store.planMerge(); !plan.isEmpty(); plan = store.planMerge()) {
            long dead =
                    plan.inputs().stream().mapToLong(SegmentStats::deadBytes).sum();
            String text = plan.toString();
            assertEquals(0, dead, () -> "a full merge leaves no garbage: " + text);
            long tombstones = store.stats().space().tombstoneBytes();
            MergeReport report = store.merge();
            merged(report);
            assertTrue(
                    report.isEmpty()
                            ? store.planMerge().isEmpty()
                            : store.stats().space().tombstoneBytes() < tombstones,
                    () -> "planned " + text + ", done " + report);
        }
        assertTrue(store.merge().isEmpty());
    }

    private MergeReport merging(Supplier<MergeReport> merge) {
        disk.holdSealing(false);
        try {
            return merge.get();
        } finally {
            disk.holdSealing(true);
        }
    }

    void mergeChosen(long choice) {
        List<Long> chosen = new ArrayList<>();
        for (SegmentStats segment : store.stats().segments()) {
            if ((choice >>> (segment.id() % 61) & 1) != 0) {
                chosen.add(segment.id());
            }
        }
        MergeReport report = merging(() -> store.merge(chosen));
        assertTrue(chosen.containsAll(report.inputs()) || report.inputs().isEmpty());
        merged(report);
    }

    private void merged(MergeReport report) {
        assertTrue(report.damagedSegments().isEmpty());
        if (!report.isEmpty() && !compresses()) {
            assertTrue(report.bytesReclaimed() > 0, report::toString);
        }
    }

    // ---- restarts and crashes

    void reopen(long seed) throws IOException {
        close();
        history.allDurable();
        disk.closed(seed);
        disk.compareRecoveries(latestTime);
        store = disk.open();
        assertTrue(store.recoveryReport().clean(), () -> store.recoveryReport().describe());
        assertTrue(store.recoveryReport().cuts().isEmpty());
        history.recovered(contents(store));
    }

    private void close() {
        disk.holdSealing(false);
        store.close();
    }

    /** Kills the process: nothing appended is lost, and recovery makes it durable. */
    void kill() throws IOException {
        disk.kill(store);
        store = disk.open();
        history.allDurable();
        history.recovered(contents(store));
    }

    void crash(long seed) throws IOException {
        if (disk.keepsAppendedData()) {
            history.allDurable();
        }
        disk.crash(store, seed);
        recover();
    }

    /**
     * Crashes in the middle of a step, after the given number of disk operations, and possibly again during recovery.
     */
    void crashIn(Step step, int operations, long seed) throws IOException {
        if (!disk.crashAfter(operations)) {
            step.run();
            crash(seed);
            return;
        }
        crashing = true;
        try {
            step.run();
        } catch (StaveException e) {
            // The disk died.
        } finally {
            crashing = false;
        }
        disk.crash(store, seed);
        recover();
    }

    /** Crashes, and crashes again after the given number of recovery operations. */
    void crashInRecovery(int operations, long seed) throws IOException {
        if (!disk.crashAfter(0)) {
            crash(seed);
            return;
        }
        disk.crash(store, seed);
        halfway(operations, seed);
    }

    /** Kills the process, then crashes the machine after the given number of recovery operations. */
    void killAndCrashInRecovery(int operations, long seed) throws IOException {
        disk.kill(store);
        if (disk.keepsAppendedData()) {
            history.allDurable();
            recover();
        } else {
            halfway(operations, seed);
        }
    }

    private void halfway(int operations, long seed) throws IOException {
        disk.crashAfter(operations);
        Stave halfway;
        try {
            halfway = disk.open();
        } catch (StaveException e) {
            halfway = null;
        }
        if (halfway == null) {
            disk.closed(seed + 1);
        } else {
            disk.crash(halfway, seed + 1);
        }
        recover();
    }

    private void recover() throws IOException {
        disk.compareRecoveries(latestTime);
        store = disk.open();
        history.recovered(contents(store));
        Map<Integer, ModelValue> recovered = history.now();
        // Opening again changes nothing.
        List<Long> segments = segmentIds();
        close();
        disk.closed(7);
        store = disk.open();
        if (disk.inBackground() && clock.millis() < latestTime) {
            history.recovered(contents(store)); // the close deleted this small store's image
        } else {
            assertEquals(recovered, contents(store));
        }
        assertEquals(segments, segmentIds());
        assertTrue(store.recoveryReport().clean());
        assertTrue(store.recoveryReport().hintsRejected().isEmpty(), () -> store.recoveryReport()
                .describe());
        history.allDurable();
    }

    private List<Long> segmentIds() {
        return store.stats().segments().stream().map(SegmentStats::id).toList();
    }

    // ---- invariants

    void verify() {
        endSweeps();
        Map<Integer, ModelValue> expected = history.now();
        assertEquals(expected, contents(store));
        assertInOrder(expected, store.range(null, null));
        Map<Integer, ModelValue> hidden = history.hidden();
        long unseen = store.stats().keys() - expected.size();
        assertTrue(
                unseen >= 0 && unseen <= hidden.size(), () -> unseen + " extra keys; the expired keys are " + hidden);
        long live = 0;
        long mayLive = 0;
        List<byte[]> keys = new ArrayList<>();
        for (int i = 0; i < Keys.COUNT; i++) {
            byte[] key = Keys.key(i);
            keys.add(key);
            ModelValue held = expected.get(i);
            assertEquals(held != null, store.contains(key));
            live += length(key, held);
            mayLive += length(key, hidden.get(i));
        }
        long unseenBytes = store.stats().space().liveBytes() - live;
        assertTrue(unseenBytes <= mayLive, () -> unseenBytes + " extra live bytes");
        assertTrue(compresses() || usesBlobs() || (unseenBytes >= 0 && unseen == 0 == (unseenBytes == 0)));
        List<byte @Nullable []> values = store.getAll(keys);
        for (int i = 0; i < Keys.COUNT; i++) {
            ModelValue held = expected.get(i);
            assertArrayEquals(held == null ? null : held.value(), values.get(i));
        }
        for (SegmentStats segment : store.stats().segments()) {
            long dictionaries =
                    segment.length() - (64 + segment.liveBytes() + segment.deadBytes() + segment.tombstoneBytes());
            assertTrue(dictionaries == 0 || (compresses() && dictionaries > 0), segment::toString);
            assertFalse(segment.damaged());
            assertTrue(segment.expiredBytes() <= segment.deadBytes(), segment::toString);
        }
    }

    /** Checks a range in both directions, with and without values, and starting from the middle. */
    static void assertInOrder(Map<Integer, ModelValue> expected, Range range) {
        TreeMap<byte[], ModelValue> inOrder = new TreeMap<>(Arrays::compareUnsigned);
        expected.forEach((key, held) -> inOrder.put(Keys.key(key), held));
        assertSame(inOrder, range);
        assertSame(inOrder.descendingMap(), range.descending());
        byte[] middle = Keys.key(expected.size() % Keys.COUNT);
        assertSame(inOrder.tailMap(middle, false), range.after(middle));
        assertSame(
                inOrder.headMap(middle, false).descendingMap(),
                range.descending().after(middle));
    }

    private static void assertSame(NavigableMap<byte[], ModelValue> expected, Range range) {
        try (Range.Cursor<byte[]> keys = range.keys();
                Range.Cursor<Entry> entries = range.entries()) {
            expected.forEach((key, held) -> {
                assertArrayEquals(key, keys.next());
                Entry entry = entries.next();
                Instant expiry = entry.expiry();
                assertArrayEquals(key, entry.key());
                assertEquals(
                        held,
                        new ModelValue(entry.version(), entry.value(), expiry == null ? 0 : expiry.toEpochMilli()));
            });
            assertFalse(keys.hasNext());
            assertFalse(entries.hasNext());
        }
    }

    private static long length(byte[] key, @Nullable ModelValue held) {
        return held == null ? 0 : 20 + (held.expiry() == 0 ? 0 : 8) + key.length + held.value().length;
    }

    /** Returns all visible entries of a store. */
    public static Map<Integer, ModelValue> contents(StaveReader store) {
        Map<Integer, ModelValue> contents = new TreeMap<>();
        for (int i = 0; i < Keys.COUNT; i++) {
            Entry entry = store.getEntry(Keys.key(i));
            if (entry != null) {
                Instant expiry = entry.expiry();
                long millis = expiry == null ? 0 : expiry.toEpochMilli();
                contents.put(i, new ModelValue(entry.version(), entry.value(), millis));
                ModelValue lent = store.read(Keys.key(i), (value, version) -> {
                    byte[] copy = new byte[value.remaining()];
                    value.get(copy);
                    return new ModelValue(version, copy, millis);
                });
                assertEquals(contents.get(i), lent);
            }
        }
        return contents;
    }

    void end() throws IOException {
        close();
        disk.close();
    }
}
