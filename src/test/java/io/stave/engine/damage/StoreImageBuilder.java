package io.stave.engine.damage;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;

import io.stave.Batch;
import io.stave.BlobUpload;
import io.stave.Compression;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.faults.Ceilings;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.StoreSecret;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.model.ImageChecks;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.support.GateDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Builds a store image by running operations on a simulated disk and recording every state the store goes through. */
final class StoreImageBuilder {

    /** Tiny segments and manual merges. */
    static final Options OPTIONS = Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    /** Large enough for thousands of records per segment and several blocks per hint. */
    static final Options LARGE_SEGMENTS = OPTIONS.segmentLength(384 << 10);

    /** Values over 100 bytes are stored as blobs. */
    static final Options LARGE_VALUES = OPTIONS.blobThreshold(100).blobChunkLength(512);

    /** Merges compress, and values are compressible. */
    static final Options COMPRESSED = OPTIONS.compression(Compression.ZSTD);

    private static final Instant FAR_FUTURE = Instant.ofEpochSecond(1L << 33);

    /** Non-essential files as a crash may leave them. The store writes them at unpredictable times, if at all. */
    static final Map<String, String> OPTIONAL_FILES = Map.of(
            "LOCK", "", "OWNER", "pid=1\nhost=here\nsince=2026-01-01T00:00:00Z\n", "STATS", "old", "RESERVE", "0");

    private static final WriteOptions UNSYNCED = WriteOptions.defaults().durability(Durability.OS);
    private static final WriteOptions EXPIRING = WriteOptions.defaults().expiry(FAR_FUTURE);

    private static final byte[][] KEYS = new byte[5000][];

    static {
        for (int i = 0; i < KEYS.length; i++) {
            KEYS[i] = i < Keys.COUNT ? Keys.key(i) : (i < 100 ? "key " + i : "a somewhat longer key, " + i).getBytes();
        }
    }

    private final Options options;

    private SimulatedDirectory disk = new SimulatedDirectory();
    private GateDirectory gate = new GateDirectory(disk);
    private GateDirectory.@Nullable Gate sealing;
    private @Nullable Stave store;

    private final Map<Integer, ModelValue> contents = new TreeMap<>();
    private final List<Map<Integer, ModelValue>> states = new ArrayList<>(List.of(Map.of()));

    /** Maps each version to the state that its write produced. */
    private final TreeMap<Long, Integer> stateOf = new TreeMap<>();

    private final List<Map<String, byte[]>> earlier = new ArrayList<>();

    StoreImageBuilder() {
        this(OPTIONS);
    }

    StoreImageBuilder(Options options) {
        this.options = options;
    }

    static byte[] key(int i) {
        return KEYS[i];
    }

    StoreImageBuilder open() {
        store = Engine.open(gate, options, INLINE);
        return this;
    }

    /** Opens the store with the sealer blocked, so that segments stay unsealed as a crash may find them. */
    StoreImageBuilder openWithoutSealing() {
        sealing = gate.hold(GateDirectory.FileOp.CREATE, name -> name.endsWith(".hint.tmp"));
        store = Engine.open(gate, options, THREADED);
        return this;
    }

    private Stave store() {
        Stave open = store;
        if (open == null) {
            throw new IllegalStateException("the store is not open");
        }
        return open;
    }

    /** Returns a value that is unique if it has at least eight bytes. */
    private byte[] value(int length) {
        int number = 1000 + states.size();
        return options.compression() == null ? Keys.value(number, length) : Keys.text(number, length);
    }

    StoreImageBuilder put(int key, int length) {
        byte[] value = value(length);
        return wrote(key, new ModelValue(store().put(key(key), value), value));
    }

    StoreImageBuilder putUnsynced(int key, int length) {
        byte[] value = value(length);
        return wrote(key, new ModelValue(store().put(key(key), value, UNSYNCED), value));
    }

    StoreImageBuilder putExpiring(int key, int length) {
        byte[] value = value(length);
        return wrote(key, new ModelValue(store().put(key(key), value, EXPIRING), value, FAR_FUTURE.toEpochMilli()));
    }

