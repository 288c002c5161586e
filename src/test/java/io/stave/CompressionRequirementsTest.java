package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.luben.zstd.Zstd;
import io.stave.engine.Engine;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.WritableFile;
import java.io.File;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.module.ModuleFinder;
import java.net.MalformedURLException;
import java.net.URL;
import java.net.URLClassLoader;
import java.net.URLConnection;
import java.net.URLStreamHandler;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import org.agrona.CloseHelper;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.commons.JUnitException;
import org.opentest4j.AssertionFailedError;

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

    private String openOnFullDisk(String how, BooleanSupplier full) throws Exception {
        return open(directory, how, failingToUnpack(NoSpaceException.NO_SPACE, full));
    }

    /** Loads all libraries, but fails to unpack the native code while {@code failing} holds. */
    private static URLClassLoader failingToUnpack(String reason, BooleanSupplier failing) throws Exception {
        URL[] classPath = urls(
                Stave.class,
                Opener.class,
                CloseHelper.class,
                Zstd.class,
                Test.class,
                AssertionFailedError.class,
                JUnitException.class);
        return new URLClassLoader(classPath, ClassLoader.getPlatformClassLoader()) {
            @Override
            public URL findResource(String name) {
                URL resource = super.findResource(name);
                try {
                    return name.contains("libzstd-jni")
                            ? new URL(null, "failing:" + name, failingReads(resource, reason, failing))
                            : resource;
                } catch (MalformedURLException e) {
                    throw new AssertionError(e);
                }
            }
        };
    }

    private static URLStreamHandler failingReads(URL resource, String reason, BooleanSupplier failing) {
        return new URLStreamHandler() {
            @Override
            protected URLConnection openConnection(URL url) {
                return new URLConnection(url) {
                    @Override
                    public void connect() {}

                    @Override
                    public InputStream getInputStream() throws IOException {
                        return new FilterInputStream(resource.openStream()) {
                            @Override
                            public int read(byte[] target) throws IOException {
                                if (failing.getAsBoolean()) {
                                    throw new IOException(reason);
                                }
                                return super.read(target);
                            }
                        };
                    }
                };
            }
        };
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

    /** Whether zstd-jni has created its temporary file in the test's directory. */
    private boolean unpacksIntoDirectory() {
        return directory.toFile().list((parent, name) -> name.startsWith("libzstd-jni")).length > 0;
    }

    /** As in a container with a read-only root. */
    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "a loaded library cannot be deleted")
    void writerUnpacksIntoItsStoreIfNoOtherDirectoryIsWritable() throws Exception {
        BooleanSupplier elsewhere = () -> !unpacksIntoDirectory();
        String readOnly = "Read-only file system";
        assertEquals("opened", open(directory.resolve("new"), "ZSTD", failingToUnpack(readOnly, elsewhere)));
        assertEquals("opened", new Opener().apply(directory, "ZSTD"));
        assertTrue(open(directory, "read-only", failingToUnpack(readOnly, elsewhere))
                .contains(readOnly));
        assertEquals("opened", open(directory, "default", failingToUnpack(readOnly, elsewhere)));
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "a loaded library cannot be deleted")
    void copiesThatKilledProcessesLeftAreDeleted() throws Exception {
        Path store = Files.createDirectory(directory.resolve("store"));
        String left = "libzstd-jni-1.5.7-281234567890123456789.so";
        Path recent = Files.createFile(directory.resolve(left.replace("789", "000")));
        Path installed = directory.resolve("libzstd-jni-1.5.7-28.so");
        for (Path file : List.of(store.resolve(left), directory.resolve(left), installed)) {
            Files.setLastModifiedTime(Files.createFile(file), FileTime.fromMillis(0));
        }
        BooleanSupplier elsewhere = () ->
                store.toFile().list((parent, name) -> name.startsWith("libzstd-jni") && !name.equals(left)).length == 0;
        assertEquals("opened", open(store, "ZSTD", failingToUnpack("Read-only file system", elsewhere)));
        assertFalse(Files.exists(store.resolve(left)) || Files.exists(directory.resolve(left)));
        assertTrue(Files.exists(recent) && Files.exists(installed));
    }

    @Test
    void otherUnpackFailuresFailTheOpen() throws Exception {
        String message = open(directory, "ZSTD", failingToUnpack("Permission denied", () -> true));
        assertTrue(message.contains("Permission denied") && message.contains("ZstdTempFolder"), message);
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {"onlyCompressedReadsFail", "firstReadUsesTheReserve", "smallReserveIsKeptForDeletes"})
    void withoutRoomForTheNativeLibrary(String scenario) throws Exception {
        try (Stave store = Stave.open(directory, FullDisk.OPTIONS)) {
            for (byte key = 0; key < 3; key++) {
                store.put(new byte[] {key}, new byte[1000]);
            }
            store.merge();
        }
        AtomicReference<BooleanSupplier> full = new AtomicReference<>(() -> true);
        try (URLClassLoader loader =
                failingToUnpack(NoSpaceException.NO_SPACE, () -> full.get().getAsBoolean())) {
            loader.loadClass(FullDisk.class.getName())
                    .getMethod(scenario, Path.class, AtomicReference.class)
                    .invoke(null, directory, full);
        }
    }

    /** Scenarios for a class loader that cannot unpack zstd-jni while {@code full} holds. */
    public static final class FullDisk {
        static final Options OPTIONS =
                Options.defaults().compression(Compression.ZSTD).mergePolicy(MergePolicy.manual());
        private static final byte[] KEY = {0};

        public static void onlyCompressedReadsFail(Path path, AtomicReference<BooleanSupplier> full) {
            Stave.openReadOnly(path).close();
            try (Stave store = Stave.open(path, OPTIONS)) {
                assertTrue(store.health().describe().contains("zstd-jni"));
                assertThrows(CompressionUnavailableException.class, () -> store.get(KEY));
                store.delete(new byte[] {1});
                store.put(new byte[] {2}, new byte[500]);
                assertThrows(StoreFullException.class, store::merge); // the new value stays uncompressed
                assertTrue(store.stats().segments().stream().allMatch(segment -> segment.deadBytes() == 0));
                assertArrayEquals(new byte[500], store.get(new byte[] {2}));

                full.set(() -> false);
                assertFalse(store.merge().isEmpty());
                assertArrayEquals(new byte[1000], store.get(KEY));
                assertEquals(2, store.stats().keys());
                assertFalse(store.health().describe().contains("zstd-jni"));
            }
        }

        public static void firstReadUsesTheReserve(Path path, AtomicReference<BooleanSupplier> full)
                throws IOException {
            SimulatedDirectory disk = copy(path, 64 << 20);
            try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
                int reserve = reserveLength(disk);
                full.set(() -> reserveLength(disk) > reserve - (1 << 20));
                assertArrayEquals(new byte[1000], store.get(KEY));
            }
        }

        public static void smallReserveIsKeptForDeletes(Path path, AtomicReference<BooleanSupplier> full)
                throws IOException {
            SimulatedDirectory disk = copy(path, 8 << 20);
            try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
                int reserve = reserveLength(disk);
                assertThrows(CompressionUnavailableException.class, () -> store.get(KEY));
                assertEquals(reserve, reserveLength(disk));
                full.set(() -> false);
                assertArrayEquals(new byte[1000], store.get(KEY));
            }
        }

        private static int reserveLength(SimulatedDirectory disk) {
            return assertDoesNotThrow(() -> disk.content("RESERVE")).length;
        }

        private static SimulatedDirectory copy(Path path, long capacity) throws IOException {
            SimulatedDirectory disk = new SimulatedDirectory();
            disk.capacity(capacity);
            try (DirectoryStream<Path> files = Files.newDirectoryStream(path, "{MANIFEST,0*}")) {
                for (Path file : files) {
                    try (WritableFile copy = disk.create(file.getFileName().toString())) {
                        copy.write(ByteBuffer.wrap(Files.readAllBytes(file)), 0);
                    }
                }
            }
            return disk;
        }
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
