/**
 * Stave, an embeddable, durable key-value store. The API is in {@code io.stave} and {@code io.stave.backup}, with
 * integrations for caching in {@code io.stave.cache}, Micrometer in {@code io.stave.metrics} and Spring Boot in
 * {@code io.stave.spring}.
 *
 * @since 0.1
 */
module io.stave {
    requires org.agrona;
    requires jdk.unsupported; // invokeCleaner, the only way to free a mapping before JDK 22
    requires static chronicle.bytes; // Chronicle Map keydir only
    requires static chronicle.map; // ditto
    requires static com.github.luben.zstd_jni; // compression only
    requires static java.management; // JCache statistics only
    requires static jdk.jfr; // flight recorder events, where available
    requires static micrometer.core; // metrics only
    requires static org.jspecify; // compile-time annotations
    requires static spring.beans; // Spring Boot integration only
    requires static spring.boot; // ditto
    requires static spring.boot.autoconfigure; // ditto
    requires static spring.boot.health; // ditto
    requires static spring.context; // Spring Boot and Spring cache integrations only
    requires static spring.core; // ditto

    exports io.stave;
    exports io.stave.backup;
    exports io.stave.cache;
    exports io.stave.metrics;
    exports io.stave.spring;
}