    private StoreImageBuilder wrote(int key, ModelValue held) {
        contents.put(key, held);
        return reached(held.version());
    }

    /** Begins an upload, writes one chunk and leaves it uncommitted. */
    StoreImageBuilder upload(int key, int length) {
        try (BlobUpload upload = store().beginUpload(key(key))) {
            upload.write(0, ByteBuffer.wrap(value(length)));
        }
        return this;
    }

    StoreImageBuilder delete(int key) {
        long version = store().delete(key(key));
        contents.remove(key);
        return reached(version);
    }

    /** Applies a batch that deletes the last key and puts the others. */
    StoreImageBuilder batch(int length, int... keys) {
        byte[] value = value(length);
        Batch batch = new Batch();
        int last = keys.length - 1;
        for (int i = 0; i < last; i++) {
            batch.put(key(keys[i]), value);
        }
        batch.delete(key(keys[last]));
        long first = store().apply(batch).firstVersion();
        for (int i = 0; i < last; i++) {
            contents.put(keys[i], new ModelValue(first + i, value));
        }
        contents.remove(keys[last]);
        return reached(first + last);
    }

    private StoreImageBuilder reached(long version) {
        stateOf.put(version, states.size());
        states.add(new TreeMap<>(contents));
        return this;
    }

    /** Skips to just below the version ceiling, as after 16 million writes. */
    StoreImageBuilder skipVersions() {
        Ceilings.skipVersions(store());
        return this;
    }

    /** Makes keys belong to the same tables in every run. Call it before the first open. */
    StoreImageBuilder withFixedSecret(long seed) {
        try {
            ManifestFile.install(disk, Manifest.first(new StoreId(seed, 1), new StoreSecret(seed, 2)));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
        return this;
    }

    /** Saves the tables of the keydir image that these keys belong to. */
    StoreImageBuilder saveTablesOf(int... keys) {
        ImageChecks.saveTablesOf(store(), keys);
        return this;
    }

    StoreImageBuilder saveAllTables() {
        StoreInternals.saveImage(store());
        return this;
    }

    StoreImageBuilder merge() {
        store().merge();
        return this;
    }

    /** Saves a copy of the current files, like a backup. */
    StoreImageBuilder remember() {
        earlier.add(files(disk));
        return this;
    }

    StoreImageBuilder close() {
        store().close();
        store = null;
        return restart();
    }

    /** Simulates a power failure that loses no data. */
    StoreImageBuilder crash() {
        SimulatedDirectory left = disk.crash(CrashState.everything());
        Stave dead = store();
        store = null;
        if (sealing != null) {
            gate.open(sealing);
            sealing = null;
        }
        try {
            dead.close();
        } catch (StaveException ignored) {
            // Expected: the disk has crashed.
        }
        disk = left;
        return restart();
    }

    private StoreImageBuilder restart() {
        disk = disk.afterCrash(CrashState.everything());
        gate = new GateDirectory(disk);
        return this;
    }

    static Map<String, byte[]> files(SimulatedDirectory disk) {
        Map<String, byte[]> files = new TreeMap<>();
        try {
            for (String name : disk.list()) {
                // Other files depend on thread timing, and a seed must be reproducible.
                if (name.equals("MANIFEST")
                        || TableFile.isName(name)
                        || name.matches("[0-9a-f]{16}\\.(seg|hint|blob|upload)")) {
                    files.put(name, disk.content(name));
                }
            }
        } catch (IOException e) {
            throw new AssertionError(e);
        }
        return files;
    }

    /** Returns the finished image. */
    StoreImage end(String name) {
        if (store != null) {
            throw new IllegalStateException("close or crash the store first");
        }
        Map<String, byte[]> files = files(disk);
        OPTIONAL_FILES.forEach((file, text) -> files.put(file, text.getBytes()));
        return StoreImage.of(name, files, List.copyOf(states), new TreeMap<>(stateOf), List.copyOf(earlier));
    }
}
