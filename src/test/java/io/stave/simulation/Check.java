package io.stave.simulation;

/**
 * What the simulation asserts. The {@link Ledger} counts how often each check is made, and {@code ChecksFailTest} shows
 * that each can fail.
 */
enum Check {
    /** A read of the store equals the model. */
    READ(99),
    /** So does one that runs next to writes. */
    CONCURRENT_READ(80),
    /** Each write has read the state just before it, and follows the writes that were acknowledged earlier. */
    SERIAL_ORDER(80),
    /** A put gets the expiry that its time to live, or the key's previous expiry, implies. */
    EXPIRY(50),
    /** Writes that wait for an fsync share it, are limited, and are seen by conditions but not by reads. */
    PENDING_WRITES(99),
    /** Concurrent writes share groups, keep their order, show atomically, and learn their outcome. */
    GROUPS(99),
    /** The log fills its segments, syncs and seals them in time, undoes a failed append, and restores deleted files. */
    LOG_SEGMENTS(99),
    /** In a drill, exactly the blobs and uploads that are needed have files. */
    BLOB_FILES(99),
    SNAPSHOT(80),
    CURSOR(99),
    /** A handle reads its start and its own writes, and conflicts only if it must. */
    HANDLE(99),
    /** A function sees pending writes, and runs again exactly if a write has changed what it has read. */
    CONFLICT(99),
    /** An acknowledged chunk survives. */
    UPLOAD(99),
    /** A count equals a scan. */
    COUNT(99),
    /** The interrupt flag stays set (I13). */
    INTERRUPT(99),
    /** A wrong call throws the documented exception. */
    REFUSAL(99),

    /** A reader in another process shows the state of its version. */
    READER(70),
    /** So does a follower's copy. */
    FOLLOWER(70),
    /** After a refresh, a reader can read every blob. */
    REFRESH(50),
    /** A follower has to start again only after a fault, or without retention. */
    CHANGES_KEPT(30),
    /** Merges keep deletes for the feed during its retention, and drop them afterwards. */
    RETENTION(99),
    FEED_OF_PUTS(99),
    /** Readers and followers reach the last write of an idle store. */
    CATCH_UP(30),

    /** The files that a crash leaves hold the state of some version, including all durable writes. */
    SURVIVORS(80),
    /** They include a write whose interval has passed. */
    INTERVAL(15),
    /** An injected fault explains each exception. */
    NO_EXCEPTION(50),
    /** After a failed fsync, a store refuses all writes, changes no file, and serves reads. */
    STOPPED_STORE(99),
    /** After an OutOfMemoryError, a store works or has stopped, and has each write completely or not at all. */
    ERRORS(99),
    /** The log has no exception of an unexpected type. */
    LOG(99),
    /** A closed store holds no file, mapping, memory or lock. */
    LEAKS(99),

    /** An open one keeps nothing on the heap for work that has ended. */
    FOOTPRINT(99),

    /** A checkpoint holds the state at its call. */
    BACKUP(99),
    /** Files of one identity are equal, and equal files keep their identity. */
    BACKUP_IDENTITY(99),
    /** An update that is interrupted leaves the old checkpoint or the new one. */
    INTERRUPTED_BACKUP(99),
    /** The checkpoint from before a lossy repair is preserved (I20). */
    PRESERVED_BACKUP(99),
    /** In a drill, an update leaves exactly the files of one checkpoint, or is refused and changes none. */
    CHECKPOINT_UPDATE(99),
    /** A damaged backup fails its verification, and is not restored. */
    DAMAGED_BACKUP(99),
    /** A backup in a repository holds one state with all earlier writes, and no later backup harms it. */
    GENERATION(99),
    /** While any backup holds a live record intact, a repair brings it back. */
    MENDED(95),
    /** In a drill, an open cuts, deletes, keeps and reports exactly what it should. */
    EXACT_RECOVERY(99),
    /** The image, the hints and the segments give the same store, which works while its keydir is loaded. */
    REOPEN(99),
    /** An open refuses damaged files and leaves them alone, or serves no wrong value. */
    DAMAGED_OPEN(80),
    /** A repair loses only what the damaged bytes held, and reports each difference that it can know. */
    REPAIR(50),
    /** In a drill, it leaves exactly the state that the intact records, hints and backups imply. */
    EXACT_REPAIR(99),
    /** It names the injury and nothing else, keeps the damaged files, and leaves nothing to repair. */
    REPAIR_REPORT(70),
    /** It warns of no missing segment or lost drop that the injury cannot explain. */
    REPAIR_WARNINGS(40),

