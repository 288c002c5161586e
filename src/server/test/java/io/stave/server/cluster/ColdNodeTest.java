package io.stave.server.cluster;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceTransaction;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests a node whose disk reads block until the test releases them. */
@Tag("long")
@Timeout(600)
class ColdNodeTest extends TestNodes {

    /** Longer than the node's own records, whose reads are not blocked. */
    private static final int LENGTH = 10_000;

    private final List<GateDirectory> disks = new CopyOnWriteArrayList<>();

    @Override
    Stave openStore(Path path, Options options) {
        try {
            GateDirectory disk = new GateDirectory(RealDirectory.open(Files.createDirectories(path)));
            disk.resident(false);
            disks.add(disk);
            return Engine.open(disk, options, INLINE);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"ONE", "QUORUM"})
    void coldReadsOverlapAndDelayNoOtherRead(Consistency level) throws Exception {
        ClusterService node = nodes.get(0);
        run(0, new Command.Put(key("cold"), new byte[LENGTH]));
        run(0, new Command.Put(key("other"), new byte[1]));
        GateDirectory.Gate gate = new GateDirectory.Gate();
        for (GateDirectory disk : disks) {
            disk.rule((operation, name, position, length) -> {
                if (operation == FileOp.READ && length > LENGTH) {
                    gate.pass();
                }
            });
        }
        Command get = new Command.Get(key("cold"));
        try {
            // One thread starts all reads, like an event loop.
            var started = CompletableFuture.supplyAsync(() -> List.of(
                    node.get(key("cold"), level),
                    node.execute(ServiceTransaction.of(get), level)
                            .thenApply(found -> found.result().value()),
                    node.execute(new ServiceTransaction(List.of(get, get), List.of(), false, null), level)
                            .thenApply(found -> found.results().get(1).value())));
            gate.awaitArrivals(1 + 1 + 2);
            assertEquals(1, node.get(key("other"), level).get().bytes().length);
            gate.open();
            for (var read : started.get()) {
                assertEquals(LENGTH, read.get().bytes().length);
            }
        } finally {
            gate.open();
        }
    }
}
