package io.stave.kafka;

import java.io.IOException;
import org.apache.kafka.streams.errors.ProcessorStateException;
import org.jspecify.annotations.Nullable;

/**
 * The switch of a store from RocksDB. RocksDB's copy stays until the restore is complete, so that the switch can be
 * called off. After that it must go: a switch back would resume from it, although the changelog may have lost deletes
 * since, and without a changelog it would show old values.
 *
 * <p>The store's lock guards it.
 */
final class Handover {
    private final StoreFiles files;
    private final KafkaTask task;
    private @Nullable OffsetFile offsetFile;
    private boolean pending;

    Handover(StoreFiles files, KafkaTask task) {
        this.files = files;
        this.task = task;
    }

    /** Looks for RocksDB's copy, and keeps its offsets apart from those of the store. */
    void start(Storage storage) throws IOException {
        pending = files.hasRocksDb();
        offsetFile = task.offsetFile();
        if (offsetFile != null) {
            offsetFile.add(files.name(), storage, task.changelog(), pending);
        }
    }

    /** Whether RocksDB's copy still exists. */
    boolean pending() {
        return pending;
    }

    /** The application writes only to a restored store, but a global store may be restored through its processor. */
    void beforePut() {
        if (pending && !task.global()) {
            finish();
        }
    }

    /** Kafka also commits during a restore. */
    void beforeCommit() {
        if (pending && task.restored()) {
            finish();
        }
    }

    private void finish() {
        try {
            if (offsetFile != null) {
                offsetFile.removeRocksDb(files.name());
            }
            files.removeRocksDb(task.changelog() != null);
            pending = false;
        } catch (IOException e) {
            throw new ProcessorStateException("Cannot remove the RocksDB state next to " + files.directory(), e);
        }
    }
}
