package io.stave.engine.enumeration;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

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
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.model.StoreModel;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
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
    private final StepLog notes = new StepLog(clock);
    private final WriteGenerator changes;
    private final VisibilityObserver watch =
            new VisibilityObserver(() -> StoreModel.contents(store()), this::leftByACrash);
    private final UnaryOperator<StoreDirectory> disguise;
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
     * @param disguise wraps the disk that the store sees
     */
    ScriptedStore(SimulatedDirectory image, long seed, UnaryOperator<StoreDirectory> disguise) {
        this.directory = image.keepHistory();
        this.changes = new WriteGenerator(clock, seed);
        this.disguise = disguise;
        this.process = newProcess();
    }

    private SimulatedProcess newProcess() {
        SimulatedProcess created = new SimulatedProcess(disguise.apply(directory));
        created.refuse(STATS_FILE); // written periodically by a background thread
        return created;
    }

    private Map<Integer, ModelValue> leftByACrash() {
        SimulatedDirectory left = directory.afterCrash(CrashState.syncedOnly());
        try (Stave recovered = Engine.open(left, OPTIONS.clock(clock), true)) {
            return StoreModel.contents(recovered);
        }
    }

    private Stave store() {
        return Objects.requireNonNull(store, "the store is closed");
    }

    private void begin(String what, List<Change> changes) {
        notes.begin(directory.operations(), what, changes);
    }

    // ---- the process

    /** Sets the compression for later opens, and makes later values compressible. */
    void compression(Compression compression) {
        options = OPTIONS.compression(compression);
        changes.useCompressibleValues();
    }

    void open() {
        open(true, KeydirLoad.EAGER_KEYS);
    }

    /**
     * Opens the store with background threads and blocks the sealer before its first hint, so that full segments stay
     * unsealed. Do not append to a segment that is more than half full: the next one would be created at an
     * unpredictable time.
     */
    void openWithSealerHeld() {
        open(false, KeydirLoad.EAGER_KEYS);
    }

    /** Opens the store like a large one: it serves from its hints until {@link #loadHint} has loaded them. */
    void openDeferred() {
        open(true, 0);
    }

    /** Loads the newest hint that is still pending. */
    void loadHint() {
        does("load a hint", () -> assertTrue(StoreInternals.loadNextHint(store())));
    }

    /** Loads the remaining hints, and completes the recovery. */
    void finishLoad() {
        does("finish the load", () -> StoreInternals.keydirLoad(store()).await());
    }

    private void open(boolean inline, long eagerKeys) {
        process = newProcess();
        process.holdHints(!inline);
        begin("open", List.of());
        StoreDirectory seen = InterceptingDirectory.before(process, (what, file) -> watch.look());
        Stave opened = Engine.open(seen, options.clock(clock), inline, eagerKeys);
        StoreInternals.periodicSync(opened).neverIdle();
        store = opened;
        if (killed) {
            notes.mustShow(StoreModel.contents(opened));
            killed = false;
        }
        notes.recovered(StoreModel.contents(opened));
        notes.end();
    }

    void close() {
        begin("close", List.of());
        store().close();
        store = null;
        notes.allDurable();
        notes.end();
        assertEquals(List.of(), directory.leaks(), "what a closed store has not given back");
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
        beginAnew(left);
    }

    /** Starts a merge and simulates a power failure after the given number of operations. */
    void crashInMerge(int operations, CrashState state) throws IOException {
        directory.dieAt(directory.operations() + operations);
        assertThrows(StaveException.class, () -> store().merge());
        crash(state);
    }

    /** Deletes or damages the hint of the oldest segment of the closed store. */
    void spoilHint(boolean lost) throws IOException {
        SimulatedDirectory image = directory.afterCrash(CrashState.everything());
        String hint = image.list().stream()
                .filter(name -> name.endsWith(".hint"))
                .findFirst()
                .orElseThrow();
        if (lost) {
            image.delete(hint);
        } else {
            spoil(image, hint);
        }

        beginAnew(image.afterCrash(CrashState.everything()));
    }

    private static void spoil(SimulatedDirectory image, String name) throws IOException {
        byte[] content = image.content(name);
        content[content.length / 2] ^= 1;
        image.damage(name, content);
    }

    /** Restarts the recording from this image; earlier steps were only setup. */
    private void beginAnew(SimulatedDirectory image) {
        try (Stave recovered = Engine.open(image.afterCrash(CrashState.everything()), OPTIONS.clock(clock), true)) {
            notes.recovered(StoreModel.contents(recovered));
        }
        notes.forgetSteps();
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
        assertEquals(List.of(), directory.leaks(), "what a closed store has not given back");
    }

    /** Ends the script and kills the store if it is still open. */
    Recording end(Workload workload, long seed) throws IOException {
        begin("nothing", List.of());
        notes.end();
        Recording recording = new Recording(workload, seed, directory, notes.steps());
        if (store != null) {
            kill();
        }
        return recording;
    }

    // ---- writes

    /** Sets the durability of subsequent writes. */
    void promise(Durability promised) {
        durability = promised;
    }

    private WriteOptions how() {
        return WriteOptions.defaults().durability(durability);
    }

    /** Returns a put of about {@code length} bytes, for a batch. */
    Change change(int key, int length) {
        return changes.put(key, length, 0);
    }

    /** As above, but expires after {@code life} milliseconds. */
    Change expiring(int key, int length, int life) {
        return changes.put(key, length, life);
    }

    /** Puts a value of about {@code length} bytes. */
    void put(int key, int length) {
        put(key, length, 0);
    }

    /** As above, but expires after {@code life} milliseconds. */
    void put(int key, int length, int life) {
        Change change = expiring(key, length, life);
        WriteOptions how = change.expiry() == 0 ? how() : how().expiry(Instant.ofEpochMilli(change.expiry()));
        writes("put " + WriteGenerator.show(change), List.of(change), () -> store().put(
                        Keys.key(key), WriteGenerator.value(change), how));
    }

    /** Uploads about {@code length} bytes in chunks, the last chunk first. */
    void upload(int key, int length) {
        Change change = change(key, length);
        writes("upload " + WriteGenerator.show(change), List.of(change), () -> {
            ByteBuffer value = ByteBuffer.wrap(WriteGenerator.value(change));
            try (BlobUpload upload = store().beginUpload(Keys.key(key))) {
                int most = upload.chunkLength();
                for (int i = (value.remaining() - 1) / most; i >= 0; i--) {
                    upload.write(i, value.slice(i * most, Math.min(most, value.remaining() - i * most)));
                }
                return upload.commit(how());
            }
        });
    }

    /** Deletes a key, which may be absent. */
    void delete(int key) {
        String what = "delete key " + key;
        if (notes.version(key) == 0) {
            refused(what, () -> store().delete(Keys.key(key), how()));
        } else {
            writes(what, List.of(WriteGenerator.gone(key)), () -> store().delete(Keys.key(key), how()));
        }
    }

    /** Puts on the condition of the key's current version, or of a wrong one. */
    void compareAndSet(int key, int length, boolean right) {
        Change change = change(key, length);
        long version = notes.version(key);
        String what = "compare and set " + WriteGenerator.show(change);
        if (right) {
            writes(what, List.of(change), () -> store().compareAndSet(
                            Keys.key(key), version, WriteGenerator.value(change), how()));
        } else {
            refused(what, () -> store().compareAndSet(Keys.key(key), version + 1, WriteGenerator.value(change), how()));
        }
    }

    /** Makes an existing key expire in {@code life} milliseconds, or never if that is 0. */
    void setExpiry(int key, int life) {
        byte[] value = Objects.requireNonNull(store().get(Keys.key(key)));
        long expiry = life == 0 ? 0 : clock.millis() + life;
        Change change = new Change(key, value, expiry);
        Instant when = life == 0 ? null : Instant.ofEpochMilli(expiry);
        writes("set the expiry of " + WriteGenerator.show(change), List.of(change), () -> store().setExpiry(
                        Keys.key(key), when, how()));
    }

    void batch(Change... changes) {
        List<Change> all = Arrays.asList(changes);
        writes("batch of " + all.size(), all, () -> store().apply(WriteGenerator.batch(all), how())
                .firstVersion());
    }

    /** Applies a batch whose condition fails. */
    void refusedBatch(Change... changes) {
        List<Change> all = Arrays.asList(changes);
        Batch batch = WriteGenerator.batch(all).require(Keys.key(all.get(0).key()), Long.MAX_VALUE);
        refused("refused batch of " + all.size(), () -> store().apply(batch, how())
                .firstVersion());
    }

    /** Fails a put's append after {@code bytes} bytes. The store keeps running. */
    void putThatBreaksOff(int key, int length, int bytes) {
        Change change = change(key, length);
        begin("put that fails, " + WriteGenerator.show(change), List.of(change));
        directory.failAt(1, Fault.shortWrite(bytes));
        assertThrows(StoreIOException.class, () -> store().put(Keys.key(key), WriteGenerator.value(change), how()));
        directory.heal();
        notes.failed(List.of(change));
        notes.end();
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
            notes.applied(List.of(change), store().put(Keys.key(key), WriteGenerator.value(change), how()));
            notes.allDurable();
            return true;
        } catch (StoreFullException e) {
            notes.failed(List.of(change));
            return false;
        } finally {
            notes.end();
        }
    }

    private void writes(String what, List<Change> changes, LongSupplier call) {
        begin(what, changes);
        if (durability.isSync() && notes.allIsDurable()) {
            watch.begin();
        }
        notes.applied(changes, call.getAsLong());
        watch.end();
        if (durability.isSync()) {
            notes.allDurable();
        }
        notes.end();
    }

    private void refused(String what, LongSupplier call) {
        begin(what, List.of());
        assertEquals(Stave.NO_VERSION, call.getAsLong());
        notes.end();
    }

    void sync() {
        begin("sync", List.of());
        store().sync();
        notes.allDurable();
        notes.end();
    }

    /** Simulates an idle period, after which readers must see all writes. */
    void idle() {
        begin("idle", List.of());
        StoreInternals.periodicSync(store()).mark();
        notes.allDurable();
        notes.end();
    }

    // ---- other operations

    void advance(int millis) {
        clock.advance(millis);
        notes.clockWentOn();
    }

    /** Removes expired keys from the keydir. */
    void sweep() {
        does("sweep", () -> store().planMerge());
    }

    /** Merges the segments that the store selects. */
    void merge() {
        does("merge", () -> store().merge());
    }

    void merge(Long... segmentIds) {
        does("merge " + Arrays.toString(segmentIds), () -> store().merge(List.of(segmentIds)));
    }

    /** Opens a snapshot, which retains the files it sees. */
    void snapshot() {
        does("snapshot", () -> snapshots.add(store().snapshot()));
    }

    void closeSnapshots() {
        does("close snapshots", () -> {
            snapshots.forEach(Snapshot::close);
            snapshots.clear();
        });
    }

    private void does(String what, Runnable deed) {
        begin(what, List.of());
        deed.run();
        notes.mustShow(StoreModel.contents(store()));
        notes.end();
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
