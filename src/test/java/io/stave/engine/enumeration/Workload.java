package io.stave.engine.enumeration;

import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.StoreSecret;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.util.function.UnaryOperator;

/** The crash test scripts, under the names that failures print. */
enum Workload {
    /** The only workload that generates a new store id each time, since it starts with an empty directory. */
    CREATE(WriteScripts::create),
    PUT(WriteScripts::put),
    UNSYNCED(WriteScripts::unsynced),
    IDLE(WriteScripts::idle),
    CONDITIONS(WriteScripts::conditions),
    EXPIRY(WriteScripts::expiry),
    FAILED_APPEND(WriteScripts::failedAppend),
    VERSIONS(WriteScripts::versions),
    BATCH(BatchScripts::small),
    BATCH_OVERSIZED(BatchScripts::oversized),
    BATCH_UNSYNCED(BatchScripts::unsynced),
    BATCH_MERGED(BatchScripts::merged),
    ROLL(SegmentScripts::roll),
    ROLL_UNSYNCED(SegmentScripts::rollUnsynced),
    UNSEALED(SegmentScripts::unsealed),
    CLOSE_AND_OPEN(SegmentScripts::closeAndOpen),
    SEGMENT_IDS(SegmentScripts::segmentIds),
    MERGE(MergeScripts::all),
    MERGE_TWICE(MergeScripts::twice),
    MERGE_PARTIAL(MergeScripts::partial),
    MERGE_TOMBSTONES(MergeScripts::tombstones),
    MERGE_SUPERSEDED_TOMBSTONES(MergeScripts::supersededTombstones),
    MERGE_EXPIRED(MergeScripts::expired),
    MERGE_WITH_UNSYNCED_WRITES(MergeScripts::withUnsyncedWrites),
    MERGE_WITH_SNAPSHOTS(MergeScripts::withOpenSnapshots),
    FULL_DISK(MergeScripts::onAFullDisk),
    RECOVER_TORN(RecoveryScripts::tornTail),
    RECOVER_HEADER_ONLY(RecoveryScripts::headerOnly),
    RECOVER_TORN_EARLIER_SEGMENT(RecoveryScripts::tornEarlierSegment),
    RECOVER_UNSEALED(RecoveryScripts::intactUnsealed),
    RECOVER_STRAYS(RecoveryScripts::orphans),
    RECOVER_LOST_HINT(RecoveryScripts::lostHint),
    RECOVER_CORRUPT_HINT(RecoveryScripts::corruptedHint),
    RECOVER_WRITES_WHILE_LOADING(RecoveryScripts::writesWhileLoading),
    RECOVER_STOPPED_WHILE_LOADING(RecoveryScripts::stoppedWhileLoading),
    RECOVER_KILLED(RecoveryScripts::killed),
    RECOVER_KILLED_UNSEALED(RecoveryScripts::killedUnsealed),
    BLOB(BlobScripts::written),
    BLOB_UNSYNCED(BlobScripts::unsynced),
    BLOB_IN_BATCHES(BlobScripts::inBatches),
    BLOB_UPLOADED(BlobScripts::uploaded),
    BLOB_MERGED(BlobScripts::merged),
    COMPRESSED(MergeScripts::compressed),
    COMPRESSED_WITH_DICTIONARY(MergeScripts::withDictionary),
    IMAGE_UNSYNCED(ImageScripts::unsynced),
    IMAGE_MERGED(ImageScripts::merged),
    DROP(DropScripts::withTombstones),
    DROP_SILENT(DropScripts::silent),
    DROP_UNSYNCED(DropScripts::unsynced),
    DROP_BLOBS(DropScripts::blobs);

    private final Script script;

    Workload(Script script) {
        this.script = script;
    }

    /** Runs the script once. The seed determines all lengths and the store id. */
    Recording record(long seed) {
        return record(seed, directory -> directory);
    }

    /** As above, on a wrapped disk. */
    Recording record(long seed, UnaryOperator<StoreDirectory> wrapper) {
        try {
            ScriptedStore store = new ScriptedStore(image(seed), seed * values().length + ordinal(), wrapper);
            script.run(store);
            return store.end(this, seed);
        } catch (IOException | RuntimeException | AssertionError e) {
            throw new AssertionError("workload " + this + ", seed " + seed + ", fails without a crash: " + e, e);
        }
    }

    private SimulatedDirectory image(long seed) throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        if (this != CREATE) {
            Manifest first = Manifest.first(new StoreId(seed, ordinal()), new StoreSecret(~seed, ordinal()));
            ManifestFile.install(directory, first);
        }
        return directory.afterCrash(CrashState.everything());
    }
}
