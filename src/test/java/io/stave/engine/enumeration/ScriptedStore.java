package io.stave.engine.enumeration;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.NEVER_IDLE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Batch;
import io.stave.BlobUpload;
import io.stave.Compression;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.faults.Ceilings;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.ChosenKeydir;
import io.stave.engine.model.History.Change;
import io.stave.engine.model.ImageChecks;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.TestClock;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a script against a store on a disk that records its history, and logs each step.
 *
 * <p>Runs are deterministic: background work runs on the calling thread, the clock is manual, and lengths depend on the
 * seed.
 */
final class ScriptedStore {

    /** Tiny segments and manual merges. */
    static final Options OPTIONS = ChosenKeydir.in(Options.defaults()
            .segmentLength(4096)
            .blobThreshold(3700)
            .blobChunkLength(2048)
            .mergePolicy(MergePolicy.manual()));

    /** Scripts do not use this key. */
    static final int FRESH = 10;

    /** The clock's initial time. */
    private static final long BEGINNING = 1_000_000;

    private static final String STATS_FILE = "STATS.tmp";

    private final TestClock clock = new TestClock(BEGINNING);
    private final StepLog stepLog = new StepLog(clock);
    private final WriteGenerator changes;
    private final VisibilityObserver watch = new VisibilityObserver(() -> Keys.contents(store()), this::crashContents);
    private final UnaryOperator<StoreDirectory> wrapper;
    private final List<Snapshot> snapshots = new ArrayList<>();

    private SimulatedDirectory directory;
    private SimulatedProcess process;
    private @Nullable Stave store;
    private Durability durability = Durability.SYNC;
    private boolean killed;
    private Options options = OPTIONS;

    /**
     * Starts from the given disk image.
     *
     * @param wrapper wraps the disk that the store sees
     */
    ScriptedStore(SimulatedDirectory image, long seed, UnaryOperator<StoreDirectory> wrapper) {
        this.directory = image.keepHistory();
        this.changes = new WriteGenerator(clock, seed);
        this.wrapper = wrapper;
        this.process = newProcess();
    }

    private SimulatedProcess newProcess() {
        SimulatedProcess created = new SimulatedProcess(wrapper.apply(withoutBacklog(directory)));
        created.refuse(STATS_FILE); // written periodically by a background thread
        return created;
    }

    private Map<Integer, ModelValue> crashContents() {
        SimulatedDirectory left = directory.afterCrash(CrashState.syncedOnly());
        try (Stave recovered = Engine.open(withoutBacklog(left), OPTIONS.clock(clock), INLINE)) {
            return Keys.contents(recovered);
        }
    }

    private Stave store() {
        return Objects.requireNonNull(store, "the store is closed");
    }

    private void begin(String what, List<Change> changes) {
        stepLog.begin(directory.operations(), what, changes);
    }

    // ---- the process

    /** Sets the compression for later opens, and makes later values compressible. */
    void compression(Compression compression) {
        options = OPTIONS.compression(compression);
        changes.useCompressibleValues();
    }

    /** Makes the store keep changes from its next open, so that drops are not silent. */
    void keepChanges() {
        options = options.keepChanges(Duration.ofDays(1));
    }

    void open() {
        open(true);
    }

    /**
     * Opens the store with background threads and blocks the sealer before its first hint, so that full segments stay
     * unsealed. Do not append to a segment that is more than half full: the next one would be created at an
     * unpredictable time.
     */
    void openWithSealerHeld() {
        open(false);
    }

    /** Saves the tables of the keydir image that these keys belong to. */
    void saveTablesOf(int... keys) {
        runStep("save the tables of " + Arrays.toString(keys), () -> ImageChecks.saveTablesOf(store(), keys));
    }

    /** Opens a store that serves from its keydir image until {@link #finishLoad}. Chronicle Map has no image. */
    void openDeferred() {
        open();
        assertEquals(
                ChosenKeydir.isCompact(), StoreInternals.keydirLoad(store()).isDeferred());
    }

    /** Copies the image into memory, and completes the recovery. */
    void finishLoad() {
        runStep("finish the load", () -> StoreInternals.keydirLoad(store()).await());
    }

