package io.stave.engine;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BlobReader;
import io.stave.Changes;
import io.stave.CheckpointOptions;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import java.io.IOException;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs stores in a JVM that has little direct memory and cannot trigger a garbage collection to reclaim it. */
@Tag("long")
class DirectMemoryTest {

    private static final Options OPTIONS = Options.defaults()
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual())
            .blobThreshold(4 << 20);

    @TempDir
    Path path;

    @Test
    void repeatedOperationsLeaveNoNativeMemoryBehind() throws Exception {
        // The young generation is large, so that collections are too rare to hide a leak.
        run(Repeated.class, "-Xmx512m", "-Xmn384m");
    }

    @Test
    void manyIdleStoresFitIntoASmallJvm() throws Exception {
        run(ManyStores.class, "-Xmx32m");
    }

    @Test
    void idleThreadsKeepNoDirectMemory() throws Exception {
        run(ManyThreads.class, "-Xmx64m");
    }

    private void run(Class<?> program, String... flags) throws Exception {
        Path output = path.resolve("output");
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of("-XX:+DisableExplicitGC", "-XX:MaxDirectMemorySize=4m", "-XX:TieredStopAtLevel=1"));
        command.addAll(List.of(flags));
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), program.getName(), path.toString()));
        Process child = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertTrue(child.waitFor(600, TimeUnit.SECONDS));
            assertEquals(0, child.exitValue(), Files.readString(output));
        } finally {
            child.destroyForcibly();
        }
    }

    private static byte[] key(int i) {
        return ("key " + i).getBytes(UTF_8);
    }

    private static void fill(Stave store, int keys) {
        Batch batch = new Batch();
        for (int i = 0; i < keys; i++) {
            batch.put(key(i), new byte[1000]);
        }
        store.apply(batch);
        store.sync();
    }

    private static BufferPoolMXBean pool(String name) {
        return ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
                .filter(pool -> pool.getName().equals(name))
                .findFirst()
                .orElseThrow();
    }

    static final class Repeated {

        private Repeated() {}

        public static void main(String[] arguments) throws Exception {
            Path base = Path.of(arguments[0]);
            for (int round = 0; round < 4; round++) {
                try (Stave store = Stave.open(base.resolve("store"), OPTIONS)) {
                    fill(store, 1500);
                    follow(store, base.resolve("store"));
                    abandonCursors(store);
                    transfer(store, 3 << 20, base.resolve("copy"));
                    transfer(store, 5 << 20, base.resolve("copy"));
                    store.merge();
                    store.checkpoint(
                            base.resolve("checkpoint"),
                            CheckpointOptions.defaults().link(false));
                }
                assertEquals(0, pool("mapped").getCount(), "mappings after the close");
            }
            long used = pool("direct").getMemoryUsed();
            assertTrue(used < 3 << 20, used + " bytes, of which 2 MiB are the shared zeros");
        }

        private static void follow(Stave store, Path directory) {
            long version = store.put(key(0), new byte[1]);
            try (Changes.Cursor changes = store.changes(new byte[0]).after(version);
                    ReadOnlyStave reader = Stave.openReadOnly(directory)) {
                for (int i = 0; i < 10; i++) {
                    store.put(key(i), new byte[500]);
                    store.sync();
                    assertNotNull(changes.next(Duration.ofMinutes(5)));
                    reader.refresh();
                    assertTrue(reader.prefix(key(i)).entries().hasNext());
                }
            }
        }

        private static void abandonCursors(Stave store) {
            for (int i = 0; i < 10; i++) {
                try (Snapshot snapshot = store.snapshot()) {
                    store.put(key(i), new byte[500]);
                    assertNotNull(snapshot.get(key(1400)));
                    assertTrue(snapshot.entriesInDiskOrder(new byte[0], Snapshot.Position.START)
                            .hasNext());
                    assertTrue(snapshot.keysInDiskOrder(new byte[0], Snapshot.Position.START)
                            .hasNext());
                    assertTrue(store.prefix(key(i)).entries().hasNext());
                }
            }
        }

        private static void transfer(Stave store, int length, Path target) throws IOException {
            store.put(key(-1), new byte[length]);
            assertEquals(length, store.get(key(-1)).length);
            try (BlobReader value = store.openReader(key(-1));
                    FileChannel channel = FileChannel.open(target, CREATE, WRITE)) {
                assertEquals(length, value.transferTo(0, length, channel));
            }
        }
    }

    static final class ManyThreads {

        private static final int THREADS = 100;

        private ManyThreads() {}

        public static void main(String[] arguments) throws Exception {
            ExecutorService threads = Executors.newFixedThreadPool(THREADS);
            try (Stave store = Stave.open(Path.of(arguments[0], "store"), OPTIONS)) {
                // Each task starts another thread, which then stays alive.
                for (int i = 0; i < THREADS; i++) {
                    threads.submit(() -> store.put(key(0), new byte[150_000])).get();
                }
            } finally {
                threads.shutdown();
            }
        }
    }

    static final class ManyStores {

        private static final int STORES = 40;

        private ManyStores() {}

        public static void main(String[] arguments) {
            List<Stave> stores = new ArrayList<>();
            for (int i = 0; i < STORES; i++) {
                Stave store = Stave.open(Path.of(arguments[0], "store-" + i), OPTIONS);
                stores.add(store);
                fill(store, 500);
                fill(store, 500);
                assertTrue(store.prefix(key(1)).entries().hasNext());
            }
            stores.forEach(Stave::close);
        }
    }
}
