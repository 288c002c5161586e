/**
 * Stave, an embeddable, durable key-value store. The API is in {@code io.stave}, with integrations for caching in
 * {@code io.stave.cache}, Micrometer in {@code io.stave.metrics} and Spring Boot in {@code io.stave.spring}.
 *
 * @since 0.1
 */
module io.stave {
    requires org.agrona;
    requires jdk.unsupported; // invokeCleaner, the only way to free a mapping before JDK 22
    requires static chronicle.bytes; // Chronicle Map keydir only
    requires static chronicle.map; // ditto
    requires static com.fasterxml.jackson.core; // command line only
    requires static com.github.luben.zstd_jni; // compression only
    requires static info.picocli; // command line only
    requires static io.netty.buffer; // server only
    requires static io.netty.codec; // ditto
    requires static io.netty.codec.http; // ditto
    requires static io.netty.common; // ditto
    requires static io.netty.handler; // ditto
    requires static io.netty.transport; // ditto
    requires static io.prometheus.metrics.model; // ditto
    requires static io.vertx.core; // ditto
    requires static jdk.jfr; // flight recorder events, where available
    requires static jdk.management; // server only
    requires static micrometer.core; // metrics and server only
    requires static micrometer.registry.prometheus; // server only
    requires static org.jspecify; // compile-time annotations
    requires static spring.beans; // Spring Boot integration only
    requires static spring.boot; // ditto
    requires static spring.boot.autoconfigure; // ditto
    requires static spring.boot.health; // ditto
    requires static spring.context; // Spring Boot and Spring cache integrations only

    exports io.stave;
    exports io.stave.cache;
    exports io.stave.metrics;
    exports io.stave.spring;
}
