package io.stave.server.redis.scripts;

import io.stave.server.redis.lua.LuaString;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Persists the scripts given to {@code SCRIPT LOAD} in a single internal record, so that they reach all nodes and
 * survive restarts. The record holds the sources, oldest first, each preceded by its length (4 bytes). The oldest are
 * evicted when it is full.
 */
final class StoredScripts {

    private static final NamespacedKey KEY = NamespacedKey.clusterRecord("scripts");
    private static final int MAX_BYTES = 900 << 10;

    private StoredScripts() {}

    private static List<byte[]> texts(@Nullable Value record) {
        List<byte[]> texts = new ArrayList<>();
        for (ByteBuffer left = ByteBuffer.wrap(record == null ? new byte[0] : record.bytes()); left.hasRemaining(); ) {
            byte[] text = new byte[left.getInt()];
            left.get(text);
            texts.add(text);
        }
        return texts;
    }

    /** Completes with the source that has this digest, or null. */
    static CompletableFuture<@Nullable LuaString> find(KeyValueService service, String digest) {
        String wanted = digest.toLowerCase(Locale.ROOT);
        return service.get(KEY, Consistency.QUORUM)
                .thenApply(record -> texts(record).stream()
                        .filter(text -> CompiledScript.digest(text).equals(wanted))
                        .findFirst()
                        .map(LuaString::of)
                        .orElse(null));
    }

    /** Stores a script. One that is too large for the record stays in this node's cache only. */
    static CompletableFuture<@Nullable Void> add(KeyValueService service, byte[] text) {
        if (Integer.BYTES + text.length > MAX_BYTES) {
            return CompletableFuture.completedFuture(null);
        }
        return service.get(KEY, Consistency.QUORUM).thenCompose(record -> {
            List<byte[]> texts = texts(record);
            if (texts.stream().anyMatch(known -> Arrays.equals(known, text))) {
                return CompletableFuture.completedFuture(null);
            }
            texts.add(text);
            long length =
                    texts.stream().mapToLong(one -> Integer.BYTES + one.length).sum();
            while (length > MAX_BYTES) {
                length -= Integer.BYTES + texts.remove(0).length;
            }
            ByteBuffer bytes = ByteBuffer.allocate((int) length);
            texts.forEach(one -> bytes.putInt(one.length).put(one));
            Condition unchanged = record == null ? Condition.ABSENT : Condition.version(record.version());
            return service.execute(
                            ServiceTransaction.of(
                                    new Command.Put(KEY, bytes.array(), null, Value.NEVER, unchanged, false)),
                            Consistency.QUORUM)
                    .thenCompose(outcome -> outcome.result().done()
                            ? CompletableFuture.completedFuture(null)
                            : add(service, text)); // lost a race with another update
        });
    }

    static CompletableFuture<?> clear(KeyValueService service) {
        return service.execute(ServiceTransaction.of(new Command.Delete(KEY)), Consistency.QUORUM);
    }
}
