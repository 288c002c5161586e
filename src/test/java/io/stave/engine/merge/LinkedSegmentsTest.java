package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests merges on a small volume that also holds hard links to the store's files (I8). */
@Tag("long")
@ExtendWith(QuietLog.class)
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "Java reports no link counts")
class LinkedSegmentsTest {

    private static final long VOLUME = 8 << 20;
    private static final int KEYS = 520;
    private static final byte[] VALUE = new byte[8000];
    private static final String HELD = "Hard links, such as those of a checkpoint, hold";

    @TempDir
    Path volume;

    private final SplittableRandom random = new SplittableRandom(1);

    /** Opens a store that takes half of the volume, and links to its files. */
    private Stave openWithLinks(MergePolicy policy) throws IOException {
        Options options = Options.defaults().durability(Durability.OS).mergePolicy(policy);
        try (Stave store = Engine.open(smallDirectory(), options, INLINE)) {
            for (int i = 0; i < KEYS; i++) {
                store.put(key(i), VALUE);
            }
        }
        link();
        return Engine.open(smallDirectory(), options, INLINE);
    }

    /** A real directory whose free space is what the files leave of {@link #VOLUME}. */
    private StoreDirectory smallDirectory() throws IOException {
        StoreDirectory real = RealDirectory.create(volume.resolve("store"));
        return (StoreDirectory) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {StoreDirectory.class}, (proxy, method, arguments) -> {
                    try {
                        return switch (method.getName()) {
                            case "totalBytes" -> VOLUME;
                            case "usableBytes", "freeBytes" -> free();
                            default -> method.invoke(real, arguments);
                        };
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
    }

    private long free() throws IOException {
        Map<Object, Long> lengths = new HashMap<>();
        for (String directory : List.of("store", "links")) {
            for (Path file : files(directory)) {
                BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
                lengths.put(attributes.fileKey(), attributes.size());
            }
        }
        return Math.max(
                0, VOLUME - lengths.values().stream().mapToLong(Long::longValue).sum());
    }

    private List<Path> files(String directory) throws IOException {
        try (Stream<Path> files = Files.list(Files.createDirectories(volume.resolve(directory)))) {
            return files.toList();
        }
    }

    /** Links the sealed segments and their hints, as a checkpoint does. */
    private void link() throws IOException {
        for (Path hint : files("store")) {
            String name = hint.getFileName().toString();
            if (name.endsWith(".hint")) {
                for (String each : List.of(name, name.replace(".hint", ".seg"))) {
                    Files.createLink(volume.resolve("links").resolve(each), hint.resolveSibling(each));
                }
            }
        }
    }

    private void unlink() throws IOException {
        for (Path link : files("links")) {
            Files.delete(link);
        }
    }

    private static byte[] key(int number) {
        return ("key" + number).getBytes();
    }

    private void overwrite(Stave store, int times) {
        for (int i = 0; i < times; i++) {
            store.put(key(random.nextInt(KEYS)), VALUE);
            while (i % 10 == 0 && StoreInternals.backgroundMerge(store).work() == 0) {}
        }
    }

    @Test
    void backgroundMergesLeaveRoomForPuts() throws IOException {
        try (Stave store = openWithLinks(MergePolicy.automatic())) {
            overwrite(store, 300);
            long before = store.stats().space().deadBytes();
            unlink();
            overwrite(store, 1);
            assertTrue(store.stats().space().deadBytes() < before, "merging continues without the links");
        }
    }

    @Test
    void garbageStaysBoundedIfLinksAreRenewed() throws IOException {
        try (Stave store = openWithLinks(MergePolicy.automatic())) {
            for (int checkpoint = 0; checkpoint < 20; checkpoint++) {
                overwrite(store, 30);
                unlink();
                link();
            }
            assertTrue(store.stats().space().amplification() < 1.6);
        }
    }

    @Test
    void fullStoreNamesTheLinksAndStillDeletes() throws IOException {
        try (Stave store = openWithLinks(MergePolicy.manual())) {
            String refusal = assertThrows(StoreFullException.class, () -> overwrite(store, KEYS))
                    .getMessage();
            assertTrue(refusal.contains(HELD) && !refusal.contains("delete keys and merge"), refusal);
            assertTrue(store.health().describe().contains(HELD));
            assertTrue(store.stats().space().linkedBytes() > (long) KEYS * VALUE.length);

            long free = free();
            String merge = assertThrows(StoreFullException.class, store::merge).getMessage();
            assertTrue(merge.contains(HELD), merge);
            assertTrue(free() > free, "only unlinked segments are merged");
            for (int i = 0; i < KEYS; i += 2) {
                store.delete(key(i));
            }

            unlink();
            Background.await(() -> store.stats().space().linkedBytes() == 0);
            assertFalse(store.merge().isEmpty());
            overwrite(store, 10);
        }
    }

    @Test
    void manualMergeCopiesLinkedSegmentsIfAllFit() throws IOException {
        try (Stave store = openWithLinks(MergePolicy.manual())) {
            for (int i = 0; i < KEYS; i += 2) {
                store.delete(key(i));
            }
            store.merge();
            assertEquals(0, store.stats().space().deadBytes());
        }
    }

    @Test
    void readerAndErrorOfTheFileSystemNameTheLinksToo() throws IOException {
        openWithLinks(MergePolicy.manual()).close();
        try (ReadOnlyStave reader = Stave.openReadOnly(volume.resolve("store"))) {
            assertTrue(reader.stats().space().linkedBytes() > KEYS * VALUE.length);
        }
        GateDirectory directory = new GateDirectory(RealDirectory.open(volume.resolve("store")));
        try (Stave store = Engine.open(directory, Options.defaults(), INLINE)) {
            store.put(key(0), VALUE);
            var full = directory.fail(
                    GateDirectory.FileOp.WRITE, GateDirectory::segment, new NoSpaceException("segment", "full"));
            String message = assertThrows(StoreFullException.class, () -> store.put(key(0), VALUE))
                    .getMessage();
            directory.remove(full);
            assertTrue(message.contains("appending") && message.contains(HELD), message);
        }
    }
}