    /** BACKLOG would multiply the crash states, and its content only decides whether an open merges. */
    static SimulatedDirectory withoutBacklog(SimulatedDirectory directory) {
        return directory.refuseToCreate("BACKLOG");
    }

    private void open(boolean inline) {
        process = newProcess();
        process.holdHints(!inline);
        begin("open", List.of());
        StoreDirectory seen = InterceptingDirectory.before(process, (what, file) -> watch.observe());
        Stave opened = Engine.open(
                seen,
                options.clock(clock),
                (inline ? INLINE : NEVER_IDLE).withDropStepKeys(2).withLargeBytes(OPTIONS.blobThreshold() + 500));
        store = opened;
        if (killed) {
            stepLog.assertContents(Keys.contents(opened));
            killed = false;
        }
        stepLog.recovered(Keys.contents(opened));
        stepLog.end();
    }

    void close() {
        begin("close", List.of());
        store().close();
        store = null;
        stepLog.allDurable();
        stepLog.end();
        assertEquals(List.of(), directory.leaks(), "resources leaked by the closed store");
    }

    /** Kills the process. The disk keeps all writes, synced or not. */
    void kill() throws IOException {
        process.kill();
        abandon();
        killed = true;
    }

    /** Returns the index of the latest disk operation. */
    int lastOperation() {
        return directory.operations() - 1;
    }

    /** Simulates a power failure that leaves the given state. */
    void crash(CrashState state) throws IOException {
        SimulatedDirectory left = directory.crash(state);
        process.holdHints(false);
        abandon();
        restartRecording(left);
    }

    /** Starts a merge and simulates a kill just before it commits. */
    void killInMerge() throws IOException {
        store().merge();
        SimulatedDirectory left = directory.replay().killBeforeLastManifest();
        directory.crash(CrashState.everything());
        abandon();
        restartRecording(left);
    }

    /** Deletes or damages the hint of the oldest segment of the closed store. */
    void corruptHint(boolean lost) throws IOException {
        SimulatedDirectory image = directory.afterCrash(CrashState.everything());
        String hint = image.list().stream()
                .filter(name -> name.endsWith(".hint"))
                .findFirst()
                .orElseThrow();
        if (lost) {
            image.delete(hint);
        } else {
            corrupt(image, hint);
        }

        restartRecording(image.afterCrash(CrashState.everything()));
    }

    private static void corrupt(SimulatedDirectory image, String name) throws IOException {
        byte[] content = image.content(name);
        content[content.length / 2] ^= 1;
        image.damage(name, content);
    }

    /** Restarts the recording from this image; earlier steps were only setup. */
    private void restartRecording(SimulatedDirectory image) {
        try (Stave recovered = Engine.open(image.afterCrash(CrashState.everything()), OPTIONS.clock(clock), INLINE)) {
            stepLog.recovered(Keys.contents(recovered));
        }
        stepLog.discardSteps();
        directory = image.keepHistory();
    }

    /** Closing a store whose disk or process is dead fails, but must still release all resources. */
    private void abandon() {
        try {
            store().close();
        } catch (StaveException e) {
            // Expected.
        }
        store = null;
        assertEquals(List.of(), directory.leaks(), "resources leaked by the closed store");
    }

    /** Ends the script and kills the store if it is still open. */
    Recording end(Workload workload, long seed) throws IOException {
        begin("nothing", List.of());
        stepLog.end();
        Recording recording = new Recording(workload, seed, directory, stepLog.steps());
        if (store != null) {
            kill();
        }
        return recording;
    }

    // ---- writes

    /** Sets the durability of subsequent writes. */
    void useDurability(Durability newDurability) {
        durability = newDurability;
    }

    private WriteOptions writeOptions() {
        return WriteOptions.defaults().durability(durability);
    }

    /** Returns a put of about {@code length} bytes, for a batch. */
    Change change(int key, int length) {
        return changes.put(key, length, 0);
    }

    /** As above, but expires after {@code ttl} milliseconds. */
    Change expiring(int key, int length, int ttl) {
        return changes.put(key, length, ttl);
    }

