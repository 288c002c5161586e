package io.stave.compare.peer;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.rocksdb.BackupEngine;
import org.rocksdb.BackupEngineOptions;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.CompressionType;
import org.rocksdb.DataBlockIndexType;
import org.rocksdb.Env;
import org.rocksdb.HyperClockCache;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.RestoreOptions;
import org.rocksdb.RocksDB;

/**
 * RocksDB in four variants: defaults, tuned, tuned with mmap reads, and BlobDB. All use the write-ahead log, so an
 * acknowledged put survives a process crash, and all verify checksums on every block read, which is the default.
 *
 * <p>The tuned variants use the settings recommended for random puts and gets on fast disks by its wiki (RocksDB Tuning
 * Guide, Setup Options and Basic Tuning, WAL Performance, BlobDB), its headers (options.h, cache.h) and its helper
 * functions (IncreaseParallelism, OptimizeForPointLookup, OptimizeLevelStyleCompaction in options.cc).
 * {@link #settings()} lists them with reasons. Level 0 compaction triggers, stalls, concurrent memtable writes and
 * everything else keep their defaults.
 */
final class RocksPeer extends NamedPeer {
    enum Variant {
        DEFAULT("rocksdb", "RocksDB, defaults"),
        TUNED("rocksdb-tuned", "RocksDB, tuned"),
        MMAP("rocksdb-mmap", "RocksDB, tuned, mapped reads"),
        BLOB("rocksdb-blob", "RocksDB BlobDB");

        private final String name;
        private final String title;

        Variant(String name, String title) {
            this.name = name;
            this.title = title;
        }
    }

    private static final long MEMTABLE = 256L << 20;
    private static final long LEVEL_BASE = 4 * MEMTABLE;
    private static final long CACHE = 2L << 30;
    private static final double BLOOM_BITS = 10;
    private static final double MEMTABLE_BLOOM = 0.02;
    private static final double HASH_UTILIZATION = 0.75;
    private static final long MIN_BLOB_BYTES = 64;
    private static final double BLOB_AGE_CUTOFF = 0.25;

    private final Variant form;

    RocksPeer(Variant form) {
        super(form.name, form.title, Jars.version("rocksdbjni"));
        this.form = form;
    }

    @Override
    public boolean isOrdered() {
        return true;
    }

    @Override
    public List<String> settings() {
        List<String> settings = new ArrayList<>();
        settings.add("write-ahead log on, WriteOptions.sync only in durable workloads, for equal guarantees");
        if (form == Variant.DEFAULT) {
            return settings;
        }
        settings.addAll(List.of(
                "compression = none: values are random, compressing them costs time and saves nothing",
                "write_buffer_size = 256 MiB, max_write_buffer_number = 4: fewer, larger flushes, and no stall while one runs "
                        + "(Tuning Guide)",
                "max_bytes_for_level_base = 1 GiB: level 1 as large as level 0 is when it is compacted; target_file_size_base = "
                        + "128 MiB: about a tenth of it (Tuning Guide)",
                "increase_parallelism(number of processors, at least 2): flushes and compactions in parallel (Tuning Guide)",
                "bytes_per_sync = 1 MiB: smooths writeback (Setup Options and Basic Tuning)",
                "bloom filter of 10 bits per key, hash index in data blocks with utilization 0.75, whole keys in a memtable bloom "
                        + "filter of 2%: what OptimizeForPointLookup sets; index and filters stay in memory with the open files",
                "block cache of 2 GiB, HyperClockCache: recommended over LRUCache (cache.h)",
                "block_size stays 4 KiB, and not 16 KiB as in Setup Options and Basic Tuning: a get of one record reads less",
                "recycle_log_file_num = 4 in durable workloads: fdatasync need not write the inode too once logs are used "
                        + "again (WAL Performance)",
                "under a memory limit: a block cache of 1/8 of it, three memtables and table files of 1/16, and a level 1 of "
                        + "eight files; BlobDB's tables hold only keys, and are 16 times smaller",
                "enable_pipelined_write stays off, its default: it does not help on two processors"));
        if (form == Variant.MMAP) {
            settings.add(
                    "allow_mmap_reads = true: blocks are read from the page cache without a copy, each verified every time; "
                            + "the block cache is then idle (options.h)");
        }
        if (form == Variant.BLOB) {
            settings.add(
                    "enable_blob_files, min_blob_size = 64: every value of the works is a blob, which is what is tried here; "
                            + "the BlobDB page has larger ones than 100 B in mind");
            settings.add(
                    "enable_blob_garbage_collection, age cutoff 0.25 (its default), force threshold 0.5: gives space back "
                            + "also where few compactions run (BlobDB)");
            settings.add("no blob cache: there is none from Java; values come from the page cache");
        }
        return settings;
    }