    /** An update from a damaged store keeps the checkpoint's intact copies (I20). */
    LAST_COPY(30),
    /** An open keeps and reports a file that was put back after a repair (I20). */
    STRAY_FILE(50),
    /** No read or repair returns a record of another copy of the store (I21). */
    FOREIGN_FILE(30),
    /** Damage that was found shows in health and metrics (I23). */
    DAMAGE_REPORTED(50),
    /** The scrub reports damage that no call has met. */
    SCRUB(15),
    /** Once its key is dead, it blocks nothing and goes away (I23). */
    DEAD_DAMAGE(30),

    /** A merge finishes drops, and leaves only the garbage that snapshots may delay. */
    MERGE_GARBAGE(60),
    /** Background merges keep the limits and the window of their policy, and copy nothing without a need. */
    MERGE_POLICY(99),
    /** Expired keys and their space are released without a call, and are not copied before. */
    SWEEP(99),
    /** A manual merge frees about what its plan has said. */
    MERGE_FORECAST(4),
    /** It leaves each segment in the encoding that the options ask for. So do background merges. */
    ENCODING(30),
    /** The documented way out of a full disk works. */
    FULL_DISK(20),
    /** In a drill, a full disk refuses exactly the writes that it should, each of them alone. */
    ADMISSION(99),
    /** Merges make room for those that were refused or free space. */
    RELIEF(99),
    /** Merges of linked segments, and decompression, do not fill the disk. */
    GROWTH(99),
    /** An open does the work that earlier processes have left, but only once they have left enough. */
    BACKLOG(99),
    /** The directory never exceeds {@code maxDiskBytes}. */
    DISK_LIMIT(99),
    /** A write that does not fit fails no other. */
    INDEPENDENT_WRITES(20),
    /** Health reports the work that a failing disk holds up, and that work resumes once the disk does. */
    OUTAGE(30),
    /** A store that is left alone finishes its work, and its statistics agree with the model. */
    IDLE_STORE(40),
    /** It has no file that it does not need. */
    IDLE_FILES(20),

    /** {@code Stats} counts each call. */
    COUNTERS(50),
    /** Its segments agree with their files. */
    SEGMENT_STATS(40),
    MERGE_REPORT(20),
    CHECKPOINT_REPORT(70),
    RECOVERY_REPORT(50),
    READ_ONLY_REPORTS(99),
    /** {@code stave verify} finds no anomaly that the simulation has not caused. */
    COMMAND_VERIFY(99),
    /** {@code stave info} and {@code stave hint show} agree with the model. */
    COMMAND_REPORTS(30),

    /** The commands that copy and mend a store do to real files what the simulation expects. */
    COMMANDS(99),
    /** The zeros that are written ahead of the log overwrite no record. */
    BURST(99),
    /** A store without a drop stays readable for the releases before 0.8, and so do its copies. */
    FORMAT(99),
    /** The first asynchronous put that a full disk refuses fails its future, and the next throws. */
    ASYNC_REFUSAL(20),
    /** The inspection of a keydir image names its damaged tables. */
    IMAGE_REPORT(50),

    /** An idle store changes no file. */
    IDLE_COST(15),
    /** A drop writes few tombstones, takes no memory of a snapshot, and keeps little garbage from merges. */
    DROP_COST(99),
    SIZE_COST(20),
    CLOSE_COST(10),
    SCAN_COST(3),
    /** A write whose condition has already failed writes no blob. */
    BLOB_COST(50);

    /** The share of its occasions on which a campaign must make it, rather than skip or excuse it. */
    final int minPercent;

    Check(int minPercent) {
        this.minPercent = minPercent;
    }

    /** The failure of a check. */
    static final class Violation extends AssertionError {
        private static final long serialVersionUID = 1L;

        final Check check;

        Violation(Check check, AssertionError failure) {
            super(check + ": " + failure.getMessage(), failure);
            this.check = check;
        }

        @Override
        public String toString() {
            return getMessage();
        }
    }
}
