package io.stave.server.replica.procedures;

import io.stave.server.replica.Draft;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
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
 * What calls have answered, kept in the transaction that has their writes. So a node that has lost the leader can send
 * them again, and they take effect once. Libraries for Redis need that: some answer any error of a script by doing the
 * same without one, and not atomically.
 *
 * <p>The record has each answer behind its length (4), or nothing where they cannot be given again.
 */
final class Receipt {

    /** Much longer than a request is tried. */
    private static final long KEPT_MILLIS = TimeUnit.MINUTES.toMillis(2);

    /** No quota counts them. */
    private static final int LONGEST = 1 << 10;

    private Receipt() {}

    private static Key key(long id) {
        return Key.ofServers("ran/" + HexFormat.of().toHexDigits(id));
    }

    /**
     * {@return the answers of the first time; null if there was none} Then the draft is applied only if that is still
     * so.
     *
     * @throws ServiceException if the calls have taken effect, and their answers were not kept
     */
    static @Nullable List<byte[]> find(long id, Draft draft) {
        Value found = draft.get(key(id));
        if (found == null) {
            return null;
        }
        if (found.bytes().length == 0) {
            throw new ServiceException(Reason.VALUE_TOO_LONG, "the answer of the script was not kept");
        }
        List<byte[]> answers = new ArrayList<>();
        for (ByteBuffer bytes = ByteBuffer.wrap(found.bytes()); bytes.hasRemaining(); ) {
            byte[] answer = new byte[bytes.getInt()];
            bytes.get(answer);
            answers.add(answer);
        }
        return answers;
    }

    /**
     * Adds the record to a draft.
     *
     * @param expires whether the calls have given a key a lifetime: who hears late that he has a lock may not have it
     */
    static void keep(long id, List<byte[]> answers, boolean expires, Draft draft) {
        long length = answers.stream()
                .mapToLong(answer -> Integer.BYTES + answer.length)
                .sum();
        ByteBuffer bytes = ByteBuffer.allocate(expires || length > LONGEST ? 0 : (int) length);
        if (bytes.hasRemaining()) {
            answers.forEach(answer -> bytes.putInt(answer.length).put(answer));
        }
        var unused = draft.execute(
                List.of(new Command.Put(key(id), bytes.array(), null, Command.in(KEPT_MILLIS), Condition.NONE, false)));
    }
}
