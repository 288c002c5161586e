package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreListener;
import io.stave.engine.Engine;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.NanoClock;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class InputDeleterTest {

    private final CountDownLatch unmappedInputs = new CountDownLatch(2);

    @Test
    @Timeout(60)
    void slowDeletionDelaysNoMergeAndTheCloseFinishesIt(@TempDir Path path) throws IOException {
        AtomicInteger merges = new AtomicInteger();
        AtomicInteger inputs = new AtomicInteger();
        Options options = Options.defaults()
                .segmentLength(64 << 10)
                .durability(Durability.OS)
                .listener(new StoreListener() {
                    @Override
                    public void merged(MergeReport report) {
                        inputs.addAndGet(report.inputs().size());
                        merges.incrementAndGet();
                    }
                });
        GateDirectory directory = new GateDirectory(RealDirectory.open(path));
        directory.skipSyncs();
        CompletableFuture<Boolean> released = new CompletableFuture<>();
        AtomicInteger deleted = new AtomicInteger();
        directory.rule((operation, name, position, length) -> {
            String thread = Thread.currentThread().getName();
            if (operation == FileOp.DELETE && GateDirectory.segment(name) && !thread.matches("stave-(seal|merge).*")) {
                released.join();
                deleted.incrementAndGet();
            }
        });
        try (Stave store = Engine.open(directory, options, THREADED)) {
            try {
                while (merges.get() < 4 && !Thread.currentThread().isInterrupted()) {
                    store.put(new byte[] {1}, new byte[1000]);
                }
            } finally {
                released.complete(true);
            }
        }
        assertEquals(inputs.get(), deleted.get());
    }

    @Test
    @Timeout(60)
    void deletionIsFollowedByAPauseFourTimesAsLong(@TempDir Path path) throws Exception {
        long deletion = TimeUnit.MILLISECONDS.toNanos(50);
        BlockingQueue<Long> starts = new LinkedBlockingQueue<>();
        try (Stave store = mergingTwoSegments(path, deletion, starts::add)) {
            long first = starts.take();
            long second = starts.take();
            assertTrue(second - first >= 5 * deletion, second - first + " ns");
            assertEquals(1, store.stats().keys());
        }
    }

    @Test
    @Timeout(60)
    void closeEndsAPauseAndDeletesTheRest(@TempDir Path path) throws Exception {
        BlockingQueue<Long> starts = new LinkedBlockingQueue<>();
        try (Stave store = mergingTwoSegments(path, TimeUnit.SECONDS.toNanos(1), starts::add)) {
            starts.take();
            assertEquals(1, store.stats().keys());
        }
        assertEquals(1, starts.size());
    }

    @Test
    @Timeout(60)
    void queuedInputCountsAsPinned(@TempDir Path path) throws Exception {
        CompletableFuture<Boolean> started = new CompletableFuture<>();
        CompletableFuture<Boolean> released = new CompletableFuture<>();
        try (Stave store = mergingTwoSegments(path, 0, start -> {
            started.complete(true);
            released.join();
        })) {
            try {
                started.get();
                unmappedInputs.await();
                Background.await(() -> store.stats().space().pinnedBytes() > 0);
            } finally {
                released.complete(true);
            }
        }
    }

    /** Each deletion of the two inputs reports its start by the store's clock, and then advances that clock. */
    private Stave mergingTwoSegments(Path path, long deletion, LongConsumer starts) throws IOException {
        Options options = Options.defaults().segmentLength(64 << 10).durability(Durability.OS);
        try (Stave store = Stave.open(path, options.mergePolicy(MergePolicy.manual()))) {
            for (int i = 0; i < 100; i++) {
                store.put(new byte[] {1}, new byte[1000]);
            }
        }
        List<String> inputs;
        try (Stream<Path> files = Files.list(path)) {
            inputs = files.map(file -> file.getFileName().toString())
                    .filter(GateDirectory::segment)
                    .toList();
        }
        AtomicLong skipped = new AtomicLong();
        NanoClock clock = new NanoClock() {
            @Override
            public long nanos() {
                return System.nanoTime() + skipped.get();
            }

            @Override
            public void sleep(long nanos) {
                SYSTEM.sleep(nanos);
            }
        };
        GateDirectory directory = new GateDirectory(RealDirectory.open(path));
        directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.RELEASE && inputs.contains(name)) {
                unmappedInputs.countDown();
            } else if (operation == FileOp.DELETE && inputs.contains(name)) {
                starts.accept(clock.nanos());
                skipped.addAndGet(deletion);
            }
        });
        EngineSettings defaults = EngineSettings.DEFAULT;
        EngineSettings settings =
                new EngineSettings(defaults.scheduler(), defaults.imageKeys(), clock, defaults.index());
        return Engine.open(directory, options, settings);
    }
}
