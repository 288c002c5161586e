/**
 * State stores for Kafka Streams 3.9 to 4.4. {@link io.stave.kafka.StaveStoreSuppliers} moves all stores of the DSL to
 * Stave, and {@link io.stave.kafka.StaveStores} supplies individual ones.
 *
 * @since 0.6
 */
@NullMarked
package io.stave.kafka;

import org.jspecify.annotations.NullMarked;
