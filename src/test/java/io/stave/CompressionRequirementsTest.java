package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.luben.zstd.Zstd;
import java.io.ByteArrayInputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.lang.module.ModuleFinder;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import org.agrona.CloseHelper;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the library in a class loader that lacks zstd-jni, or its native library. */
class CompressionRequirementsTest {

    private static final Class<?>[] ALL = {Stave.class, Opener.class, CloseHelper.class, Zstd.class};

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
    private static String open(Path path, String how, Class<?>... libraries) throws Exception {
        return open(path, how, new URLClassLoader(urls(libraries), ClassLoader.getPlatformClassLoader()) {
            @Override
            public URL findResource(String name) {
                return name.contains("libzstd-jni") ? null : super.findResource(name);
            }
        });
    }

    /** Loads all libraries, but fails to unpack the native code while the disk is full. */
    private String openOnFullDisk(String how, BooleanSupplier full) throws Exception {
        return open(directory, how, new URLClassLoader(urls(ALL), ClassLoader.getPlatformClassLoader()) {
            @Override
            public InputStream getResourceAsStream(String name) {
                if (!name.contains("libzstd-jni") || !full.getAsBoolean()) {
                    return super.getResourceAsStream(name);
                }
                return new ByteArrayInputStream(new byte[0]) {
                    @Override
                    public int read(byte[] target) throws IOException {
                        throw new IOException("No space left on device");
                    }
                };
            }
        });
    }

    private static URL[] urls(Class<?>... libraries) throws Exception {
        List<URL> urls = new ArrayList<>();
        for (String entry : ClassPaths.of(libraries).split(File.pathSeparator)) {
            urls.add(Path.of(entry).toUri().toURL());
        }
        return urls.toArray(URL[]::new);
    }

    @SuppressWarnings("unchecked")
    private static String open(Path path, String how, URLClassLoader loader) throws Exception {
        try (loader) {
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
        String message = open(directory, "ZSTD", ALL);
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

    @Test
    void nativeLibraryIsUnpackedElsewhereIfTheTemporaryDirectoryIsFull() throws Exception {
        AtomicInteger attempts = new AtomicInteger();
        assertEquals("opened", openOnFullDisk("ZSTD", () -> attempts.incrementAndGet() == 1));
    }

    @Test
    void reserveMakesRoomForTheNativeLibrary() throws Exception {
        for (String how : List.of("ZSTD", "default")) {
            File reserve =
                    Files.write(directory.resolve("RESERVE"), new byte[4 << 20]).toFile();
            assertEquals("opened", openOnFullDisk(how, () -> reserve.length() > 3 << 20));
        }
        String message = openOnFullDisk("ZSTD", () -> true);
        assertTrue(message.contains("No space left") && message.contains("ZstdTempFolder"), message);
    }

    /** Renames a method that zstd-jni 1.5.2-1 lacks. */
    @Test
    void oldVersionIsRefusedByTheOpen() throws Exception {
        URLClassLoader loader = new URLClassLoader(urls(ALL), ClassLoader.getPlatformClassLoader()) {
            @Override
            protected Class<?> findClass(String name) throws ClassNotFoundException {
                if (!name.endsWith(".ZstdCompressCtx")) {
                    return super.findClass(name);
                }
                try (InputStream code = getResourceAsStream(name.replace('.', '/') + ".class")) {
                    byte[] old = new String(code.readAllBytes(), StandardCharsets.ISO_8859_1)
                            .replace("setMagicless", "notYetExists")
                            .getBytes(StandardCharsets.ISO_8859_1);
                    return defineClass(name, old, 0, old.length);
                } catch (IOException e) {
                    throw new ClassNotFoundException(name, e);
                }
            }
        };
        String message = open(directory.resolve("store"), "ZSTD", loader);
        assertTrue(message.contains("too old") && message.contains("1.5.2-5 or later"), message);
        assertFalse(Files.exists(directory.resolve("store")));
    }

    @Test
    void unresolvedModuleNamesTheRemedy() throws Exception {
        Path[] modulePath = Arrays.stream(ClassPaths.of(Stave.class, CloseHelper.class, Zstd.class)
                        .split(File.pathSeparator))
                .map(Path::of)
                .toArray(Path[]::new);
        ModuleLayer boot = ModuleLayer.boot();
        ModuleLayer layer = boot.defineModulesWithOneLoader(
                boot.configuration().resolve(ModuleFinder.of(modulePath), ModuleFinder.of(), Set.of("io.stave")),
                ClassLoader.getPlatformClassLoader());
        String message = open(directory, "ZSTD", new URLClassLoader(urls(Opener.class), layer.findLoader("io.stave")));
        assertTrue(message.contains("--add-modules com.github.luben.zstd_jni"), message);
    }
}
