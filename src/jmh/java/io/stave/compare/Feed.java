package io.stave.compare;

import com.google.protobuf.ByteString;
import io.vertx.core.Future;
import java.util.List;

/** A gRPC client that writes to a server and watches its changes. A version is what etcd calls a revision. */
interface Feed {

    /** The value of every key. */
    ByteString VALUE = ByteString.copyFrom(new byte[100]);

    /** Receives the events of a watch. */
    interface Listener {
        void changed(ByteString key, long version, ByteString value);

        /** Called after the changes of each message. The first message signals that the watch has started. */
        void reached(String cursor);
    }

    /** The future has the version of the write. */
    Future<Long> put(Grpc client, ByteString key);

    /** Puts keys in one transaction; the future has the version of each. */
    Future<long[]> putAll(Grpc client, List<ByteString> keys);

    /**
     * Watches from a cursor, or from now if it is empty. The future fails when the watch ends.
     *
     * @param values whether events must include values; etcd's always do
     */
    Future<Void> watch(Grpc client, String prefix, String cursor, boolean values, Listener listener);
}
