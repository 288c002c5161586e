package io.stave.kafka;

import io.stave.Options;
import io.stave.Range;
import io.stave.Stave;
import java.io.IOException;
import java.util.Arrays;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.state.internals.OffsetCheckpoint;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the Stave store of a state store, upgrades it, and replaces it with an empty one if it cannot be trusted. An
 * empty store has no changelog offset, so Kafka restores it from the beginning.
 */
final class StoreOpener {
    private static final Logger LOG = LoggerFactory.getLogger(StoreOpener.class);

    /** An open store and its checkpoint. */
    record Opened(Stave stave, Checkpoint checkpoint) {}

    private final StoreFiles files;
    private final Layout layout;
    private final KafkaTask task;
    private final boolean logged;
    private final String topic;

    StoreOpener(StoreFiles files, Layout layout, KafkaTask task) {
        this.files = files;
        this.layout = layout;
        this.task = task;
        this.logged = task.changelog() != null;
        this.topic = task.topic();
    }

    Opened open(Options options) throws IOException {
        files.deleteDiscarded();
        if (files.hasRocksDb()) {
            LOG.warn(
                    "Ignoring the RocksDB state next to {}. The store {}",
                    files.directory(),
                    logged ? "is restored from its changelog" : "has no changelog to be restored from");
        }
        Stave stave = Stave.open(files.directory(), options);
        boolean onlyCopy;
        boolean taskIsIntact;
        try {
            byte[] stored = stave.get(Layout.checkpointKey());
            if (stored == null) {
                return new Opened(stave, newCheckpoint());
            }
            Checkpoint checkpoint = Checkpoint.decode(stored, layout.retention());
            String reason = reasonToDiscard(checkpoint);
            if (reason == null) {
                checkOffsetFile(checkpoint);
                upgrade(stave, checkpoint, stored);
                return new Opened(stave, checkpoint);
            }
            boolean hasData = stave.stats().keys() > 1;
            if (hasData) {
                LOG.warn("Not using the state in {}: {}", files.directory(), reason);
            }
            onlyCopy = hasData && !restorable(checkpoint);
            taskIsIntact = checkpoint.taskClosedCleanly;
        } catch (IOException | RuntimeException e) {
            stave.close();
            throw e;
        }
        stave.close();
        files.remove(files.directory(), !onlyCopy);
        return openEmpty(options, taskIsIntact);
    }

    private Opened openEmpty(Options options, boolean taskIsIntact) {
        Stave stave = Stave.open(files.directory(), options);
        Checkpoint checkpoint = newCheckpoint();
        TopicPartition changelog = task.changelog();
        if (taskIsIntact && changelog != null) {
            // Without any offset, Kafka would assume a crash, and delete the task's other stores too.
            checkpoint.offsets = Map.of(changelog, OffsetCheckpoint.OFFSET_UNKNOWN);
            try {
                stave.put(Layout.checkpointKey(), checkpoint.encode());
            } catch (RuntimeException e) {
                stave.close();
                throw e;
            }
        }
        return new Opened(stave, checkpoint);
    }

    private Checkpoint newCheckpoint() {
        Checkpoint checkpoint = new Checkpoint(layout.id());
        checkpoint.topic = topic;
        return checkpoint;
    }

    /** Unless a store has the same changelog as in its last run, it may hold the only copy of its data. */
    private boolean restorable(Checkpoint checkpoint) {
        return logged && (topic.isEmpty() ? !checkpoint.offsets.isEmpty() : checkpoint.topic.equals(topic));
    }

    private @Nullable String reasonToDiscard(Checkpoint checkpoint) throws IOException {
        if (task.discardsAfterCrash() && !checkpoint.clean) {
            return "it may contain writes of an aborted transaction";
        }
        // The handover removes RocksDB's copy, but release 0.6 left it next to a store without a changelog.
        if (files.hasRocksDb() && (logged || !checkpoint.offsets.isEmpty() || !checkpoint.version1)) {
            return "the store has run on RocksDB since, or the switch from it was interrupted";
        }
        if (mayHoldAnotherTopic(checkpoint)) {
            return "it was built from "
                    + (checkpoint.topic.isEmpty() ? "an unknown topic" : "the topic " + checkpoint.topic)
                    + ", expected " + topic;
        }
        if (layout.readableFormat(checkpoint.layout) != null) {
            return null;
        }
        String mismatch = "it has the format " + checkpoint.layout + ", expected " + layout.id();
        if (!logged || checkpoint.offsets.isEmpty()) {
            throw new IOException(
                    mismatch + ". Use the previous format, or delete the directory if its data is not needed");
        }
        return mismatch;
    }

    /** A change to or from the store's own changelog, as by topology optimization, is no change of its source. */
    private boolean mayHoldAnotherTopic(Checkpoint checkpoint) {
        if (topic.isEmpty() || checkpoint.topic.equals(topic)) {
            return false;
        }
        return task.global()
                || !(checkpoint.topic.isEmpty() || task.isOwnChangelog(checkpoint.topic) || task.isOwnChangelog(topic));
    }

    /** As with RocksDB, the data stays, and Kafka replays the changelog over it or deletes the task. */
    private void checkOffsetFile(Checkpoint checkpoint) {
        if (KafkaRelease.STORES_KEEP_OFFSETS) {
            checkpoint.needsOffsetFile = false;
        } else if (checkpoint.needsOffsetFile && !files.hasOffsetFile()) {
            LOG.info("Dropping the offsets of {}, because its task has no {}", files.directory(), OffsetFile.NAME);
            checkpoint.offsets = Map.of();
        }
    }

    /** Brings the checkpoint up to date with this run, and saves it if it has changed. */
    private void upgrade(Stave stave, Checkpoint checkpoint, byte[] stored) throws IOException {
        Format previous = layout.readableFormat(checkpoint.layout);
        if (previous != null && previous != layout.format()) {
            LOG.info("Upgrading {} from the format {} to {}", files.directory(), checkpoint.layout, layout.id());
            // This write changes nothing, but has a higher version than all data.
            long version = stave.put(Layout.checkpointKey(), stored);
            checkpoint.upgrades = checkpoint.upgrades.with(previous, layout, version);
            checkpoint.layout = layout.id();
        }
        if (checkpoint.version1) {
            files.removeRocksDb(false);
            if (layout.timed()) {
                try (Range.Cursor<byte[]> keys = Layout.data(stave).keys()) {
                    keys.forEachRemaining(key -> checkpoint.keyShape = checkpoint.keyShape.with(key, layout));
                }
            }
        }
        if (!topic.isEmpty() || !logged) {
            checkpoint.topic = topic;
        }
        checkpoint.taskClosedCleanly = false;
        byte[] upgraded = checkpoint.encode();
        if (!Arrays.equals(upgraded, stored)) {
            stave.put(Layout.checkpointKey(), upgraded);
        }
    }
}
