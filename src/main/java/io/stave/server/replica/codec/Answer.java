package io.stave.server.replica.codec;

import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What became of a transaction that a log has applied: its outcome, or why it was refused, the same on every replica.
 * One of both is null. Nodes send it to each other, big-endian:
 *
 * <pre>
 * form = 1 (1), refused (1)
 * if refused: reason, message, both as {@link DataOutputStream#writeUTF}
 * else: applied (1), failed (4), count of results (4), then of each:
 *   status (1), number (8), version (8), length of the value (4) or -1, and the value as it is stored
 * </pre>
 */
public record Answer(@Nullable Outcome outcome, @Nullable ServiceException refusal) {

    private static final byte FORM = 1;
    private static final int NO_VALUE = -1;
    private static final Status[] STATUSES = Status.values();

    /** {@return an answer with an outcome} */
    public static Answer of(Outcome outcome) {
        return new Answer(outcome, null);
    }

    /** An answer for who was refused. */
    public static Answer refused(ServiceException refusal) {
        return new Answer(null, refusal);
    }

    /**
     * {@return the outcome}
     *
     * @throws ServiceException if it was refused
     */
    public Outcome get() {
        if (refusal != null) {
            throw refusal;
        }
        if (outcome == null) {
            throw new IllegalStateException("neither outcome nor refusal");
        }
        return outcome;
    }

    /** {@return the bytes for another node} */
    public byte[] encode() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeByte(FORM);
            out.writeBoolean(refusal != null);
            if (refusal != null) {
                out.writeUTF(refusal.reason().name());
                out.writeUTF(String.valueOf(refusal.getMessage()));
            } else {
                write(get(), out);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("memory does not fail", e);
        }
        return bytes.toByteArray();
    }

    private static void write(Outcome outcome, DataOutputStream out) throws IOException {
        out.writeBoolean(outcome.applied());
        out.writeInt(outcome.failed());
        out.writeInt(outcome.results().size());
        for (Result result : outcome.results()) {
            out.writeByte(result.status().ordinal());
            out.writeLong(result.number());
            out.writeLong(result.version());
            Value value = result.value();
            if (value == null) {
                out.writeInt(NO_VALUE);
            } else {
                ByteBuffer stored = ByteBuffer.allocate(StoredForm.MAX_OVERHEAD + value.bytes().length);
                StoredForm.encode(value, value.version(), stored);
                out.writeInt(stored.position());
                out.write(stored.array(), 0, stored.position());
            }
        }
    }

    /**
     * Reads what {@link #encode} has written.
     *
     * @throws IOException if it is something else
     */
    public static Answer decode(DataInputStream in) throws IOException {
        if (in.readByte() != FORM) {
            throw new IOException("the other node answers in a way that this release does not know");
        }
        if (in.readBoolean()) {
            String reason = in.readUTF();
            return refused(new ServiceException(reason(reason), in.readUTF()));
        }
        boolean applied = in.readBoolean();
        int failed = in.readInt();
        int count = in.readInt();
        List<Result> results = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            Status status = STATUSES[in.readByte()];
            long number = in.readLong();
            long version = in.readLong();
            int length = in.readInt();
            Value value = length == NO_VALUE ? null : StoredForm.decode(ByteBuffer.wrap(in.readNBytes(length)), 0);
            results.add(Result.received(status, value, number, version));
        }
        return of(new Outcome(applied, failed, results));
    }

    /** A reason that only a later release knows may mean anything. */
    private static Reason reason(String name) {
        for (Reason reason : Reason.values()) {
            if (reason.name().equals(name)) {
                return reason;
            }
        }
        return Reason.OUTCOME_UNKNOWN;
    }
}
