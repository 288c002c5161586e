package io.stave.kafka;

import io.stave.Options;
import java.util.Map;

/**
 * Adjusts the options of each state store, like Kafka's {@code RocksDBConfigSetter}. An implementation is a public
 * class with a public constructor without arguments. A new instance is called each time a store opens, from any thread.
 *
 * <pre>{@code
 * config.put(StaveConfigSetter.CONFIG, MyConfigSetter.class);
 * }</pre>
 *
 * @since 0.7
 */
public interface StaveConfigSetter {

    /** The setting of Kafka Streams whose value is the implementing class, or its name. */
    String CONFIG = "stave.config.setter";

    /**
     * Returns the options for a store. Two are overridden afterwards: {@link Options#createIfMissing()}, and the
     * {@link Options#clock()} of window and session stores, which is their stream time.
     *
     * @param storeName the name of the state store
     * @param options the adapter's defaults
     * @param config the application's settings
     * @return {@code options} or a modified copy
     */
    Options configure(String storeName, Options options, Map<String, Object> config);
}
