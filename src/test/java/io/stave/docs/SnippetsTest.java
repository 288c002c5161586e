package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.docs.Pages.Block;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compiles and runs every snippet of the manual and the reference, each as one method of a generated class. */
class SnippetsTest {

    /** Declares what the examples use without declaring. Chunks are short, so that blobs can be small. */
    private static final String FRAME = """
            import com.google.protobuf.Timestamp;
            import io.micrometer.core.instrument.*;
            import io.micrometer.core.instrument.simple.*;
            import io.stave.*;
            import io.stave.backup.*;
            import io.stave.cache.*;
            import io.stave.metrics.*;
            import java.io.*;
            import java.nio.*;
            import java.nio.channels.*;
            import java.nio.file.*;
            import java.time.*;
            import java.util.*;
            import java.util.concurrent.*;
            import java.util.concurrent.atomic.*;
            import org.springframework.boot.health.contributor.*;
            import org.springframework.cache.*;
            import org.springframework.cache.annotation.*;
            import org.springframework.context.annotation.*;
            import org.springframework.stereotype.*;

            class Snippets {
                static Path path, backup, restored, directory, linked, temporaryDirectory;
                static Stave store;
                static byte[] key = {1}, otherKey = {2}, prefix = {}, value = {3}, newValue = {4}, counter = {5};
                static InputStream inputStream = new ByteArrayInputStream(new byte[5000]);
                static WritableByteChannel channel = Channels.newChannel(OutputStream.nullOutputStream());
                static ByteBuffer firstChunk = ByteBuffer.allocate(512), secondChunk = ByteBuffer.allocate(9);
                static ObjectMapper mapper = new ObjectMapper();
                static MeterRegistry registry = new SimpleMeterRegistry();

                /** As much of Jackson as the manual uses; the build has no other use for it. */
                static class ObjectMapper {
                    private final List<Object> written = new ArrayList<>();

                    byte[] writeValueAsBytes(Object value) throws IOException {
                        written.add(value);
                        return Codec.INTEGER.encode(written.size() - 1);
                    }

                    <T> T readValue(byte[] json, Class<T> type) throws IOException {
                        return type.cast(written.get(Codec.INTEGER.decode(json)));
                    }
                }

                interface Example {
                    void run() throws Exception;
                }

                static void run(Example example) throws Exception {
                    store.put(key, value);
                    store.delete(otherKey);
                    try {
                        example.run();
                    } catch (KeydirUnavailableException e) {
                        // this JVM has no flags
                    }
                }

                public static void main(String[] args) throws Exception {
                    path = Path.of(args[0], "path");
                    backup = Path.of(args[0], "backup");
                    restored = Path.of(args[0], "restored");
                    directory = Path.of(args[0], "directory");
                    linked = Path.of(args[0], "linked");
                    temporaryDirectory = Path.of(args[0], "temporary");
                    Options options = Options.defaults().blobThreshold(1000).blobChunkLength(512);
                    try (Stave opened = Stave.open(Path.of(args[0], "store"), options)) {
                        store = opened;
            """;

    /** Finds the examples' classes by component scanning, as a user's application does. */
    private static final String APPLICATION = """
            package com.shop;

            import io.micrometer.core.instrument.*;
            import io.micrometer.core.instrument.simple.*;
            import io.stave.*;
            import io.stave.cache.*;
            import java.time.*;
            import org.springframework.boot.*;
            import org.springframework.boot.autoconfigure.*;
            import org.springframework.cache.*;
            import org.springframework.cache.annotation.*;
            import org.springframework.context.annotation.*;
            import org.springframework.stereotype.*;

            record Price(int cents) implements java.io.Serializable {}

            @Service
            class Prices {
                private int calls;

                @Cacheable("prices")
                public Price of(String article) {
                    return new Price(++calls);
                }
            }

            @SpringBootApplication
            class Shop {
                @Bean
                MeterRegistry registry() {
                    return new SimpleMeterRegistry();
                }

                public static void main(String[] args) {
                    var application = new SpringApplication(Shop.class);
                    application.setBannerMode(Banner.Mode.OFF);
                    application.setLogStartupInfo(false);
                    application.setRegisterShutdownHook(false);
                    // Leaves the logging and system properties of the test JVM alone.
                    application.setListeners(java.util.List.of());
                    for (int run = 0; run < 2; run++) {
                        try (var context = application.run("--stave.directory=" + args[0])) {
                            Prices prices = context.getBean(Prices.class);
                            prices.of("tea");
                            int cents = prices.of("tea").cents();
                            double hits = context.getBean(MeterRegistry.class).get("cache.gets")
                                    .tags("cache", "prices", "result", "hit").functionCounter().count();
                            long visits = context.getBean(Visits.class).count("home");
                            System.out.println("result: cents=" + cents + " hits=" + hits + " visits=" + visits);
                        }
                    }
                }
            }
            """;

    @Tag("long")
    @Test
    void springExamplesWorkInASpringBootApplication(@TempDir Path directory) throws Exception {
        String examples = Pages.page("docs/manual/INTEGRATIONS.md").blocks("java").stream()
                .map(block -> String.join("\n", block.lines()))
                .filter(code -> code.contains("@Component") || code.contains("@EnableCaching"))
                .collect(Collectors.joining("\n"));
        String printed =
                ExampleCode.run(directory, "com.shop.Shop", APPLICATION + examples, directory.resolve("store"));
        assertEquals(
                List.of("result: cents=1 hits=1.0 visits=1", "result: cents=1 hits=2.0 visits=2"),
                printed.lines().filter(line -> line.startsWith("result:")).toList());
    }

    @Test
    void snippetsCompileAndRun(@TempDir Path directory) throws Exception {
        List<Block> examples = Stream.concat(Pages.in("docs/manual").stream(), Pages.in("docs/reference").stream())
                .filter(page -> !page.path().endsWith("START.md")) // see TutorialTest
                .flatMap(page -> page.blocks("java").stream())
                .filter(block -> !block.lines().contains("class OrdersTest {")) // see CrashTestJarsIT
                .toList();
        assertTrue(examples.size() > 40, "only " + examples.size() + " examples were found");
        StringBuilder source = new StringBuilder(FRAME);
        for (int i = 0; i < examples.size(); i++) {
            source.append("run(Snippets::example").append(i).append(");\n");
        }
        source.append("}\n}\n");
        for (int i = 0; i < examples.size(); i++) {
            source.append("static void example").append(i).append("() throws Exception {\n");
            source.append(String.join("\n", examples.get(i).lines())).append("\n}\n");
        }
        String printed =
                ExampleCode.run(directory, "Snippets", source.append("}\n").toString(), directory);
        List<String> expected = List.of(
                "tea/green costs 200",
                "tea/green changed to 200",
                "paid: true, bob has 30",
                "seats sold: 3",
                "block of 1",
                "sending: welcome ada",
                "invoice for order 17",
                "the cart has [tea, milk]",
                "[Order[id=1, customer=ann, item=tea]]",
                "Price[cents=200, currency=EUR]",
                "expired: true");
        assertTrue(printed.lines().toList().containsAll(expected), printed);
    }
}
