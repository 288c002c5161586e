package io.stave.server.cluster.wire;

import com.google.protobuf.Struct;

/**
 * The body of a {@link ControlPlane} request or response: a record with {@code encode} and a static {@code decode}.
 * Only these two methods know the field names, which are part of the released wire format.
 */
public interface ControlMessage {

    Struct encode();

    /** A message without fields. */
    record Empty() implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of();
        }

        public static Empty decode(Struct fields) {
            return new Empty();
        }
    }

    /** Whether the request had its effect. */
    record Done(boolean done) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("done", done);
        }

        public static Done decode(Struct fields) {
            return new Done(Fields.isTrue(fields, "done"));
        }
    }
}
