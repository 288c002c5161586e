/**
 * Stave's state stores for Kafka Streams.
 *
 * @since 0.8
 */
@SuppressWarnings("requires-transitive-automatic") // Kafka's jars have no descriptors
module io.stave.kafka {
    requires transitive io.stave;
    requires transitive kafka.clients;
    requires transitive kafka.streams;
    requires org.slf4j;
    requires static org.jspecify; // compile-time annotations
    requires static rocksdbjni; // range queries on plain stores before Kafka 4.4 only

    exports io.stave.kafka;
}