    /** Puts a value of about {@code length} bytes. */
    void put(int key, int length) {
        put(key, length, 0);
    }

    /** As above, but expires after {@code ttl} milliseconds. */
    void put(int key, int length, int ttl) {
        Change change = expiring(key, length, ttl);
        WriteOptions how =
                change.expiry() == 0 ? writeOptions() : writeOptions().expiry(Instant.ofEpochMilli(change.expiry()));
        runWrite(
                "put " + WriteGenerator.show(change),
                List.of(change),
                () -> store().put(Keys.key(key), WriteGenerator.value(change), how));
    }

    /** Uploads about {@code length} bytes in chunks, the last chunk first. */
    void upload(int key, int length) {
        Change change = change(key, length);
        runWrite("upload " + WriteGenerator.show(change), List.of(change), () -> {
            ByteBuffer value = ByteBuffer.wrap(WriteGenerator.value(change));
            try (BlobUpload upload = store().beginUpload(Keys.key(key))) {
                int most = upload.chunkLength();
                for (int i = (value.remaining() - 1) / most; i >= 0; i--) {
                    upload.write(i, value.slice(i * most, Math.min(most, value.remaining() - i * most)));
                }
                return upload.commit(writeOptions());
            }
        });
    }

    /** Deletes a key, which may be absent. */
    void delete(int key) {
        String what = "delete key " + key;
        if (stepLog.version(key) == 0) {
            refused(what, () -> store().delete(Keys.key(key), writeOptions()));
        } else {
            runWrite(what, List.of(WriteGenerator.gone(key)), () -> store().delete(Keys.key(key), writeOptions()));
        }
    }

    /** Puts on the condition of the key's current version, or of a wrong one. */
    void compareAndSet(int key, int length, boolean right) {
        Change change = change(key, length);
        long version = stepLog.version(key);
        String what = "compare and set " + WriteGenerator.show(change);
        if (right) {
            runWrite(
                    what,
                    List.of(change),
                    () -> store().compareAndSet(Keys.key(key), version, WriteGenerator.value(change), writeOptions()));
        } else {
            refused(
                    what,
                    () -> store().compareAndSet(
                                    Keys.key(key), version + 1, WriteGenerator.value(change), writeOptions()));
        }
    }

    /** Makes an existing key expire in {@code ttl} milliseconds, or never if that is 0. */
    void setExpiry(int key, int ttl) {
        byte[] value = Objects.requireNonNull(store().get(Keys.key(key)));
        long expiry = ttl == 0 ? 0 : clock.millis() + ttl;
        Change change = new Change(key, value, expiry);
        Instant when = ttl == 0 ? null : Instant.ofEpochMilli(expiry);
        runWrite(
                "set the expiry of " + WriteGenerator.show(change),
                List.of(change),
                () -> store().setExpiry(Keys.key(key), when, writeOptions()));
    }

    void batch(Change... changes) {
        List<Change> all = Arrays.asList(changes);
        runWrite(
                "batch of " + all.size(),
                all,
                () -> store().apply(WriteGenerator.batch(all), writeOptions()).firstVersion());
    }

    /** Drops the keys from one on that are below another in byte order, and then writes, all in one batch. */
    void drop(int from, int to, Change... then) {
        Bounds range = Bounds.between(Keys.key(from), Keys.key(to));
        List<Change> dropped = IntStream.range(0, Keys.COUNT)
                .filter(key -> range.contains(Keys.key(key)))
                .mapToObj(WriteGenerator::gone)
                .toList();
        List<Change> rest = Arrays.asList(then);
        Batch batch = WriteGenerator.add(rest, new Batch().dropRange(range.from(), range.to()));
        runLogged(
                "drop from key " + from + " to " + to,
                Stream.concat(dropped.stream(), rest.stream()).toList(),
                () -> stepLog.applied(
                        dropped, rest, store().apply(batch, writeOptions()).firstVersion()));
    }

    /** Takes some steps toward finishing the drops. */
    void purge(int steps) {
        for (int i = 0; i < steps; i++) {
            runStep("purge", () -> StoreInternals.purge(store()));
        }
    }

