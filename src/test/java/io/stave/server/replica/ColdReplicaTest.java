package io.stave.server.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.read.ReadOverlap;
import io.stave.engine.support.GateDirectory;
import io.stave.server.service.Command;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ColdReplicaTest {

    private static NamespacedKey key(int i) {
        return NamespacedKey.of(Namespace.DEFAULT, new byte[] {(byte) i});
    }

    @Test
    void readOfSeveralKeysOverlapsItsDiskReads() {
        GateDirectory directory = new GateDirectory(new SimulatedDirectory());
        directory.resident(false);
        Stave store = Engine.open(directory, Options.defaults(), true);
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
}
