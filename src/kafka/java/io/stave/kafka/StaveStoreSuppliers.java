package io.stave.kafka;

import java.util.Objects;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;
import org.apache.kafka.streams.state.DslKeyValueParams;
import org.apache.kafka.streams.state.DslSessionParams;
import org.apache.kafka.streams.state.DslStoreSuppliers;
import org.apache.kafka.streams.state.DslWindowParams;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowBytesStoreSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the key-value, window and session stores of the Kafka Streams DSL in Stave.
 *
 * <pre>{@code
 * config.put(StreamsConfig.DSL_STORE_SUPPLIERS_CLASS_CONFIG, StaveStoreSuppliers.class);
 * }</pre>
 *
 * <p>Aggregations with {@link EmitStrategy#onWindowClose()} scan their store by time, so they keep Kafka's time-ordered
 * RocksDB stores.
 *
 * @since 0.6
 */
public final class StaveStoreSuppliers implements DslStoreSuppliers {
    private static final Logger LOG = LoggerFactory.getLogger(StaveStoreSuppliers.class);

    /** Creates the suppliers. Kafka Streams calls this constructor. */
    public StaveStoreSuppliers() {}

    @Override
    public KeyValueBytesStoreSupplier keyValueStore(DslKeyValueParams params) {
        return StaveStores.keyValueStore(params.name(), params.dslStoreFormat());
    }

    @Override
    public WindowBytesStoreSupplier windowStore(DslWindowParams params) {
        if (needsTimeOrder(params.name(), params.emitStrategy())) {
            return BuiltInDslStoreSuppliers.ROCKS_DB.windowStore(params);
        }
        return StaveStores.windowStore(
                params.name(),
                params.retentionPeriod(),
                params.windowSize(),
                params.retainDuplicates(),
                Objects.requireNonNullElse(params.dslStoreFormat(), DslStoreFormat.TIMESTAMPED));
    }

    @Override
    public SessionBytesStoreSupplier sessionStore(DslSessionParams params) {
        if (needsTimeOrder(params.name(), params.emitStrategy())) {
            return BuiltInDslStoreSuppliers.ROCKS_DB.sessionStore(params);
        }
        return StaveStores.sessionStore(
                params.name(),
                params.retentionPeriod(),
                Objects.requireNonNullElse(params.storeFormat(), DslStoreFormat.PLAIN));
    }

    private static boolean needsTimeOrder(String name, EmitStrategy strategy) {
        boolean onClose = strategy.type() == EmitStrategy.StrategyType.ON_WINDOW_CLOSE;
        if (onClose) {
            LOG.info("Store {} uses RocksDB: emitting on window close needs a time-ordered store", name);
        }
        return onClose;
    }
}
