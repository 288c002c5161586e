package io.stave.server.redis.scripts;

import io.stave.server.redis.lua.LuaString;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Transaction;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The scripts that {@code SCRIPT LOAD} was given: one record of the service, so that all nodes know them, also after a
 * restart. It has the texts, each behind its length (4), the latest last; the first ones make room for others.
 */
final class StoredScripts {

    private static final Key KEY = Key.ofServers("scripts");
    private static final int MOST_BYTES = 900 << 10;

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

    /** Completes with the text that has a digest, or null. */
    static CompletableFuture<@Nullable LuaString> find(KeyValueService service, String digest) {
        String wanted = digest.toLowerCase(Locale.ROOT);
        return service.get(KEY, Consistency.QUORUM).thenApply(record -> texts(record).stream()
                .filter(text -> CompiledScript.digest(text).equals(wanted))
                .findFirst()
                .map(LuaString::of)
                .orElse(null));
    }

    /** Adds a text; one that is too long for the record is known to this node alone. */
    static CompletableFuture<@Nullable Void> add(KeyValueService service, byte[] text) {
        if (Integer.BYTES + text.length > MOST_BYTES) {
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
            while (length > MOST_BYTES) {
                length -= Integer.BYTES + texts.remove(0).length;
            }
            ByteBuffer bytes = ByteBuffer.allocate((int) length);
            texts.forEach(one -> bytes.putInt(one.length).put(one));
            Condition unchanged = record == null ? Condition.ABSENT : Condition.version(record.version());
            return service.execute(
                            Transaction.of(new Command.Put(KEY, bytes.array(), null, Value.NEVER, unchanged, false)),
                            Consistency.QUORUM)
                    .thenCompose(outcome -> outcome.result().done()
                            ? CompletableFuture.completedFuture(null)
                            : add(service, text)); // somebody else has added one
        });
    }

    static CompletableFuture<?> clear(KeyValueService service) {
        return service.execute(Transaction.of(new Command.Delete(KEY)), Consistency.QUORUM);
    }
}
