package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.engine.common.SharedHeap;
import io.stave.engine.support.Background;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the merges of several stores in a JVM with a small heap. */
@Tag("long")
class SharedMergeHeapTest {

    private static final Options MANUAL =
            Options.defaults().durability(Durability.OS).mergePolicy(MergePolicy.manual());

    @TempDir
    Path path;

    @ParameterizedTest
    @ValueSource(strings = {"concurrentMergesFit", "pacedMergeDelaysNoOtherStore", "closeCancelsAWaitingMerge"})
    void inSmallHeap(String scenario) throws Exception {
        Process child = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx32m",
                        "-XX:+UseSerialGC",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Scenarios.class.getName(),
                        scenario,
                        path.toString())
                .inheritIO()
                .start();
        try {
            assertTrue(child.waitFor(5, TimeUnit.MINUTES), "the scenario hangs");
        } finally {
            child.destroyForcibly();
        }
        assertEquals(0, child.exitValue());
    }

    static final class Scenarios {

        private Scenarios() {}

        public static void main(String[] arguments) throws Exception {
            Scenarios.class.getDeclaredMethod(arguments[0], Path.class).invoke(null, Path.of(arguments[1]));
        }

        /** Creates a store with a third of garbage, whose merge takes the whole budget. */
        private static Path fill(Path directory) {
            int keys = 100_000;
            try (Stave store = Stave.open(directory, MANUAL)) {
                for (int i = 0; i < keys * 3 / 2; i++) {
                    long key = i < keys ? i : 2 * (i - keys);
                    store.put(ByteBuffer.allocate(8).putLong(key).array(), new byte[8]);
                }
            }
            return directory;
        }

        private static Path copy(Path from, String name) throws Exception {
            Path to = Files.createDirectory(from.resolveSibling(name));
            try (Stream<Path> files = Files.list(from)) {
                for (Path file : files.toList()) {
                    Files.copy(file, to.resolve(file.getFileName()));
                }
            }
            return to;
        }

        static void concurrentMergesFit(Path path) throws Exception {
            Path original = fill(path.resolve("original"));
            List<Stave> stores = new ArrayList<>();
            for (int i = 0; i < 14; i++) {
                stores.add(Stave.open(copy(original, "copy" + i), MANUAL));
                stores.get(i).stats(); // waits for the keydir
            }
            List<Background<MergeReport>> merges = stores.stream()
                    .map(store -> Background.<MergeReport>run(store::merge))
                    .toList();
            for (Background<MergeReport> merge : merges) {
                assertFalse(merge.join().isEmpty());
            }
        }

        static void pacedMergeDelaysNoOtherStore(Path path) throws Exception {
            Path original = fill(path.resolve("original"));
            MergePolicy slow = MergePolicy.automatic().deadBytes(1 << 20).bytesPerSecond(1024);
            try (Stave paced = Stave.open(copy(original, "paced"), MANUAL.mergePolicy(slow))) {
                Background.await(() -> paced.stats().merges().running());
                fill(path.resolve("other"));
                try (Stave store = Stave.open(original, MANUAL)) {
                    assertFalse(store.merge().isEmpty());
                }
            }
        }

        static void closeCancelsAWaitingMerge(Path path) throws Exception {
            Stave store = Stave.open(path, MANUAL);
            store.put(new byte[1], new byte[1]);
            store.put(new byte[1], new byte[1]);
            try (SharedHeap.Lease all = SharedHeap.MERGES.acquire(Integer.MAX_VALUE)) {
                Background<MergeReport> merge = Background.run(store::merge);
                Background.await(() -> {
                    all.progressed();
                    return all.isAwaited();
                });
                Background<Boolean> close = Background.start(store::close);
                Background.await(() -> {
                    all.progressed();
                    return close.done();
                });
                assertThrows(StoreClosedException.class, merge::join);
            }
        }
    }
}
