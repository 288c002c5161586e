package io.stave.server.http.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Timestamp;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.grpc.v1.Entry;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.routes.HashJson;
import io.stave.server.http.routes.KeyWriteHandler;
import io.stave.server.http.routes.Preconditions;
import io.stave.server.http.routes.Representation;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.Value;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Converts between {@code stave.v1} messages and the service's types. */
final class GrpcMessages {

    private static final int MILLIS = 1_000;
    private static final int NANOS_OF_MILLI = 1_000_000;

    private GrpcMessages() {}

    static Consistency consistency(io.stave.server.grpc.v1.Consistency level) {
        return switch (level) {
            case CONSISTENCY_UNSPECIFIED, CONSISTENCY_QUORUM -> Consistency.QUORUM;
            case CONSISTENCY_ONE -> Consistency.ONE;
            case CONSISTENCY_ALL -> Consistency.ALL;
            case UNRECOGNIZED -> throw HttpException.invalid("unknown consistency level");
        };
    }

    static Condition condition(io.stave.server.grpc.v1.Condition condition) {
        return switch (condition.getConditionCase()) {
            case CONDITION_NOT_SET -> Condition.NONE;
            case EXISTS -> condition.getExists() ? Condition.PRESENT : Condition.ABSENT;
            case VERSION -> {
                if (condition.getVersion() < 1) {
                    throw HttpException.invalid("version must be at least 1");
                }
                yield Condition.version(condition.getVersion());
            }
        };
    }

    /** Checks a write's condition in advance, against the current value. */
    static boolean holds(io.stave.server.grpc.v1.Condition condition, @Nullable Value found) {
        return switch (condition.getConditionCase()) {
            case CONDITION_NOT_SET -> true;
            case EXISTS -> condition.getExists() == (found != null);
            case VERSION -> found != null && found.version() == condition.getVersion();
        };
    }

    /** The error for a failed condition. */
    static HttpException failed(@Nullable Value found) {
        HttpException refusal = new HttpException(
                412,
                "PRECONDITION_FAILED",
                "the condition does not hold: "
                        + (found == null ? "there is no such key" : "the key has version " + found.version()));
        return found == null ? refusal : refusal.with("ETag", Preconditions.tag(found.version()));
    }

    static HttpException absent() {
        return new HttpException(404, "KEY_NOT_FOUND", "there is no such key");
    }

    /** {@return the expiry of a value written now} */
    static long expiry(PutRequest request, long now) {
        return request.hasTtl()
                ? expiry(request.getTtl(), now)
                : request.getKeepExpiry() ? Command.KEEP_EXPIRY : Value.NEVER;
    }

    static long expiry(com.google.protobuf.Duration ttl, long now) {
        try {
            Duration life = Duration.ofSeconds(ttl.getSeconds(), ttl.getNanos());
            if (KeyWriteHandler.isTtl(life)) {
                return Command.in(life.toMillis());
            }
        } catch (ArithmeticException e) {
            // Rejected below.
        }
        throw HttpException.invalid("'ttl' must be positive and at most 100 years");
    }

    static byte[] value(ByteString bytes) {
        if (bytes.size() > Value.CHUNK_LENGTH) {
            throw new HttpException(
                    413,
                    "VALUE_TOO_LONG",
                    "value exceeds " + Value.CHUNK_LENGTH + " bytes; use Upload for large values");
        }
        return bytes.toByteArray();
    }

    /** {@return the fingerprint by which a retry is recognized, or null without an idempotency key} */
    static @Nullable Idempotency idempotency(Namespace namespace, String name, MessageLite request) {
        return name.isEmpty()
                ? null
                : KeyWriteHandler.idempotency(
                        namespace, name, request.getClass().getSimpleName(), request.toByteArray());
    }

    /** {@return the entry for a key, with or without the value's bytes} */
    static Entry entry(byte[] key, Value found, boolean bytes) {
        Value value = HashJson.render(found);
        Entry.Builder entry = Entry.newBuilder()
                .setKey(UnsafeByteOperations.unsafeWrap(key))
                .setLength(value.length())
                .setVersion(value.version());
        if (bytes) {
            entry.setValue(UnsafeByteOperations.unsafeWrap(value.bytes()));
        }
        if (found.type() == Value.Type.HASH) {
            entry.setType(HashJson.TYPE);
        }
        Representation representation = Representation.of(value);
        if (representation.type() != null) {
            entry.setContentType(representation.type());
        }
        if (representation.encoding() != null) {
            entry.setContentEncoding(representation.encoding());
        }
        if (value.expiry() != Value.NEVER) {
            entry.setExpires(timestamp(value.expiry()));
        }
        return entry.build();
    }

    static Timestamp timestamp(long millis) {
        return Timestamp.newBuilder()
                .setSeconds(Math.floorDiv(millis, MILLIS))
                .setNanos(Math.floorMod(millis, MILLIS) * NANOS_OF_MILLI)
                .build();
    }
}
