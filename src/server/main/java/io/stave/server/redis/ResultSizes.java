package io.stave.server.redis;

import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how much memory the result of a Redis command occupies until its reply is written, for the connection's
 * memory accounting.
 */
public final class ResultSizes {

    /** Per-key overhead in a page. */
    private static final int OVERHEAD = 48;

    /** Replies above these sizes are too slow to encode on the event loop. */
    private static final long LARGE_REPLY_BYTES = 2 << 20;

    private static final int LARGE_REPLY_RESULTS = 5_000;

    private ResultSizes() {}

    /** Returns whether a result of this size must be encoded on a worker thread. */
    static boolean isLarge(@Nullable Object response, long bytes) {
        return bytes > LARGE_REPLY_BYTES
                || (response instanceof Outcome outcome && outcome.results().size() > LARGE_REPLY_RESULTS);
    }

    /** {@return the approximate size of a result, ignoring small fixed costs} */
    public static long bytes(@Nullable Object response) {
        long bytes = 0;
        if (response instanceof Value value) {
            bytes = value.bytes().length;
        } else if (response instanceof byte[] reply) {
            bytes = reply.length;
        } else if (response instanceof Outcome outcome) {
            for (Result result : outcome.results()) {
                Value value = result.value();
                bytes += value == null ? 0 : value.bytes().length;
            }
        } else if (response instanceof Page page) {
            for (Item item : page.items()) {
                Value value = item.value();
                bytes += OVERHEAD + item.key().length + (value == null ? 0 : value.bytes().length);
            }
        } else if (response instanceof List<?> list) {
            for (Object element : list) {
                bytes += element instanceof byte[] key ? OVERHEAD + key.length : OVERHEAD;
            }
        }
        return bytes;
    }

    /** Returns the error for a command that executed, but whose result does not fit in memory. */
    static ReplyException noMemory(boolean onlyReads) {
        return new ReplyException(
                onlyReads
                        ? "TRYAGAIN not enough memory for the reply now"
                        : "ERR not enough memory for the reply; writes by the same command have taken effect");
    }
}
