package io.stave.server.cluster.simulation;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.stave.server.replica.ReplicaChanges;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * A client that fills a namespace of its own, with enough keys for a drop, and empties it. The comparison of the
 * replicas shows whether all have done the same.
 */
final class NamespaceFlush {

    private static final int KEYS = 1_100;

    private NamespaceFlush() {}

    static void run(Process process, World world, Random random) {
        Namespace namespace = Namespace.of("flushed" + random.nextInt(Integer.MAX_VALUE));
        String tag = "key{" + (char) ('a' + random.nextInt(26)) + "}";
        List<Command> puts = IntStream.range(0, KEYS)
                .<Command>mapToObj(
                        i -> new Command.Put(NamespacedKey.of(namespace, (tag + i).getBytes(US_ASCII)), new byte[0]))
                .toList();
        int shard = process.router.shardNumber(puts.get(0).key());
        CompletableFuture<?> followed = random.nextBoolean()
                ? process.execute(shard, ReplicaChanges.mark())
                : CompletableFuture.completedFuture(null);
        // A fault may end this at any step.
        var unused = followed.thenCompose(marked -> process.router.execute(
                        new ServiceTransaction(puts, List.of(), false, null), Consistency.QUORUM))
                .thenCompose(filled -> process.router.clear(namespace))
                .thenCompose(cleared -> process.router.list(namespace, new byte[0], null, 1, false, Consistency.QUORUM))
                .thenAccept(page -> {
                    if (!page.items().isEmpty()) {
                        world.after(0, () -> {
                            throw new Violation("a namespace has keys after it was emptied");
                        });
                    }
                });
    }
}
