package io.stave.server.replica.procedures;

import io.stave.server.replica.TransactionDraft;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Makes script calls idempotent by storing their results in the same transaction as their writes. A node that loses its
 * connection to the leader can then resend the calls, and they are applied only once. Redis client libraries need this,
 * because some react to any script error by repeating the work non-atomically.
 *
 * <p>The record holds each result with a 4-byte length prefix. It is empty if the results cannot be replayed.
 */
final class CallReceipt {

    /** Much longer than a request is retried. */
    private static final long RETENTION_MILLIS = TimeUnit.MINUTES.toMillis(2);

    /** Kept small, since receipts count towards no quota. */
    private static final int MAX_BYTES = 1 << 10;

    private CallReceipt() {}

    private static NamespacedKey key(long id) {
        return NamespacedKey.clusterRecord("ran/" + HexFormat.of().toHexDigits(id));
    }

    /**
     * {@return the results of an earlier attempt, or null if there was none} In that case the draft commits only if
     * there is still none.
     *
     * @throws ServiceException if the calls were applied but their results were not kept
     */
    static @Nullable List<byte[]> find(long id, TransactionDraft draft) {
        Value found = draft.get(key(id));
        if (found == null) {
            return null;
        }
        if (found.bytes().length == 0) {
            throw new ServiceException(Reason.VALUE_TOO_LONG, "the script's result was not kept");
        }
        List<byte[]> results = new ArrayList<>();
        for (ByteBuffer bytes = ByteBuffer.wrap(found.bytes()); bytes.hasRemaining(); ) {
            byte[] result = new byte[bytes.getInt()];
            bytes.get(result);
            results.add(result);
        }
        return results;
    }

    /**
     * Adds the receipt to a draft.
     *
     * @param expires whether the calls set a TTL. Their results are then not kept, because a late "lock acquired" may
     *     no longer be true
     */
    static void keep(long id, List<byte[]> results, boolean expires, TransactionDraft draft) {
        long length = results.stream()
                .mapToLong(result -> Integer.BYTES + result.length)
                .sum();
        ByteBuffer bytes = ByteBuffer.allocate(expires || length > MAX_BYTES ? 0 : (int) length);
        if (bytes.hasRemaining()) {
            results.forEach(result -> bytes.putInt(result.length).put(result));
        }
        var unused = draft.execute(List.of(
                new Command.Put(key(id), bytes.array(), null, Command.in(RETENTION_MILLIS), Condition.NONE, false)));
    }
}
