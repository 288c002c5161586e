package io.stave.server.cluster.wire;

import com.google.protobuf.Struct;

/**
 * A keep-alive that tells the sender of slow requests that they are making progress, so that they do not time out. It
 * is sent as a response whose number matches no pending request. Earlier releases treat it as a sign of life and
 * otherwise ignore it.
 *
 * @param bytes the request bytes received during the last {@code nanos} nanoseconds; 0 if the requests have arrived and
 *     are waiting for a transfer to another node
 */
record ProgressNotice(long bytes, long nanos) implements ControlMessage {

    private static final String BYTES = "progressBytes";
    private static final String NANOS = "progressNanos";

    @Override
    public Struct encode() {
        return Fields.of(BYTES, bytes, NANOS, nanos);
    }

    static ProgressNotice decode(Struct fields) {
        return new ProgressNotice(Fields.number(fields, BYTES), Fields.number(fields, NANOS));
    }

    static boolean matches(Struct fields) {
        return fields.containsFields(BYTES);
    }
}
