package io.stave.server.replica.codec;

import io.stave.server.service.Attempt;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Wire format of a transaction's outcome, or of the error that it was rejected with. Big-endian:
 *
 * <pre>
 * version = 1 (1), refused (1)
 * if refused: reason, message, both as {@link DataOutputStream#writeUTF}
 * else: applied (1), failed (4), count of results (4), then of each:
 *   status (1), number (8), version (8), length of the value (4) or -1, and the value as it is stored
 * </pre>
 */
public final class OutcomeCodec {

    private static final byte VERSION = 1;
    private static final int NO_VALUE = -1;
    private static final Status[] STATUSES = Status.values();

    private OutcomeCodec() {}

    /** Encodes a result that is done or has failed. A retryable one is sent as an empty reply instead. */
    public static byte[] encode(Attempt<Outcome> result) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeByte(VERSION);
            out.writeBoolean(result instanceof Attempt.Failed);
            if (result instanceof Attempt.Failed<Outcome> failed) {
                out.writeUTF(failed.error().reason().name());
                out.writeUTF(String.valueOf(failed.error().getMessage()));
            } else {
                write(result.get(), out);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("writing to memory cannot fail", e);
        }
        return bytes.toByteArray();
    }

    @SuppressWarnings("EnumOrdinal") // the ordinal is the encoding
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
                ByteBuffer stored = ByteBuffer.allocate(ValueCodec.MAX_OVERHEAD + value.bytes().length);
                ValueCodec.encode(value, value.version(), stored);
                out.writeInt(stored.position());
                out.write(stored.array(), 0, stored.position());
            }
        }
    }

    /**
     * Reads what {@link #encode} has written.
     *
     * @throws IOException if the input is truncated or has an unknown version
     */
    public static Attempt<Outcome> decode(DataInputStream in) throws IOException {
        if (in.readByte() != VERSION) {
            throw new IOException("the peer's response has a format that this release does not support");
        }
        if (in.readBoolean()) {
            String reason = in.readUTF();
            return Attempt.failed(new ServiceException(reason(reason), in.readUTF()));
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
            Value value = length == NO_VALUE ? null : ValueCodec.decode(ByteBuffer.wrap(in.readNBytes(length)), 0);
            results.add(Result.received(status, value, number, version));
        }
        return Attempt.done(new Outcome(applied, failed, results));
    }

    /** An unknown reason from a later release does not prove that nothing was written. */
    private static Reason reason(String name) {
        for (Reason reason : Reason.values()) {
            if (reason.name().equals(name)) {
                return reason;
            }
        }
        return Reason.OUTCOME_UNKNOWN;
    }
}
