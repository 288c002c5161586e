package io.stave.simulation;

import java.util.Set;
import java.util.stream.Stream;

/** A state that the runs must reach between them. Otherwise a check would pass without having been tried. */
enum Milestone {
    BACKGROUND_MERGE("stave-merge"),
    BACKGROUND_PURGE("stave-drop"),
    BACKGROUND_DELETION("stave-delete"),
    PERIODIC_FSYNC("stave-force"),
    IMAGE_SAVED("stave-image"),
    INDEX_FILLED("stave-index"),
    SORTED_VIEW("stave-view"),
    PARALLEL_READS("stave-read"),
    PARALLEL_RECOVERY("stave-recover"),
    ASYNCHRONOUS_CHECKPOINT("stave-checkpoint"),
    WARM_UP("stave-warm"),
    MAPPED_APPEND,
    BURST,
    CACHE_HIT,
    CACHE_FULL,
    OPENED_FROM_IMAGE,
    TORN_TAIL,
    UNSYNCED_WRITE_LOST,
    FAILED_WRITE_SURVIVED,
    FAILED_OPEN,
    STORE_STOPPED,
    FULL_DISK,
    FULL_DISK_EMPTIED,
    OPENED_ABOVE_LIMIT,
    WRITERS_THROTTLED,
    DROP_ATTEMPTED,
    TOMBSTONE_KEPT,
    TOMBSTONE_DROPPED,
    FORECAST_WITH_DROP,
    SNAPSHOT_PINS_FILES,
    SNAPSHOT_OVERFLOW,
    FUNCTION_RETRIED,
    HANDLE_CONFLICT,
    UPLOAD_RESUMED,
    READER_ADVANCED,
    READER_SNAPSHOT_PINS_FILES,
    CHANGES_LOST,
    CHECKPOINT_UPDATED,
    CHECKPOINT_PRESERVED,
    BACKUP_FROM_OUTSIDE,
    FILE_FROM_BACKUP,
    RECORD_FROM_BACKUP,
    FORKED,
    ACTIVE_SEGMENT_DELETED,
    DAMAGE_DETECTED,
    DAMAGE_MENDED,
    REPAIRED,
    MANIFEST_REBUILT,
    REPAIR_LOST_KEYS,
    HINTS_COMPARED;

    /** The thread whose work shows it, if any. */
    private final String thread;

    Milestone() {
        this("");
    }

    Milestone(String thread) {
        this.thread = thread;
    }

    static Stream<Milestone> ofThreads(Set<String> names) {
        return Stream.of(values()).filter(milestone -> names.contains(milestone.thread));
    }
}
