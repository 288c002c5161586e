package io.stave.engine.read;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.spi.NonBlockingReads;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class DeferredReadsTest {

    private static final byte[] KEY = {1};

    private volatile Instant now = Instant.ofEpochSecond(1_000);
    private final List<Runnable> queued = new ArrayList<>();
    private final GateDirectory directory = new GateDirectory(new SimulatedDirectory());
    private final Stave store = Engine.open(
            directory, Options.defaults().mergePolicy(MergePolicy.manual()).clock(() -> now), INLINE);
    private final NonBlockingReads reads = ((NonBlockingReads.Source) store).nonBlocking();

    @BeforeEach
    void fill() {
        store.put(KEY, new byte[10]);
        directory.resident(false);
    }

    @AfterEach
    void everyReadHasLeftTheEpoch() {
        runQueued();
        store.close();
        assertEquals(0, directory.mappings());
    }

    private CompletableFuture<Integer> readLength(Executor executor) {
        return reads.readIfCold(KEY, (value, version) -> value.remaining(), executor);
    }

    private void runQueued() {
        queued.forEach(Runnable::run);
        queued.clear();
    }

    @Test
    void readReturnsTheValueAtTheTimeOfTheCallDespiteAMerge() {
        CompletableFuture<Integer> length = readLength(queued::add);
        assertEquals(0, directory.count(FileOp.READ, GateDirectory::segment));
        store.put(KEY, new byte[20]);
        store.merge();
        runQueued();
        assertEquals(10, length.join());
    }

    @Test
    void expiryIsJudgedAtTheTimeOfTheCall() {
        store.put(KEY, new byte[20], WriteOptions.defaults().timeToLive(Duration.ofSeconds(5)));
        CompletableFuture<Integer> before = readLength(queued::add);
        now = now.plusSeconds(5);
        CompletableFuture<Integer> after = readLength(queued::add);
        runQueued();
        assertEquals(20, before.join());
        assertNull(after == null ? store.get(KEY) : after.join()); // the key may have been swept
    }

    @Test
    void cachedRecordIsNeverDeferredAmongColdOnes() {
        for (int i = 0; i < 100; i++) {
            directory.resident(false);
            assertNotNull(readLength(Runnable::run));
            directory.resident(true);
            assertNull(readLength(Runnable::run));
            assertNull(reads.loadIfCold(List.of(KEY), Runnable::run));
        }
    }

    @Test
    void samplingNoticesThatRecordsWereEvicted() {
        directory.resident(true);
        for (int i = 0; i < ColdReads.FIRST_CHECKS; i++) {
            assertNull(readLength(Runnable::run));
        }
        directory.resident(false);
        for (int i = 1; i < ColdReads.SAMPLE_PERIOD; i++) {
            assertNull(readLength(Runnable::run));
        }
        assertNotNull(readLength(Runnable::run));
        assertNotNull(readLength(Runnable::run));
    }

    @Test
    void callerReadsForItselfIfTheExecutorFails() {
        Executor full = task -> {
            throw new RejectedExecutionException();
        };
        Executor withoutThreads = task -> {
            queued.add(task);
            throw new OutOfMemoryError("unable to create native thread");
        };
        for (Executor executor : List.of(full, withoutThreads)) {
            assertNull(readLength(executor));
            assertNull(reads.loadIfCold(List.of(KEY), executor));
        }
    }

    @Test
    void failureCompletesTheFuture() {
        CompletableFuture<Byte> read = reads.readIfCold(KEY, (value, version) -> value.get(99), Runnable::run);
        assertInstanceOf(
                IndexOutOfBoundsException.class,
                assertThrows(CompletionException.class, read::join).getCause());
    }
}
