package io.stave.compare.peer;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadView;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.backup.Backups;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Stave with default options, except that non-durable workloads use {@code Durability.OS}, since the other peers do not
 * fsync there either.
 *
 * <p>The paced variant limits merges to {@value #PACE} bytes per second, to show that the limit works and what it
 * gains.
 */
final class StavePeer extends NamedPeer {
    static final long PACE = 32L << 20;

    private final boolean paced;

    StavePeer(boolean paced) {
        super(paced ? "stave-paced" : "stave", paced ? "Stave, merges at 32 MiB/s" : "Stave", ownVersion());
        this.paced = paced;
    }

    private static String ownVersion() {
        String version = Stave.class.getPackage().getImplementationVersion();
        return version == null ? "built from this source" : version;
    }

    @Override
    public boolean isOrdered() {
        return true;
    }

    @Override
    public List<String> settings() {
        String durability =
                "durability = OS in unsynced workloads, like the other stores; SYNC, the default, in durable ones";
        return paced
                ? List.of(durability, "mergePolicy.bytesPerSecond = 32 MiB: to see whether the limit holds")
                : List.of(durability);
    }

    @Override
    public boolean verifiesOnGet() {
        return true;
    }

    @Override
    public String zeroCopyGet() {
        return "read(key, reader) lends a view";
    }

    @Override
    public List<WriteMethod> ways() {
        return paced ? List.of(WriteMethod.PUT) : List.of(WriteMethod.PUT, WriteMethod.BATCH, WriteMethod.ASYNC);
    }

    @Override
    public List<String> shortcuts() {
        return List.of("*.hint");
    }

    /** The limit matters only in workloads that merge. */
    @Override
    public Set<String> only() {
        return paced ? Set.of("load", "overwrite", "long-run") : Set.of();
    }

    @Override
    public Store open(Path directory, Settings settings) {
        Options options =
                Options.defaults().durability(settings.mode() == Mode.FORCED ? Durability.SYNC : Durability.OS);
        if (paced) {
            options = options.mergePolicy(MergePolicy.automatic().bytesPerSecond(PACE));
        }
        if (settings.cache() == Settings.Cache.RECORDS) {
            options = options.cacheBytes(settings.cacheBytes());
        }
        return new Open(Stave.open(directory, options));
    }

    @Override
    public void restore(Path backups, Path directory) {
        Backups.open(backups).restore(directory);
    }

    private static final class Open implements Store {
        private final Stave stave;

        Open(Stave stave) {
            this.stave = stave;
        }

        @Override
        public void put(byte[] key, byte[] value) {
            stave.put(key, value);
        }

        @Override
        public byte[] get(byte[] key) {
            return stave.get(key);
        }

        @Override
        public long keys(byte[] from, long most, Consumer<byte[]> keys) {
            long count = 0;
            try (Range.Cursor<byte[]> found = stave.range(from, null).keys()) {
                for (; count < most && found.hasNext(); count++) {
                    keys.accept(found.next());
                }
            }
            return count;
        }

        @Override
        public List<byte[]> getAll(List<byte[]> keys) {
            return stave.getAll(keys);
        }

        @Override
        public void scan(byte[] from, byte[] to, int limit, BiConsumer<byte[], byte[]> entries) {
            scanIn(stave, from, to, limit, entries);
        }

        @Override
        public View snapshot() {
            Snapshot snapshot = stave.snapshot();
            return new View() {
                @Override
                public byte[] get(byte[] key) {
                    return snapshot.get(key);
                }

                @Override
                public void scan(byte[] from, byte[] to, int limit, BiConsumer<byte[], byte[]> entries) {
                    scanIn(snapshot, from, to, limit, entries);
                }

                @Override
                public void close() {
                    snapshot.close();
                }
            };
        }

        private static void scanIn(
                ReadView view, byte[] from, byte[] to, int limit, BiConsumer<byte[], byte[]> entries) {
            try (Range.Cursor<Entry> found = view.range(from, to).entries()) {
                for (int i = 0; i < limit && found.hasNext(); i++) {
                    Entry entry = found.next();
                    entries.accept(entry.key(), entry.value());
                }
            }
        }

        @Override
        public void delete(byte[] key) {
            stave.delete(key);
        }

        @Override
        public void sync() {
            stave.sync();
        }

        @Override
        public CompletionStage<?> putAsync(byte[] key, byte[] value) {
            return stave.putAsync(key, value);
        }

        @Override
        public Bulk bulk(WriteMethod way, boolean ascending) {
            return switch (way) {
                case PUT -> Store.super.bulk(way, ascending);
                case BATCH -> new Batches(stave);
                case ASYNC -> new Asynchronous(stave);
            };
        }

        @Override
        public void backUp(Path backups) {
            Backups.open(backups).create(stave);
        }

        @Override
        public Boolean merging() {
            Stats stats = stave.stats();
            return stats.merges().running();
        }

        @Override
        public Map<String, Double> figures() {
            Stats stats = stave.stats();
            return Map.of(
                    "keydirBytes", (double) stats.keydir().bytes(),
                    "segments", (double) stats.segments().size(),
                    "ownKeys", (double) stats.keys(),
                    "ownSpaceAmplification", stats.space().amplification(),
                    "ownWriteAmplification", stats.writeAmplification(),
                    "mergeBytesRead", (double) stats.merges().bytesRead(),
                    "mergeBytesWritten", (double) stats.merges().bytesWritten(),
                    "backPressureSeconds", stats.backPressure().totalNanos() / 1e9,
                    "segmentsFromHints", (double) stats.recovery().segmentsFromHints(),
                    "segmentsScanned", (double) stats.recovery().segmentsScanned());
        }

        @Override
        public void close() {
            stave.close();
        }
    }

    private static final class Batches implements Store.Bulk {
        private final Stave stave;
        private final Batch batch = new Batch();

        Batches(Stave stave) {
            this.stave = stave;
        }

        @Override
        public void put(byte[] key, byte[] value) {
            batch.put(key, value);
            if (batch.count() == WriteMethod.BATCH_RECORDS) {
                finish();
            }
        }

        @Override
        public void finish() {
            if (!batch.isEmpty()) {
                stave.apply(batch);
                batch.clear();
            }
        }
    }

    /**
     * Asynchronous puts. Every future is checked in order, each time a window of {@value #WINDOW} fills up. The store
     * decides how many writes are in flight.
     */
    private static final class Asynchronous implements Store.Bulk {
        private static final int WINDOW = 1 << 16;

        private final Stave stave;
        private final CompletableFuture<?>[] window = new CompletableFuture<?>[WINDOW];
        private int count;

        Asynchronous(Stave stave) {
            this.stave = stave;
        }

        @Override
        public void put(byte[] key, byte[] value) {
            int at = count++ & WINDOW - 1;
            CompletableFuture<?> older = window[at];
            if (older != null) {
                older.join();
            }
            window[at] = stave.putAsync(key, value);
        }

        @Override
        public void finish() {
            for (int i = 0; i < WINDOW; i++) {
                if (window[i] != null) {
                    window[i].join();
                    window[i] = null;
                }
            }
        }
    }
}
