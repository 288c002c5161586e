package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.spi.ToolProvider;
import java.util.stream.Stream;
import org.agrona.BitUtil;
import org.apache.felix.framework.FrameworkFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.osgi.framework.Bundle;
import org.osgi.framework.BundleContext;
import org.osgi.framework.launch.Framework;
import org.osgi.framework.wiring.BundleWiring;

/** Starts the packaged jar in Apache Felix, next to an Agrona that is wrapped as the reference says. */
class OsgiIT {

    @TempDir
    Path root;

    @Test
    void bundleStartsAndStoresAKey() throws Exception {
        Path jar = libraryJar();
        Framework felix = new FrameworkFactory()
                .newFramework(Map.of(
                        "org.osgi.framework.storage",
                        root.resolve("cache").toString(),
                        "felix.service.urlhandlers",
                        "false"));
        felix.start();
        try {
            BundleContext container = felix.getBundleContext();
            container.installBundle(wrappedAgrona().toUri().toString());
            Bundle bundle = container.installBundle(jar.toUri().toString());
            bundle.start();
            assertEquals(
                    List.of("io.stave", "io.stave.backup", "io.stave.cache", "io.stave.metrics", "io.stave.spring"),
                    bundle.adapt(BundleWiring.class).getCapabilities("osgi.wiring.package").stream()
                            .map(exported -> exported.getAttributes().get("osgi.wiring.package"))
                            .toList());
            assertThrows(ClassNotFoundException.class, () -> bundle.loadClass(Test.class.getName()));
            storeAKey(bundle.loadClass(Stave.class.getName()));
        } finally {
            felix.stop();
            felix.waitForStop(0);
        }
    }

    private void storeAKey(Class<?> stave) throws Exception {
        byte[] key = {1};
        byte[] value = {2};
        try (AutoCloseable store =
                (AutoCloseable) stave.getMethod("open", Path.class).invoke(null, root.resolve("store"))) {
            stave.getMethod("put", byte[].class, byte[].class).invoke(store, key, key);
            stave.getMethod("put", byte[].class, byte[].class).invoke(store, key, value);
            stave.getMethod("merge").invoke(store);
            assertEquals(1L, stave.getMethod("size").invoke(store));
        }
        try (ReadOnlyStave outside = Stave.openReadOnly(root.resolve("store"))) {
            assertArrayEquals(value, outside.get(key));
        }
    }

    private Path wrappedAgrona() throws Exception {
        Matcher headers = Pattern.compile("(?s)```\n(Bundle-ManifestVersion.*?)```")
                .matcher(Files.readString(Path.of("docs/reference/RUNTIME.md")));
        Path manifest = Files.writeString(root.resolve("agrona.mf"), headers.find() ? headers.group(1) : "");
        Path original = Path.of(BitUtil.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        Path copy = Files.copy(original, root.resolve("agrona.jar"));
        String[] arguments = {"--update", "--file", copy.toString(), "--manifest", manifest.toString()};
        assertEquals(0, ToolProvider.findFirst("jar").orElseThrow().run(System.out, System.err, arguments));
        return copy;
    }

    private static Path libraryJar() throws IOException {
        try (Stream<Path> files = Files.list(Path.of("target"))) {
            Path built = files.filter(file -> file.getFileName().toString().matches("stave-[0-9.]+(-SNAPSHOT)?\\.jar"))
                    .max(Comparator.comparing(file -> file.toFile().lastModified()))
                    .orElse(null);
            assumeTrue(built != null, "SKIPPED: run 'mvn package' to build the jars");
            return built;
        }
    }
}
