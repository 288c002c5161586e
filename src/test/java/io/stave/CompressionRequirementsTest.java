package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.luben.zstd.Zstd;
import java.io.File;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import org.agrona.CloseHelper;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the library in a class loader that lacks zstd-jni, or its native library. */
class CompressionRequirementsTest {

    @TempDir
    Path directory;

    /** Opens a store as told, and returns "opened" or the exception. */
    public static final class Opener implements BiFunction<Path, String, String> {
        @Override
        public String apply(Path path, String how) {
            try {
                if (how.equals("read-only")) {
                    Stave.openReadOnly(path).close();
                    return "opened";
                }
                Options options = Options.defaults();
                try (Stave store = Stave.open(
                        path, how.equals("default") ? options : options.compression(Compression.valueOf(how)))) {
                    store.put(new byte[1], new byte[100]);
                    store.put(new byte[1], new byte[200]);
                    return store.merge().isEmpty() ? "not merged" : "opened";
                }
            } catch (CompressionUnavailableException e) {
                return e.getMessage();
            }
        }
    }

    private static String openWithoutZstd(Path path, String how) throws Exception {
        return open(path, how, Stave.class, Opener.class, CloseHelper.class);
    }

    /** Loads the libraries that contain these classes, but hides zstd-jni's native code. */
    @SuppressWarnings("unchecked")
    private static String open(Path path, String how, Class<?>... libraries) throws Exception {
        List<URL> urls = new ArrayList<>();
        for (String entry : ClassPaths.of(libraries).split(File.pathSeparator)) {
            urls.add(Path.of(entry).toUri().toURL());
        }
        try (URLClassLoader loader =
                new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader()) {
                    @Override
                    public URL findResource(String name) {
                        return name.contains("libzstd-jni") ? null : super.findResource(name);
                    }
                }) {
            Object opener =
                    loader.loadClass(Opener.class.getName()).getConstructor().newInstance();
            return ((BiFunction<Path, String, String>) opener).apply(path, how);
        }
    }

    @Test
    void uncompressedStoreDoesNotNeedIt() throws Exception {
        for (String how : List.of("default", "NONE", "read-only")) {
            assertEquals("opened", openWithoutZstd(directory, how));
        }
    }

    @Test
    void optionNamesTheDependencyAndCreatesNothing() throws Exception {
        String message = openWithoutZstd(directory.resolve("store"), "ZSTD");
        assertTrue(message.contains("com.github.luben:zstd-jni"), message);
        assertFalse(Files.exists(directory.resolve("store")));
    }

    @Test
    void unloadableNativeLibraryIsNotReportedAsAMissingDependency() throws Exception {
        String message = open(directory, "ZSTD", Stave.class, Opener.class, CloseHelper.class, Zstd.class);
        assertTrue(message.contains("cannot load its native library") && message.contains("ZstdTempFolder"), message);
        assertFalse(message.contains("Add the dependency"), message);
    }

    @Test
    void compressedStoreNamesTheDependencyAndIsUnchanged() throws Exception {
        assertEquals("opened", new Opener().apply(directory, "ZSTD"));
        byte[] manifest = Files.readAllBytes(directory.resolve("MANIFEST"));
        for (String how : List.of("default", "NONE", "read-only")) {
            String message = openWithoutZstd(directory, how);
            assertTrue(message.contains("has compressed segments") && message.contains("zstd-jni"), message);
            assertArrayEquals(manifest, Files.readAllBytes(directory.resolve("MANIFEST")));
        }
        Stave.open(directory).close(); // the lock was released
    }
}
