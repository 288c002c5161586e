package io.stave.server.replica;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.read.ReadOverlap;
import io.stave.engine.spi.NonBlockingReads;
import io.stave.engine.support.GateDirectory;
import io.stave.server.cluster.TestNodes;
import io.stave.server.service.Command;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ColdReplicaTest {

    private static NamespacedKey key(int i) {
        return NamespacedKey.of(Namespace.DEFAULT, new byte[] {(byte) i});
    }

    @Test
    void readOfSeveralKeysOverlapsItsDiskReads() {
        GateDirectory directory = new GateDirectory(new SimulatedDirectory());
        directory.resident(false);
        Stave store = Engine.open(directory, Options.defaults(), INLINE);
        try (LocalReplica replica =
                new LocalReplica(() -> store, unused -> new CompletableFuture<>(), Runnable::run, Map.of())) {
            for (int i = 0; i < 3; i++) {
                replica.apply(ServiceTransaction.of(new Command.Put(key(i), new byte[10_000])), 1);
            }
            replica.commit();
            assertNotNull(replica.get(key(1)));
            List<Command> gets = List.of(new Command.Get(key(0)), new Command.Get(key(9)), new Command.Get(key(2)));
            ReadOverlap.assertAtLeast(2, directory, () -> {
                List<Result> results = replica.get(new ServiceTransaction(gets, List.of(), false, null), 1)
                        .results();
                assertEquals(
                        List.of(true, false, true),
                        results.stream().map(Result::done).toList());
            });
        }
    }

    @Test
    void coldReadsCopyOnlyAsManyValuesAsThePoolAllows() {
        GateDirectory directory = new GateDirectory(new SimulatedDirectory());
        directory.resident(false);
        ColdReadPool pool = new ColdReadPool(2);
        Queue<Thread> threads = new ConcurrentLinkedQueue<>();
        AtomicInteger copied = new AtomicInteger();
        CompletableFuture<?> start = new CompletableFuture<>();
        CompletableFuture<?> end = new CompletableFuture<>();
        Stave store = Engine.open(directory, Options.defaults(), INLINE);
        try (LocalReplica replica =
                new LocalReplica(() -> store, unused -> new CompletableFuture<>(), Runnable::run, Map.of())) {
            replica.apply(ServiceTransaction.of(new Command.Put(key(1), new byte[10_000])), 1);
            replica.commit();
            NonBlockingReads reads = ((NonBlockingReads.Source) store).nonBlocking();
            List<CompletableFuture<?>> results = new ArrayList<>();
            try {
                for (int i = 0; i < 5; i++) {
                    results.add(reads.readIfCold(
                                    key(1).stored(),
                                    pool,
                                    task -> pool.execute(() -> {
                                        start.join();
                                        threads.add(Thread.currentThread());
                                        task.run();
                                    }))
                            .thenRun(() -> {
                                copied.incrementAndGet();
                                end.join();
                            }));
                }
                start.complete(null);
                TestNodes.until(() -> copied.get() >= 2
                        && threads.stream()
                                        .filter(thread -> thread.getState() == Thread.State.WAITING)
                                        .count()
                                == 5);
                assertEquals(2, copied.get());
            } finally {
                start.complete(null);
                end.complete(null);
            }
            results.forEach(CompletableFuture::join);
        }
    }
}
