package io.stave.kafka;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import java.io.IOException;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.streams.StreamsConfig;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the Stave store of a state store, and discards it if it cannot be trusted. A discarded store has no changelog
 * offset, so Kafka restores it from the beginning.
 */
final class StoreOpener {
    private static final Logger LOG = LoggerFactory.getLogger(StoreOpener.class);

    /** The releases that keep changelog offsets in a file rather than in the stores. */
    private static final Pattern BEFORE_4_3 = Pattern.compile("[0-3]\\..*|4\\.[0-2]");

    /** An open store and its checkpoint. */
    record Opened(Stave stave, Checkpoint checkpoint) {}

    private StoreOpener() {}

    /** Rejects the settings with which Kafka would rely on behavior that these stores lack. */
    static void checkConfig(Map<String, Object> config) {
        Object transactional = config.get(StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG);
        if (Boolean.parseBoolean(String.valueOf(transactional).trim())) {
            throw new ConfigException(
                    StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG,
                    transactional,
                    "Stave's state stores are not transactional; remove this setting or use RocksDB");
        }
        // Kafka would write Stave's offsets to that file, and after a switch back apply them to an empty RocksDB.
        Object from = config.get(StreamsConfig.UPGRADE_FROM_CONFIG);
        if (BEFORE_4_3.matcher(String.valueOf(from).trim()).matches()) {
            throw new ConfigException(
                    StreamsConfig.UPGRADE_FROM_CONFIG,
                    from,
                    "finish the upgrade of Kafka Streams and remove this setting before switching to Stave");
        }
    }

    static Opened open(StoreFiles files, Layout layout, StreamTime clock, boolean exactlyOnce) throws IOException {
        // An iterator may stay open while every key is overwritten, as it may with RocksDB.
        Options options = Options.defaults().durability(Durability.OS).snapshotBytes(Long.MAX_VALUE);
        if (layout.timed()) {
            options = options.clock(clock);
        }
        files.deleteDiscarded();
        if (files.hasRocksDb()) {
            LOG.warn(
                    "Ignoring the RocksDB state next to {}. The store is restored from its changelog, if it has one",
                    files.directory());
        }
        Stave stave = Stave.open(files.directory(), options);
        try {
            byte[] stored = stave.get(Layout.checkpointKey());
            Checkpoint checkpoint = stored == null ? Checkpoint.empty(layout) : Checkpoint.decode(stored);
            String reason = reasonToDiscard(checkpoint, files, layout, exactlyOnce);
            if (reason == null) {
                return new Opened(stave, checkpoint);
            }
            LOG.warn("Discarding the state in {}: {}", files.directory(), reason);
        } catch (IOException | RuntimeException e) {
            stave.close();
            throw e;
        }
        stave.close();
        files.discard(files.directory());
        return new Opened(Stave.open(files.directory(), options), Checkpoint.empty(layout));
    }

    private static @Nullable String reasonToDiscard(
            Checkpoint checkpoint, StoreFiles files, Layout layout, boolean exactlyOnce) throws IOException {
        if (exactlyOnce && !checkpoint.clean()) {
            return "it may contain writes of an aborted transaction";
        }
        // RocksDB's state is deleted before offsets are committed. The changelog may have lost its tombstones since.
        if (checkpoint.logged() && files.hasRocksDb()) {
            return "the store has run on RocksDB since";
        }
        if (checkpoint.layout().equals(layout.id())) {
            return null;
        }
        String mismatch = "it has the format " + checkpoint.layout() + ", expected " + layout.id();
        if (!checkpoint.logged()) {
            throw new IOException(mismatch + ". Use the previous format, or delete the directory to lose its data");
        }
        return mismatch;
    }
}
