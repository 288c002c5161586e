package io.stave.server.replica;

import io.stave.server.service.KeyState.Write;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Replays the original outcome when a request is retried with the same idempotency key. The outcome is stored for a
 * day, in the same batch as the request's writes:
 *
 * <pre>
 * digest (32) applied (1) failed (4) result count (4)
 * for each result: status (1) number (8) distance of its write from this record, or 0 if it wrote nothing (4)
 * </pre>
 *
 * <p>The writes of a batch have consecutive versions, so a write's version is the record's version minus that distance.
 * In a cluster all writes of a transaction share one version, and the field is {@link #SAME_VERSION}.
 */
final class IdempotencyRecords {

    private static final long RETENTION_MILLIS = TimeUnit.DAYS.toMillis(1);
    private static final int DIGEST_LENGTH = 32;
    private static final int HEADER_LENGTH = DIGEST_LENGTH + 1 + 4 + 4;
    private static final int RESULT_LENGTH = 1 + 8 + 4;
    private static final Status[] STATUSES = Status.values();

    /** Marks a write that has the same version as the record. */
    static final int SAME_VERSION = -1;

    private IdempotencyRecords() {}

    @SuppressWarnings("EnumOrdinal") // the ordinal is the encoding
    static Outcome once(Idempotency request, ApplyBatch batch, Supplier<Outcome> first) {
        NamespacedKey key = NamespacedKey.internal(
                NamespacedKey.IDEMPOTENCY, request.namespace().prefix(), request.key());
        Value known = batch.get(key);
        if (known != null) {
            return replay(key, known, request.digest());
        }
        Outcome outcome = first.get();
        ByteBuffer buffer = ByteBuffer.allocate(
                HEADER_LENGTH + RESULT_LENGTH * outcome.results().size());
        buffer.put(request.digest())
                .put((byte) (outcome.applied() ? 1 : 0))
                .putInt(outcome.failed())
                .putInt(outcome.results().size());
        for (Result result : outcome.results()) {
            Write write = outcome.applied() ? result.write() : null;
            buffer.put((byte) result.status().ordinal())
                    .putLong(result.number())
                    .putInt(write == null ? 0 : batch.writesSince(write));
        }
        Write unused = batch.put(key, Value.of(buffer.array(), null, batch.now(), batch.now() + RETENTION_MILLIS, 0));
        return outcome;
    }

    private static Outcome replay(NamespacedKey key, Value known, byte[] digest) {
        ByteBuffer buffer = ByteBuffer.wrap(known.bytes());
        byte[] first = new byte[DIGEST_LENGTH];
        buffer.get(first);
        if (!MessageDigest.isEqual(first, digest)) {
            throw new ServiceException(
                    Reason.IDEMPOTENCY_KEY_REUSED,
                    "another request was sent with this idempotency key; use a new key for each request");
        }
        boolean applied = buffer.get() == 1;
        int failed = buffer.getInt();
        int count = buffer.getInt();
        List<Result> results = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            Status status = STATUSES[buffer.get()];
            long number = buffer.getLong();
            int writesSince = buffer.getInt();
            results.add(
                    Result.replayed(status, number, writesSince == 0 ? null : new Earlier(key, known, writesSince)));
        }
        return new Outcome(applied, failed, results);
    }

    /** A write of the original request. Its version derives from the record's, which may not be assigned yet. */
    private static final class Earlier extends Write {
        private final Value record;
        private final int writesSince;

        Earlier(NamespacedKey key, Value record, int writesSince) {
            super(key, null);
            this.record = record;
            this.writesSince = writesSince;
        }

        @Override
        public long version() {
            return writesSince == SAME_VERSION ? record.version() : record.version() - writesSince;
        }
    }
}
