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
    UNFORCED(WriteScripts::unforced),
    IDLE(WriteScripts::idle),
    CONDITIONS(WriteScripts::conditions),
    EXPIRY(WriteScripts::expiry),
    BROKEN_OFF(WriteScripts::brokenOff),
    VERSIONS(WriteScripts::versions),
    BATCH(BatchScripts::small),
    BATCH_OF_ITS_OWN(BatchScripts::ofTheirOwn),
    BATCH_UNFORCED(BatchScripts::unforced),
    BATCH_MERGED(BatchScripts::merged),
    ROLL(SegmentScripts::roll),
    ROLL_UNFORCED(SegmentScripts::rollUnforced),
    UNSEALED(SegmentScripts::unsealed),
    CLOSE_AND_OPEN(SegmentScripts::closeAndOpen),
    SEGMENT_IDS(SegmentScripts::segmentIds),
    MERGE(MergeScripts::all),
    MERGE_TWICE(MergeScripts::twice),
    MERGE_PARTIAL(MergeScripts::partial),
    MERGE_TOMBSTONES(MergeScripts::tombstones),
    MERGE_EXPIRED(MergeScripts::expired),
    MERGE_BESIDE_UNFORCED(MergeScripts::besideUnforced),
    MERGE_BESIDE_SNAPSHOTS(MergeScripts::besideSnapshots),
    FULL_DISK(MergeScripts::onAFullDisk),
    RECOVER_TORN(RecoveryScripts::tornTail),
    RECOVER_HEADER_ONLY(RecoveryScripts::nothingBehindTheHeader),
    RECOVER_CUT_IN_FRONT(RecoveryScripts::cutInFrontOfOthers),
    RECOVER_UNSEALED(RecoveryScripts::wholeAndUnsealed),
    RECOVER_STRAYS(RecoveryScripts::orphans),
    RECOVER_LOST_HINT(RecoveryScripts::lostHint),
    RECOVER_SPOILT_HINT(RecoveryScripts::spoiltHint),
    RECOVER_WRITES_WHILE_LOADING(RecoveryScripts::writesWhileLoading),
    RECOVER_STOPPED_WHILE_LOADING(RecoveryScripts::stoppedWhileLoading),
    RECOVER_KILLED(RecoveryScripts::killed),
    RECOVER_KILLED_UNSEALED(RecoveryScripts::killedUnsealed),
    BLOB(BlobScripts::written),
    BLOB_UNFORCED(BlobScripts::unforced),
    BLOB_UPLOADED(BlobScripts::uploaded),
    BLOB_MERGED(BlobScripts::merged),
    COMPRESSED(MergeScripts::compressed),
    COMPRESSED_WITH_DICTIONARY(MergeScripts::withDictionary);

    private final Script script;

    Workload(Script script) {
        this.script = script;
    }

    /** Runs the script once. The seed determines all lengths and the store id. */
    Recording record(long seed) {
        return record(seed, directory -> directory);
    }

    /** As above, on a wrapped disk. */
    Recording record(long seed, UnaryOperator<StoreDirectory> disguise) {
        try {
            ScriptedStore life = new ScriptedStore(image(seed), seed * values().length + ordinal(), disguise);
            script.run(life);
            return life.end(this, seed);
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
