package io.stave.server.redis;

import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Result;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** How much memory answers of the service take until their replies are written. */
public final class Results {

    /** What a key of a page takes beside its bytes. */
    private static final int OVERHEAD = 48;

    /** What takes longer to write than others should wait. */
    private static final long LONG_BYTES = 2 << 20;

    private static final int MANY = 5_000;

    private Results() {}

    /** Whether it takes long to write the reply to an answer that has so many bytes. */
    static boolean isLong(@Nullable Object answer, long bytes) {
        return bytes > LONG_BYTES
                || answer instanceof Outcome outcome && outcome.results().size() > MANY;
    }

    /** {@return about how many bytes an answer has; few are as good as none} */
    public static long bytes(@Nullable Object answer) {
        long bytes = 0;
        if (answer instanceof Value value) {
            bytes = value.bytes().length;
        } else if (answer instanceof byte[] reply) {
            bytes = reply.length;
        } else if (answer instanceof Outcome outcome) {
            for (Result result : outcome.results()) {
                Value value = result.value();
                bytes += value == null ? 0 : value.bytes().length;
            }
        } else if (answer instanceof Page page) {
            for (Item item : page.items()) {
                Value value = item.value();
                bytes += OVERHEAD + item.key().length + (value == null ? 0 : value.bytes().length);
            }
        } else if (answer instanceof List<?> list) {
            for (Object element : list) {
                bytes += element instanceof byte[] key ? OVERHEAD + key.length : OVERHEAD;
            }
        }
        return bytes;
    }

    /** What a client is told whose command was carried out, but there is no memory for what came of it. */
    static ReplyException noMemory(Verb verb) {
        return new ReplyException(
                verb.group == Group.READ || verb.group == Group.READ_ALL
                        ? "TRYAGAIN not enough memory for the reply now"
                        : "ERR not enough memory for the reply; writes of the same command have taken effect");
    }
}
