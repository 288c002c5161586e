package io.stave.crash.store;

import io.stave.Compression;
import io.stave.Durability;
import io.stave.Options;
import io.stave.engine.format.blob.BlobReference;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The configuration of a workload, shared with its verifier. Passed to the child as {@code name=value} arguments.
 *
 * @param store the store's directory
 * @param journals the journal directory: outside the store, and not on a file system that the test will shut down
 * @param epoch the number of this run over the same store, from 1; write counters are unique across epochs
 * @param seed the seed of all random choices
 * @param writers the number of writer threads, each with its own keys
 * @param readers the number of reader threads
 * @param clients the number of threads that read and write a few shared keys
 * @param keys the number of keys per writer
 * @param merging whether a thread merges continuously
 * @param segmentLength the segment length in bytes
 * @param durability the durability of acknowledged writes
 * @param largeValues whether long values are stored as blobs
 * @param compressed whether merges compress; if not, they decompress
 */
public record Settings(
        Path store,
        Path journals,
        int epoch,
        long seed,
        int writers,
        int readers,
        int clients,
        int keys,
        boolean merging,
        long segmentLength,
        Durability durability,
        boolean largeValues,
        boolean compressed) {

    /** Start of the keys that a writer always writes together, in order and in one batch. */
    static final int BATCH_BASE = 900_000;

    /** The number of those keys. */
    static final int BATCH_KEYS = 8;

    /** Longer values become blobs if {@link #largeValues} is set. */
    private static final int BLOB_THRESHOLD = 2000;

    /** Eight writers in SYNC, two readers, a merge in a loop, segments of 64 KiB. */
    public static Settings of(Path store, Path journals, long seed) {
        return new Settings(store, journals, 1, seed, 8, 2, 0, 200, true, 64 * 1024, Durability.SYNC, false, false);
    }

    /** Settings for the next run over the same store, with new journals, more keys and a new seed. */
    public Settings epoch(int next, Path nextJournals) {
        int nextKeys = Math.min(4_000, keys + 40);
        long nextSeed = seed * 0x9E3779B97F4A7C15L + next;
        return new Settings(
                store,
                nextJournals,
                next,
                nextSeed,
                writers,
                readers,
                clients,
                nextKeys,
                merging,
                segmentLength,
                durability,
                largeValues,
                compressed);
    }

    public Settings compressed(boolean on) {
        return new Settings(
                store,
                journals,
                epoch,
                seed,
                writers,
                readers,
                clients,
                keys,
                merging,
                segmentLength,
                durability,
                largeValues,
                on);
    }

    public Settings durability(Durability mode) {
        return workload(writers, readers, clients, merging, mode, largeValues);
    }

    public Settings withoutMerge() {
        return workload(writers, readers, clients, false, durability, largeValues);
    }

    /** Replaces the writers and readers with clients. */
    Settings clients(int number) {
        return workload(0, 0, number, merging, durability, largeValues);
    }

    public Settings largeValues(boolean blobs) {
        return workload(writers, readers, clients, merging, durability, blobs);
    }

    private Settings workload(
            int newWriters, int newReaders, int newClients, boolean merge, Durability mode, boolean blobs) {
        return new Settings(
                store,
                journals,
                epoch,
                seed,
                newWriters,
                newReaders,
                newClients,
                keys,
                merge,
                segmentLength,
                mode,
                blobs,
                compressed);
    }

    public Options options() {
        Options options = Options.defaults()
                .segmentLength(segmentLength)
                .durability(durability)
                .compression(compressed ? Compression.ZSTD : Compression.NONE);
        return largeValues ? options.blobThreshold(BLOB_THRESHOLD).blobChunkLength(BlobReference.MIN_CHUNK) : options;
    }

    public List<String> toArguments() {
        return List.of(
                "store=" + store,
                "journals=" + journals,
                "epoch=" + epoch,
                "seed=" + seed,
                "writers=" + writers,
                "readers=" + readers,
                "clients=" + clients,
                "keys=" + keys,
                "merging=" + merging,
                "segmentLength=" + segmentLength,
                "durability=" + (durability.isSync() ? "SYNC" : "OS"),
                "largeValues=" + largeValues,
                "compressed=" + compressed);
    }

    public static Settings parse(String[] arguments) {
        Map<String, String> values = new HashMap<>();
        for (String argument : arguments) {
            int equals = argument.indexOf('=');
            values.put(argument.substring(0, equals), argument.substring(equals + 1));
        }
        return new Settings(
                Path.of(values.get("store")),
                Path.of(values.get("journals")),
                Integer.parseInt(values.get("epoch")),
                Long.parseLong(values.get("seed")),
                Integer.parseInt(values.get("writers")),
                Integer.parseInt(values.get("readers")),
                Integer.parseInt(values.get("clients")),
                Integer.parseInt(values.get("keys")),
                Boolean.parseBoolean(values.get("merging")),
                Long.parseLong(values.get("segmentLength")),
                values.get("durability").equals("SYNC") ? Durability.SYNC : Durability.OS,
                Boolean.parseBoolean(values.get("largeValues")),
                Boolean.parseBoolean(values.get("compressed")));
    }
}
