/**
 * Stave, an embeddable, durable key-value store. Only {@code io.stave} is for use from outside, {@code io.stave.cache}
 * for caches, {@code io.stave.metrics} for those who measure with Micrometer, and {@code io.stave.spring} for Spring
 * Boot.
 *
 * @since 0.1
 */
module io.stave {
    requires org.agrona;
    requires jdk.unsupported; // invokeCleaner, the only way to free a mapping before JDK 22
    requires static chronicle.bytes; // the keydir of Chronicle Maps only
    requires static chronicle.map; // likewise
    requires static com.fasterxml.jackson.core; // the command line only
    requires static info.picocli; // likewise
    requires static io.netty.buffer; // the server only
    requires static io.netty.codec; // likewise
    requires static io.netty.codec.http; // likewise
    requires static io.netty.common; // likewise
    requires static io.netty.handler; // likewise
    requires static io.netty.transport; // likewise
    requires static io.prometheus.metrics.model; // likewise
    requires static io.vertx.core; // likewise
    requires static jdk.jfr; // events, where there is a flight recorder
    requires static jdk.management; // the server only
    requires static micrometer.core; // the meters and the server
    requires static micrometer.registry.prometheus; // the server only
    requires static org.jspecify; // annotations, read by compilers only
    requires static spring.beans; // applications with Spring Boot only
    requires static spring.boot; // likewise
    requires static spring.boot.autoconfigure; // likewise
    requires static spring.boot.health; // likewise
    requires static spring.context; // likewise, and caches of Spring

    exports io.stave;
    exports io.stave.cache;
    exports io.stave.metrics;
    exports io.stave.spring;
}
