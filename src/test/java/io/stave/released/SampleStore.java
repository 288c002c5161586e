package io.stave.released;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Compression;
import io.stave.Durability;
import io.stave.DurableQueue;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.TypedStave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.RealDirectory;
import java.io.IOException;
import java.lang.module.ModuleDescriptor.Version;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The store that is archived for each release: how it is written, and what it then contains. Archives never change, so
 * guard anything that you add with {@link #since}.
 *
 * @param release the version that writes the store
 */
record SampleStore(String release) {

    /** The time of all writes. With a fixed clock, the archives do not age. */
    static final Instant WRITTEN = Instant.parse("2026-01-01T00:00:00Z");

    static final String PREFIX = "key-";
    static final int KEYS = 600;

    /** The key of the last write, which has no sync marker after it in a killed store. */
    static final String LAST = "last";

    /** The numbers that remain in the table of {@link #numbers}: the first is inclusive, and the second exclusive. */
    static final int FIRST_NUMBER = 1600;

    static final int END_OF_NUMBERS = 1700;

    /** The elements that remain in the {@link #queue}. */
    static final List<String> QUEUED = List.of("second", "", "fourth");

    private static final int BLOB_THRESHOLD = 2048;

    /** A put, or without a value a delete. */
    record Write(
            String key, byte @Nullable [] value, @Nullable Instant expiry) {

        WriteOptions options() {
            return expiry == null
                    ? WriteOptions.defaults()
                    : WriteOptions.defaults().expiry(expiry);
        }
    }

    /**
     * Writes the store with the library on the class path.
     *
     * @param arguments the release, {@code closed} or {@code killed}, and the directory
     */
    public static void main(String[] arguments) throws IOException {
        new SampleStore(arguments[0]).write(Path.of(arguments[2]), arguments[1].equals("killed"));
    }

    boolean since(String version) {
        return Version.parse(release).compareTo(Version.parse(version)) >= 0;
    }

    static Options options(Instant now) {
        return Options.defaults()
                .clock(InstantSource.fixed(now))
                .durability(Durability.OS)
                .mergePolicy(MergePolicy.manual())
                .segmentLength(64 << 10)
                .blobThreshold(BLOB_THRESHOLD)
                .blobChunkLength(1024);
    }

    /** Returns the last put of each key under {@link #PREFIX} that is live at this time. */
    static SortedMap<String, Write> contents(Instant now) {
        SortedMap<String, Write> contents = new TreeMap<>();
        Stream.of(0, 1, 2, 3).flatMap(round -> writes(round).stream()).forEach(write -> contents.put(write.key, write));
        contents.values()
                .removeIf(write -> write.value == null || (write.expiry != null && !now.isBefore(write.expiry)));
        return contents;
    }

    /** Round 0 writes all keys. Each later one overwrites or deletes a part of them, and has every kind of write. */
    private static List<Write> writes(int round) {
        List<Write> writes = new ArrayList<>();
        for (int i = 0; i < KEYS; i += round == 0 ? 1 : 5 + 6 * round) {
            Random random = new Random(31L * i + round);
            String text =
                    "{\"id\":%d,\"round\":%d,\"status\":\"shipped\",\"address\":\"%d Cooper Street, Springfield\"}"
                            .formatted(i, round, random.nextInt(100));
            byte[] value = bytes(text);
            int kind = (i + round) % 20;
            writes.add(
                    switch (kind) {
                        case 0, 1 -> new Write(key(i), null, null);
                        case 2 -> new Write(key(i), value, WRITTEN.plus(Duration.ofHours(1)));
                        case 3 -> new Write(key(i), value, WRITTEN.plus(Duration.ofDays(365)));
                        case 4 -> new Write(key(i), new byte[0], null);
                        default -> new Write(key(i), value, null);
                    });
        }
        writes.add(new Write(PREFIX + "blob-" + round, bytes(("blob " + round).repeat(BLOB_THRESHOLD / 4)), null));
        if (round == 0) {
            // The hint of the merged segment then has a truncated key in its index, and so another version.
            writes.add(new Write(PREFIX + "-".repeat(2000), bytes("long key"), null));
        }
        return writes;
    }

    static String key(int index) {
        return PREFIX + index;
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private void write(Path directory, boolean kill) throws IOException {
        Options options = options(WRITTEN).compression(Compression.ZSTD);
        // By default, only a store with 250,000 keys keeps an image.
        Stave store = since("0.5.0")
                ? Engine.open(RealDirectory.create(directory), options, EngineSettings.DEFAULT.withImageKeys(KEYS / 2))
                : Stave.open(directory, options);
        writeEach(store, writes(0));
        SampleTuples.of(this).forEach(tuples -> tuples.write(store));
        if (since("0.8.0")) {
            for (int number = 0; number < END_OF_NUMBERS + 100; number++) {
                numbers(store).put(number, "");
            }
            numbers(store).dropRange(null, 100); // the merge finishes this drop
        }
        if (since("0.10.0")) {
            DurableQueue<String> queue = queue(store);
            queue.add("taken");
            QUEUED.forEach(queue::add);
            String unused = queue.poll();
        }
        writeEach(store, writes(1));
        if (store.merge().isEmpty()) {
            throw new IllegalStateException("nothing was merged");
        }
        writeEach(store, writes(2));
        if (since("0.5.0")) {
            // The killed store has a partial image, as after a kill during the first save.
            StoreInternals.saveTables(store, table -> !kill || table < 32);
        }
        writeBatch(store, writes(3));
        if (since("0.8.0")) {
            leaveDropAndSummary(store);
        }
        store.sync();
        store.put(bytes(LAST), bytes(release));
        if (kill) {
            Runtime.getRuntime().halt(137);
        }
        store.close();
    }

    static TypedStave<Integer, String> numbers(Stave store) {
        return store.space("dropped").typed(Codec.INTEGER, Codec.STRING);
    }

    static DurableQueue<String> queue(Stave store) {
        return store.space("queue").queue(Codec.STRING);
    }

    /** Leaves an unfinished drop, and a count and a long run of deleted keys for the close to save. */
    private static void leaveDropAndSummary(Stave store) {
        for (int number = 100; number < FIRST_NUMBER; number++) {
            numbers(store).delete(number);
        }
        Snapshot unused = store.snapshot(); // postpones the drop's work until the process ends
        numbers(store).dropRange(END_OF_NUMBERS, null);
        if (numbers(store).range(null, null).first().key() != FIRST_NUMBER
                || numbers(store).size() != END_OF_NUMBERS - FIRST_NUMBER
                || store.stats().unfinishedDrops() != 1) {
            throw new IllegalStateException("the table of numbers is not as expected");
        }
    }

    private static void writeEach(Stave store, List<Write> writes) {
        for (Write write : writes) {
            if (write.value == null) {
                store.delete(bytes(write.key));
            } else {
                store.put(bytes(write.key), write.value, write.options());
            }
        }
    }

    private static void writeBatch(Stave store, List<Write> writes) {
        Batch batch = new Batch();
        for (Write write : writes) {
            if (write.value == null) {
                batch.delete(bytes(write.key));
            } else {
                batch.put(bytes(write.key), write.value, write.options());
            }
        }
        store.apply(batch);
    }
}