    /** A load in random order already leaves the levels in their steady shape; only blob files collect garbage. */
    @Override
    public boolean needsAging() {
        return form == Variant.BLOB;
    }

    @Override
    public boolean verifiesOnGet() {
        return true;
    }

    @Override
    public String zeroCopyGet() {
        return "none from Java";
    }

    @Override
    public List<WriteMethod> ways() {
        return List.of(WriteMethod.PUT, WriteMethod.BATCH);
    }

    @Override
    public Store open(Path directory, Settings settings) throws Exception {
        RocksDB.loadLibrary();
        boolean forced = settings.mode() == Mode.FORCED;
        Options options = new Options().setCreateIfMissing(true);
        List<AutoCloseable> held = new ArrayList<>();
        held.add(options);
        if (form != Variant.DEFAULT) {
            tune(options, held, settings);
            if (forced) {
                options.setRecycleLogFileNum(4);
            }
        }
        if (form == Variant.MMAP) {
            options.setAllowMmapReads(true);
        }
        if (form == Variant.BLOB) {
            options.setEnableBlobFiles(true)
                    .setMinBlobSize(MIN_BLOB_BYTES)
                    .setEnableBlobGarbageCollection(true)
                    .setBlobGarbageCollectionAgeCutoff(BLOB_AGE_CUTOFF)
                    .setBlobGarbageCollectionForceThreshold(2 * BLOB_AGE_CUTOFF);
        }
        return new RocksStore(RocksDB.open(options, directory.toString()), held, forced);
    }

    @Override
    public void restore(Path backups, Path directory) throws Exception {
        RocksDB.loadLibrary();
        try (BackupEngineOptions options = backupOptions(backups);
                BackupEngine engine = BackupEngine.open(Env.getDefault(), options);
                RestoreOptions restore = new RestoreOptions(false)) {
            engine.restoreDbFromLatestBackup(directory.toString(), directory.toString(), restore);
        }
    }

    /** Syncs its files and copies four at a time, as Stave does. The default is one. */
    static BackupEngineOptions backupOptions(Path backups) {
        return new BackupEngineOptions(backups.toString()).setSync(true).setMaxBackgroundOperations(4);
    }

    private static long blockCacheBytes(Settings settings) {
        return switch (settings.cache()) {
            case USUAL -> settings.memoryBytes() > 0 ? settings.memoryBytes() / 8 : CACHE;
            case RECORDS -> settings.memoryBytes() / 64;
            case BLOCKS -> settings.cacheBytes();
        };
    }

    private void tune(Options options, List<AutoCloseable> held, Settings settings) {
        long memory = settings.memoryBytes();
        if (settings.cache() == Settings.Cache.RECORDS) {
            LRUCache rows = new LRUCache(settings.cacheBytes()); // a HyperClockCache can only hold blocks
            held.add(rows);
            options.setRowCache(rows);
        }
        // 0 and -1 let it choose the entry size and shard count, as its header recommends.
        HyperClockCache cache = new HyperClockCache(blockCacheBytes(settings), 0, -1, false);
        BloomFilter bloom = new BloomFilter(BLOOM_BITS);
        held.add(cache);
        held.add(bloom);
        options.setCompressionType(CompressionType.NO_COMPRESSION)
                .setWriteBufferSize(MEMTABLE)
                .setMaxWriteBufferNumber(4)
                .setMaxBytesForLevelBase(LEVEL_BASE)
                .setTargetFileSizeBase(LEVEL_BASE / 8)
                .setIncreaseParallelism(Math.max(2, Runtime.getRuntime().availableProcessors()))
                .setBytesPerSync(1 << 20)
                .setMemtablePrefixBloomSizeRatio(MEMTABLE_BLOOM)
                .setMemtableWholeKeyFiltering(true)
                .setTableFormatConfig(new BlockBasedTableConfig()
                        .setBlockCache(cache)
                        .setFilterPolicy(bloom)
                        .setDataBlockIndexType(DataBlockIndexType.kDataBlockBinaryAndHash)
                        .setDataBlockHashTableUtilRatio(HASH_UTILIZATION));
        if (memory > 0) {
            long memtable = memory / 16;
            long table = form == Variant.BLOB ? memtable / 16 : memtable;
            options.setWriteBufferSize(memtable)
                    .setMaxWriteBufferNumber(3)
                    .setTargetFileSizeBase(table)
                    .setMaxBytesForLevelBase(8 * table);
        }
    }
}
