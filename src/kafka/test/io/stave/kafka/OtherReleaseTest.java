package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.PrintWriter;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

/** Runs the compiled adapter on another release of Kafka Streams, by default the oldest. */
class OtherReleaseTest {
    private static final String CONTRACT = "org.apache.kafka.streams.state.internals.Stave%sContractTest";

    @TempDir
    Path directory;

    @Test
    void passesKafkasContractTestsAndThePortableTests() throws Exception {
        ChildJvm.other()
                .run(
                        directory,
                        0,
                        Runner.class,
                        CONTRACT.formatted("KeyValue"),
                        CONTRACT.formatted("Window"),
                        CONTRACT.formatted("Session"),
                        PortableTest.class.getName(),
                        PortableSessionsTest.class.getName(),
                        PortableCloseTest.class.getName(),
                        PortableRestartTest.class.getName());
    }

    @Test
    void applicationCompilesAgainstIt() throws Exception {
        Path source = Files.writeString(
                directory.resolve("Application.java"),
                "class Application { Object store = io.stave.kafka.StaveStores.persistentKeyValueStore(\"s\"); }");
        String classPath = String.join(File.pathSeparator, ChildJvm.other().classPath());
        assertEquals(
                0,
                javax.tools.ToolProvider.getSystemJavaCompiler()
                        .run(null, null, null, "-proc:none", "-cp", classPath, source.toString()));
    }

    /** Kafka 3.8 is simulated by hiding a class that 3.9 added. */
    @Test
    void olderReleaseIsRefusedWithTheSupportedOnes() throws Exception {
        List<URL> urls = new ArrayList<>();
        for (String entry : ChildJvm.current().classPath()) {
            urls.add(Path.of(entry).toUri().toURL());
        }
        try (URLClassLoader loader =
                new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader()) {
                    @Override
                    protected Class<?> findClass(String name) throws ClassNotFoundException {
                        return super.findClass(name.endsWith(".ProcessingExceptionHandler") ? "absent" : name);
                    }
                }) {
            Class<?> suppliers = loader.loadClass(StaveStoreSuppliers.class.getName());
            Throwable refused = assertThrows(
                            InvocationTargetException.class,
                            () -> suppliers.getConstructor().newInstance())
                    .getCause();
            assertTrue(refused.getMessage().contains("Kafka Streams 3.9 to 4.4"), refused.toString());
        }
    }

    @ParameterizedTest
    @CsvSource({"3.9.2,false", "4.4.7,false", "8.4.0-ccs,false", "unknown,false", "4.10.0,true", "5.0.0,true"})
    void newerReleaseIsRecognized(String version, boolean newer) {
        assertEquals(newer, KafkaRelease.isNewer(version));
    }

    /** Runs the test classes that are its arguments. */
    static final class Runner {
        public static void main(String[] classes) {
            SummaryGeneratingListener listener = new SummaryGeneratingListener();
            LauncherFactory.create()
                    .execute(
                            LauncherDiscoveryRequestBuilder.request()
                                    .selectors(Stream.of(classes)
                                            .map(DiscoverySelectors::selectClass)
                                            .toList())
                                    .build(),
                            listener);
            TestExecutionSummary summary = listener.getSummary();
            summary.printFailuresTo(new PrintWriter(System.out, true), 12);
            System.exit(summary.getTotalFailureCount() == 0 && summary.getTestsSucceededCount() > 0 ? 0 : 1);
        }
    }
}
