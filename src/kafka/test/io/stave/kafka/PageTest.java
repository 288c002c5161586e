package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.TestInputTopic;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.TopologyTestDriver;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks docs/kafka/README.md against the code. */
class PageTest {
    private static final Path PAGE = Path.of("docs/kafka/README.md");

    @TempDir
    Path directory;

    @Test
    void exampleCompilesAndCountsInStave() throws Exception {
        Matcher example = Pattern.compile("(?s)```java\n(.*?)```").matcher(Files.readString(PAGE));
        assertTrue(example.find());
        Path source = Files.writeString(directory.resolve("Visits.java"), example.group(1));
        assertTrue(example.find());
        Path setter = Files.writeString(directory.resolve("StoreOptions.java"), example.group(1));
        String classPath = System.getProperty("java.class.path");
        assertEquals(
                0,
                ToolProvider.getSystemJavaCompiler()
                        .run(null, null, null, "-proc:none", "-cp", classPath, source.toString(), setter.toString()));

        try (URLClassLoader loader = new URLClassLoader(
                new URL[] {directory.toUri().toURL()}, getClass().getClassLoader())) {
            Class<?> visits = loader.loadClass("Visits");
            Properties config = (Properties) visits.getMethod("config").invoke(null);
            config.put(StreamsConfig.STATE_DIR_CONFIG, directory.toString());
            config.put("stave.config.setter", loader.loadClass("StoreOptions"));
            try (TopologyTestDriver driver = new TopologyTestDriver(
                    (Topology) visits.getMethod("topology").invoke(null), config)) {
                TestInputTopic<String, String> input =
                        driver.createInputTopic("visits", new StringSerializer(), new StringSerializer());
                input.pipeInput("/home", "ada");
                input.pipeInput("/home", "bob");
                assertEquals(
                        2L,
                        driver.<String, Long>getKeyValueStore("visits-per-page").get("/home"));
                assertTrue(Files.isDirectory(directory.resolve("visits/0_0/visits-per-page@stave")));
            }
        }
    }

    @Test
    void pageNamesEveryMetric() throws IOException {
        String page = Files.readString(PAGE);
        try (TestTask task = new TestTask(directory)) {
            task.keyValues("store");
            List<String> names = task.context.metrics().metrics().keySet().stream()
                    .map(MetricName::name)
                    .filter(name -> name.startsWith("stave-"))
                    .toList();
            assertFalse(names.isEmpty());
            assertEquals(
                    List.of(),
                    names.stream()
                            .filter(name -> !page.contains("`" + name + "`"))
                            .toList());
        }
    }
}
