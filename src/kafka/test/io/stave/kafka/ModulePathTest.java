package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs an application module that requires only {@code io.stave.kafka}. */
class ModulePathTest {
    private static final String REQUIRED = "(agrona|slf4j-api|kafka-streams|kafka-clients)-[0-9.]+jar";
    private static final String OPTIONAL = "(rocksdbjni|slf4j-simple|jackson-(core|databind|annotations))-[0-9.]+jar";
    private static final String TEST_DRIVER = "kafka-streams-test-utils-[0-9.]+jar";

    /** Before Kafka 4.4, its range query uses RocksDB's classes. */
    private static final String APPLICATION = """
            package app;

            import io.stave.kafka.*;
            import org.apache.kafka.common.serialization.*;
            import org.apache.kafka.streams.*;
            import org.apache.kafka.streams.kstream.*;
            import org.apache.kafka.streams.query.*;

            public class Main {
                public static void main(String[] args) {
                    var config = new java.util.Properties();
                    config.put("application.id", "app");
                    config.put("bootstrap.servers", "127.0.0.1:0");
                    var builder = new StreamsBuilder();
                    builder.table("input", Consumed.with(Serdes.String(), Serdes.String()),
                            Materialized.as(StaveStores.persistentKeyValueStore("table")));
                    try (var driver = new TopologyTestDriver(builder.build(), config)) {
                        driver.createInputTopic("input", new StringSerializer(), new StringSerializer())
                                .pipeInput("key", "value");
                        try (var rows = driver.getAllStateStores().get("table")
                                .query(RangeQuery.withNoBounds(), PositionBound.unbounded(), new QueryConfig(false))
                                .getResult()) {
                            System.out.println("found " + rows.next().value);
                        }
                    }
                }
            }
            """;

    @TempDir
    Path directory;

    private String stave;

    @BeforeEach
    void packageTheAdapter() throws Exception {
        String jar = directory.resolve("io.stave.kafka.jar").toString();
        tool("jar", "-cf", jar, "-C", location(StaveStores.class), ".");
        stave = path(jar, location(Stave.class));
    }

    /** Build tools put only the required modules on the module path, and the other jars on the class path. */
    @ParameterizedTest
    @CsvSource({"true,true", "false,true", "false,false"})
    void requiringTheAdapterIsEnough(boolean current, boolean onlyModules) throws Exception {
        ChildJvm release = current ? ChildJvm.current() : ChildJvm.other();
        String modules = path(compile(release), stave, jars(release, REQUIRED));
        String optional = jars(release, OPTIONAL);
        List<String> launch = List.of(
                "--module-path=" + (onlyModules ? path(modules, optional) : modules),
                "--patch-module=kafka.streams=" + jars(release, TEST_DRIVER),
                "--module=app/app.Main");
        String output = new ChildJvm(onlyModules ? List.of() : List.of(optional)).run(directory, 0, launch);
        assertTrue(output.contains("found value"), output);
    }

    @Test
    void missingLibraryIsNotBlamedOnKafka() throws Exception {
        ChildJvm release = ChildJvm.current();
        List<String> withoutLibrary = List.of(
                compile(release),
                location(StaveStores.class),
                jars(release, String.join("|", REQUIRED, OPTIONAL, TEST_DRIVER)));
        String output = new ChildJvm(withoutLibrary).run(directory, 1, List.of("app.Main"));
        assertFalse(output.contains("support Kafka Streams"), output);
        assertTrue(output.contains("io.stave:stave"), output);
    }

    /** Returns the directory of the application's classes. */
    private String compile(ChildJvm release) throws Exception {
        Path descriptor =
                Files.writeString(directory.resolve("module-info.java"), "module app { requires io.stave.kafka; }");
        Path main = Files.writeString(directory.resolve("Main.java"), APPLICATION);
        String classes = directory.resolve("classes").toString();
        tool(
                "javac",
                "-proc:none",
                "--module-path=" + path(stave, jars(release, REQUIRED)),
                // The test driver shares a package with Kafka Streams.
                "--patch-module=kafka.streams=" + jars(release, TEST_DRIVER),
                "-d",
                classes,
                descriptor.toString(),
                main.toString());
        return classes;
    }

    private static void tool(String name, String... arguments) {
        assertEquals(0, ToolProvider.findFirst(name).orElseThrow().run(System.out, System.err, arguments));
    }

    private static String jars(ChildJvm release, String regex) {
        return release.classPath().stream()
                .filter(jar -> new File(jar).getName().matches(regex))
                .collect(Collectors.joining(File.pathSeparator));
    }

    private static String location(Class<?> type) throws Exception {
        return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI())
                .toString();
    }

    private static String path(String... entries) {
        return String.join(File.pathSeparator, entries);
    }
}
