package io.stave.kafka;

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

    /**
     * Creates the suppliers. Kafka Streams calls this constructor.
     *
     * @throws org.apache.kafka.streams.errors.StreamsException if Kafka Streams is older than 3.9
     */
    public StaveStoreSuppliers() {
        KafkaRelease.requireSupported();
    }

    @Override
    @SuppressWarnings("deprecation") // the only accessor up to Kafka 4.2
    public KeyValueBytesStoreSupplier keyValueStore(DslKeyValueParams params) {
        Format format = KafkaRelease.HAS_FORMATS
                ? Format.of(params.dslStoreFormat(), Format.TIMESTAMPED)
                : Format.of(params.isTimestamped());
        return Suppliers.keyValue(params.name(), format);
    }

    @Override
    @SuppressWarnings("deprecation")
    public WindowBytesStoreSupplier windowStore(DslWindowParams params) {
        if (needsTimeOrder(params.name(), params.emitStrategy())) {
            return BuiltInDslStoreSuppliers.ROCKS_DB.windowStore(params);
        }
        Format format = KafkaRelease.HAS_FORMATS
                ? Format.of(params.dslStoreFormat(), Format.TIMESTAMPED)
                : Format.of(params.isTimestamped());
        return Suppliers.window(
                params.name(), params.retentionPeriod(), params.windowSize(), params.retainDuplicates(), format);
    }

    @Override
    public SessionBytesStoreSupplier sessionStore(DslSessionParams params) {
        if (needsTimeOrder(params.name(), params.emitStrategy())) {
            return BuiltInDslStoreSuppliers.ROCKS_DB.sessionStore(params);
        }
        Format format = KafkaRelease.HAS_FORMATS ? Format.of(params.storeFormat(), Format.PLAIN) : Format.PLAIN;
        return Suppliers.session(params.name(), params.retentionPeriod(), format);
    }

    private static boolean needsTimeOrder(String name, EmitStrategy strategy) {
        boolean onClose = strategy.type() == EmitStrategy.StrategyType.ON_WINDOW_CLOSE;
        if (onClose) {
            LOG.info("Store {} uses RocksDB: emitting on window close needs a time-ordered store", name);
        }
        return onClose;
    }
}
