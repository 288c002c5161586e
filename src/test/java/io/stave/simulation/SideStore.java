package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.ReadView;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The store of a <i>drill</i>: an operation that needs a known history and no other fault, so that its checks can be
 * exact. The run's own store is left alone meanwhile. One thread writes, so the model is just a version per key.
 */
final class SideStore implements AutoCloseable {

    static final int SEGMENT_LENGTH = 4 << 10;
    static final int BLOB_THRESHOLD = 512;
    static final int BLOB_LENGTH = BLOB_THRESHOLD + 1;
    static final WriteOptions SYNC = WriteOptions.defaults().durability(Durability.SYNC);

    final KeyUniverse keys;

    /** The version of each key's value, or 0 if it has none. */
    final long[] versions;

    SimulatedDirectory files = new SimulatedDirectory();

    // These three apply from the next open on.
    Options options = Configuration.plainOptions()
            .segmentLength(SEGMENT_LENGTH)
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual())
            .blobThreshold(BLOB_THRESHOLD)
            .blobChunkLength(BLOB_THRESHOLD)
            .scrubPeriod(Duration.ZERO)
            .warmUp(false);
    EngineSettings settings;
    Consumer<ProcessDirectory> atOpen = process -> {};

    // What work() includes.
    boolean drops;
    boolean blobs;

    /** Whether the drill has stopped the store, whose close may then throw. */
    boolean failed;

    /** Whether an Error may have made it forget a file. Its lock must go all the same. */
    boolean mayLeak;

    private final Simulation run;
    private final Dice dice;
    private final Map<Long, byte[]> values = new HashMap<>();
    private ProcessDirectory process;
    private @Nullable Stave store;

    SideStore(Simulation run, Dice dice, int keyCount) {
        this.run = run;
        this.dice = dice;
        this.keys = new KeyUniverse(KeyUniverse.Shape.TEXT, keyCount);
        this.versions = new long[keyCount];
        this.settings = run.host
                .settings()
                .withLargeBytes(Stave.MAX_VALUE_LENGTH)
                .withImageKeys(EngineSettings.DEFAULT.imageKeys());
        this.process = run.host.access(files);
    }

    // ---- opens and closes

    Stave open() {
        run.log("open the drill's store");
        process = run.host.access(files);
        atOpen.accept(process);
        store = Engine.open(process, options, settings);
        return store();
    }

    /** Opens other files with the same options. The caller closes that store. */
    Stave open(SimulatedDirectory other) {
        run.log("open a copy");
        return run.lie.apply(Engine.open(run.host.access(other), options, settings));
    }

    Stave store() {
        return run.lie.apply(engine());
    }

    /** The store itself, even in a test of the checks. */
    Stave engine() {
        return Objects.requireNonNull(store);
    }

    ProcessDirectory process() {
        return process;
    }

    @Override
    public void close() {
        Stave open = store;
        store = null;
        if (open != null) {
            run.log("close the drill's store");
            try {
                open.close();
            } catch (StaveException e) {
                run.ledger.failed(
                        Check.NO_EXCEPTION,
                        process.isDead() || failed ? "a killed or stopped store" : null,
                        "a close",
                        e);
            }
            run.ledger.make(
                    Check.LEAKS,
                    () -> assertEquals(
                            List.of(),
                            process.held().stream()
                                    .filter(held -> !mayLeak || held.equals("LOCK"))
                                    .toList(),
                            "after a drill"));
        }
    }

    void kill() {
        run.log("kill the drill's process");
        process.dieAfter(0);
        close();
    }

    /** From now on no segment is fsynced or sealed for a minute, so the log grows to several. */
    void stallSeals() {
        process.beforeSegmentSync = () -> {
            for (int i = 0; i < 60 && !process.isDead() && runsOn("stave-seal"); i++) {
                run.scheduler.sleep(Duration.ofSeconds(1).toNanos());
            }
        };
    }

    void slowDownFsyncs(Duration time) {
        process.beforeSegmentSync = () -> run.scheduler.sleep(time.toNanos());
    }

    /** Returns an open copy of this closed store, which goes on to use the same versions and file names. */
    SideStore fork() {
        SideStore fork = new SideStore(run, dice, versions.length);
        fork.files = copy();
        fork.options = options;
        fork.blobs = blobs;
        fork.open();
        return fork;
    }

    /** Replaces the files of this closed store with those of a new one, which is restored from a checkpoint. */
    void restore(SimulatedDirectory checkpoint) {
        run.log("restore the drill's store");
        files = new SimulatedDirectory();
        SimulatedRestore.run(run.host.access(checkpoint), run.host.access(files));
    }

    /** Merges only the segments that have the values of these keys. */
    MergeReport mergeSegmentsOf(int... some) {
        return store().merge(IntStream.of(some)
                .mapToObj(key -> newest(key).segmentId())
                .toList());
    }

    void reopen() {
        close();
        open();
    }

    void reopen(MergePolicy policy) {
        run.log("open with " + policy);
        options = options.mergePolicy(policy);
        reopen();
    }

    SimulatedDirectory copy() {
        SimulatedDirectory copy = files.afterCrash(CrashState.everything());
        copy.capacity(Configuration.LARGE_VOLUME);
        return copy;
    }

    SimulatedDirectory copyWithout(String... names) {
        SimulatedDirectory copy = copy();
        Disks.delete(copy, names);
        return copy;
    }

    CheckpointReport checkpoint(ProcessDirectory target, CheckpointOptions how) {
        run.log("checkpoint");
        return StoreInternals.checkpoint(engine(), target, how);
    }

    /** Seals the log, and waits for its hints. */
    void seal() {
        checkpoint();
        run.idle(Duration.ofSeconds(2));
    }

    /** Returns a new checkpoint without links. */
    SimulatedDirectory checkpoint() {
        SimulatedDirectory target = new SimulatedDirectory();
        checkpoint(run.host.access(target), CheckpointOptions.defaults().link(false));
        return target;
    }

    // ---- writes

    int anyKey() {
        return dice.below(versions.length);
    }

    byte[] value(int length) {
        return Keys.text(dice.below(1 << 30), length);
    }

    long put(int key, int length) {
        return put(key, value(length), WriteOptions.defaults());
    }

    long put(int key, byte[] value, WriteOptions how) {
        return wrote(key, store().put(keys.key(key), value, how), value);
    }

    CompletableFuture<Long> putAsync(int key, int length, WriteOptions how) {
        return putAsync(key, value(length), how);
    }

    CompletableFuture<Long> putAsync(int key, byte[] value, WriteOptions how) {
        return store().putAsync(keys.key(key), value, how).thenApply(version -> wrote(key, version, value));
    }

    /** Records a put that the drill has made itself. */
    long wrote(int key, long version, byte[] value) {
        run.log("put " + key + " = " + value.length + " bytes -> v" + version);
        versions[key] = version;
        values.put(version, value);
        return version;
    }

    void putAll(int length) {
        IntStream.range(0, versions.length).forEach(key -> put(key, length));
    }

    void delete(int key) {
        run.log("delete " + key);
        store().delete(keys.key(key));
        versions[key] = 0;
    }

    /** Applies a batch that deletes some keys, and then puts values of these lengths. */
    void apply(List<Integer> deletes, Map<Integer, Integer> lengths) {
        run.log("apply a batch that deletes " + deletes);
        Batch batch = new Batch();
        deletes.forEach(key -> batch.delete(keys.key(key)));
        Map<Integer, byte[]> puts = new TreeMap<>();
        new TreeMap<>(lengths).forEach((key, length) -> puts.put(key, value(length)));
        puts.forEach((key, value) -> batch.put(keys.key(key), value));
        BatchResult result = store().apply(batch);
        deletes.forEach(key -> versions[key] = 0);
        int index = deletes.size();
        for (Map.Entry<Integer, byte[]> put : puts.entrySet()) {
            wrote(put.getKey(), result.version(index++), put.getValue());
        }
    }

    /** Puts the keys from {@code first} to before {@code end} in one batch. */
    void putBatch(int first, int end, int length) {
        apply(List.of(), IntStream.range(first, end).boxed().collect(Collectors.toMap(key -> key, key -> length)));
    }

    void drop(int first, int end) {
        run.log("drop from " + first + " to before " + end);
        KeyUniverse.Span span = keys.between(first, end);
        store().dropRange(span.from(), span.to());
        Arrays.fill(versions, span.first(), span.end(), 0);
    }

    /** Makes this many random writes. */
    void work(int writes) {
        for (int i = 0; i < writes; i++) {
            int key = anyKey();
            int choice = dice.below(20);
            if (choice < 4) {
                delete(key);
            } else if (choice == 4 && drops) {
                drop(key, key + dice.upTo(6));
            } else if (choice == 5) {
                putTwo(key, (key + 1) % versions.length);
            } else {
                put(key, choice == 6 && blobs ? BLOB_THRESHOLD + dice.upTo(600) : 20 + dice.below(300));
            }
        }
    }

    private void putTwo(int one, int other) {
        byte[] value = value(100);
        BatchResult result = store().apply(new Batch().put(keys.key(one), value).put(keys.key(other), value));
        wrote(one, result.version(0), value);
        wrote(other, result.version(1), value);
    }

    // ---- reads

    Stats stats() {
        return store().stats();
    }

    /** The length of the record that has the key's value, or 0. */
    int recordLength(int key) {
        return versions[key] == 0 ? 0 : recordLength(key, values.get(versions[key]).length);
    }

    int recordLength(int key, int valueLength) {
        return RecordFormat.length(keys.key(key).length, valueLength, false);
    }

    /** Returns the version of a key's value, or 0, after comparing that value with what was written. */
    long read(ReadView view, int key) {
        Entry entry = view.getEntry(keys.key(key));
        if (entry == null) {
            return 0;
        }
        assertArrayEquals(values.get(entry.version()), entry.value(), () -> "the value of key " + key);
        return entry.version();
    }

    void assertHolds(ReadView view, long[] expected) {
        for (int key = 0; key < expected.length; key++) {
            assertEquals(expected[key], read(view, key), "the version of key " + key);
        }
    }

    void assertHolds(SimulatedDirectory other, long[] expected) {
        run.log("read a copy");
        try (ReadOnlyStave copy = run.host.openReadOnly(other)) {
            assertHolds(copy, expected);
        }
    }

    /** The model in the form that {@link Reads} expects. */
    Window window() {
        Value[] state = LongStream.of(versions)
                .mapToObj(version ->
                        version == 0 ? null : new Value(values.get(version), Value.NO_EXPIRY, version, version))
                .toArray(Value[]::new);
        return Window.of(state, run.millis(), run.millis());
    }

    /** Compares the open store with the model. */
    void check() {
        run.ledger.make(Check.READ, () -> assertHolds(store(), versions));
    }

    /** The records of all segments, in file order. */
    List<Stored> records(SimulatedDirectory directory) {
        return Disks.list(directory, ".seg").stream()
                .flatMap(name -> DamagedFiles.parse(this, directory, name).stream())
                .toList();
    }

    /** The record of a key's value. The inputs of a merge may not be deleted yet. */
    Stored newest(int key) {
        return records(files).stream()
                .filter(record -> record.sequence() == versions[key])
                .reduce((input, output) -> output)
                .orElseThrow();
    }

    /** The model without these keys. */
    long[] without(int... lost) {
        long[] rest = versions.clone();
        IntStream.of(lost).forEach(key -> rest[key] = 0);
        return rest;
    }

    boolean isLive(Stored record) {
        return record.kind().isPut()
                && record.record().hasKeys()
                && versions[record.record().first()] == record.sequence();
    }

    /** The files of the blobs that keys refer to. */
    List<String> liveBlobs(SimulatedDirectory directory) {
        return records(directory).stream()
                .filter(record -> isLive(record) && !record.blob().isEmpty())
                .map(Stored::blob)
                .distinct()
                .sorted()
                .toList();
    }

    List<SegmentRecord> records(SimulatedDirectory directory, String segment) {
        return SegmentRecord.list(keys, directory, segment);
    }
}
