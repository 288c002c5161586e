package io.stave.engine;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.TestDepth;
import io.stave.TransactionHandle;
import io.stave.engine.support.Background;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A thread overflows its stack at every depth of a call in turn. That must fail only its own calls. */
class StackOverflowTest {

    private static final byte[] KEY = {1};

    /** Each overflow walks the whole stack. For 256 KiB or more, glibc may reuse a stack of 1 MiB. */
    private static final int STACK_BYTES = 192 << 10;

    @TempDir
    Path path;

    static Stream<Named<Consumer<Stave>>> calls() {
        return Stream.of(
                Named.of("put", store -> store.put(KEY, new byte[500])),
                Named.of("putAsync", store -> store.putAsync(KEY, KEY).join()),
                Named.of("increment", store -> store.increment(new byte[] {2}, 1)),
                Named.of(
                        "transaction",
                        store -> store.runInTransaction(tx -> {
                            tx.put(KEY, Codec.LONG.encode(tx.prefix(KEY).count()));
                        })),
                Named.of("handle", store -> {
                    try (TransactionHandle tx = store.begin()) {
                        tx.put(KEY, tx.get(new byte[] {3}));
                        tx.commit();
                    }
                }),
                Named.of("get", store -> store.get(new byte[] {3})),
                Named.of("snapshot", store -> store.snapshot().close()),
                Named.of("count", store -> store.range(null, null).count()));
    }

    @ParameterizedTest
    @MethodSource("calls")
    void overflowFailsOnlyItsOwnCall(Consumer<Stave> call) throws Exception {
        Stave store =
                Stave.open(path, Options.defaults().durability(Durability.OS).segmentLength(64 << 10));
        store.put(new byte[] {3}, KEY);
        call.accept(store); // FirstCallsTest covers the first
        for (int round = 0; round < TestDepth.repetitions(2, 3); round++) {
            Background.start(() -> onStack(STACK_BYTES, () -> descend(() -> call.accept(store))))
                    .join();
            Background.start(() -> call.accept(store)).join();
        }
        assertEquals(0, store.stats().transactions().open());
        assertEquals(List.of(), store.health().problems());
        Background.start(store::close).join();
        try (Stave reopened = Stave.open(path)) {
            assertArrayEquals(KEY, reopened.get(new byte[] {3}));
        }
    }

    /** Makes the call in the deepest frame, and again in each frame on the way back until it succeeds. */
    private static void descend(Runnable call) {
        try {
            descend(call);
        } catch (StackOverflowError e) {
            call.run();
        }
    }

    @Test
    void threadWithTheSmallestStackCanWrite() throws Exception {
        try (Stave store = Stave.open(path)) {
            store.increment(KEY, 1);
            onStack(1, () -> store.increment(KEY, 1));
            assertEquals(2, Codec.LONG.decode(store.get(KEY)));
        }
    }

    private static void onStack(long bytes, Runnable task) throws Exception {
        FutureTask<Boolean> result = new FutureTask<>(task, true);
        Thread thread = new Thread(null, result, "deep", bytes);
        thread.setDaemon(true);
        thread.start();
        assertTrue(result.get());
    }
}