    /** Applies a batch whose condition fails. */
    void batchWithFailedCondition(Change... changes) {
        List<Change> all = Arrays.asList(changes);
        Batch batch = WriteGenerator.batch(all).require(Keys.key(all.get(0).key()), Long.MAX_VALUE);
        refused(
                "refused batch of " + all.size(),
                () -> store().apply(batch, writeOptions()).firstVersion());
    }

    /** Fails a put's append after {@code bytes} bytes. The store keeps running. */
    void putWithFailedAppend(int key, int length, int bytes) {
        Change change = change(key, length);
        begin("put that fails, " + WriteGenerator.show(change), List.of(change));
        directory.failAt(1, Fault.shortWrite(bytes));
        assertThrows(
                StoreIOException.class, () -> store().put(Keys.key(key), WriteGenerator.value(change), writeOptions()));
        directory.heal();
        stepLog.failed(List.of(change));
        stepLog.end();
    }

    /** Sets the disk's capacity. */
    void disk(long bytes) {
        directory.capacity(bytes);
    }

    /** Puts values of about {@code length} bytes until the disk is full. */
    void fill(int length) {
        int key = 0;
        while (putIfThereIsRoom(key, length)) {
            key = (key + 1) % FRESH;
        }
    }

    private boolean putIfThereIsRoom(int key, int length) {
        Change change = change(key, length);
        begin("put if there is room, " + WriteGenerator.show(change), List.of(change));
        try {
            stepLog.applied(List.of(change), store().put(Keys.key(key), WriteGenerator.value(change), writeOptions()));
            stepLog.allDurable();
            return true;
        } catch (StoreFullException e) {
            stepLog.failed(List.of(change));
            return false;
        } finally {
            stepLog.end();
        }
    }

    private void runWrite(String what, List<Change> changes, LongSupplier call) {
        runLogged(what, changes, () -> stepLog.applied(changes, call.getAsLong()));
    }

    private void runLogged(String what, List<Change> changes, Runnable write) {
        begin(what, changes);
        if (durability.isSync() && stepLog.allIsDurable()) {
            watch.begin();
        }
        write.run();
        watch.end();
        if (durability.isSync()) {
            stepLog.allDurable();
        }
        stepLog.end();
    }

    private void refused(String what, LongSupplier call) {
        begin(what, List.of());
        assertEquals(Stave.NO_VERSION, call.getAsLong());
        stepLog.end();
    }

    void sync() {
        begin("sync", List.of());
        store().sync();
        stepLog.allDurable();
        stepLog.end();
    }

    /** Simulates an idle period, after which readers must see all writes. */
    void idle() {
        begin("idle", List.of());
        StoreInternals.periodicSync(store()).mark();
        stepLog.allDurable();
        stepLog.end();
    }

    // ---- other operations

    void advance(int millis) {
        clock.advance(millis);
        stepLog.clockAdvanced();
    }

    /** Removes expired keys from the keydir. */
    void sweep() {
        runStep("sweep", () -> store().planMerge());
    }

    /** Merges the segments that the store selects. */
    void merge() {
        runStep("merge", () -> store().merge());
    }

    void merge(Long... segmentIds) {
        runStep("merge " + Arrays.toString(segmentIds), () -> store().merge(List.of(segmentIds)));
    }

    /** Opens a snapshot, which retains the files it sees. */
    void snapshot() {
        runStep("snapshot", () -> snapshots.add(store().snapshot()));
    }

    void closeSnapshots() {
        runStep("close snapshots", () -> {
            snapshots.forEach(Snapshot::close);
            snapshots.clear();
        });
    }

    private void runStep(String what, Runnable action) {
        begin(what, List.of());
        action.run();
        stepLog.assertContents(Keys.contents(store()));
        stepLog.end();
    }

    /** Skips to just below the version ceiling. */
    void skipVersions() {
        Ceilings.skipVersions(store());
    }

    /** Skips to just below the segment id ceiling. Call this before the first roll after an open. */
    void skipSegmentIds() {
        Ceilings.skipSegmentIds(store());
    }
}
