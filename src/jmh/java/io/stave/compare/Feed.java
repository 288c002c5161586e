package io.stave.compare;

import com.google.protobuf.ByteString;
import io.vertx.core.Future;
import java.util.List;

/** Writing to a server and watching its changes, over gRPC. A version is what etcd calls a revision. */
interface Feed {

    /** What each key is set to. */
    ByteString VALUE = ByteString.copyFrom(new byte[100]);

    /** Is told what a watch brings. */
    interface Listener {
        void changed(ByteString key, long version, ByteString value);

        /** Follows the changes of each message. The first message says that the watch has begun. */
        void reached(String cursor);
    }

    /** The future has the version of the write. */
    Future<Long> put(Grpc client, ByteString key);

    /** Puts keys in one transaction; the future has the version of each. */
    Future<long[]> putAll(Grpc client, List<ByteString> keys);

    /**
     * Watches after a cursor or, if that is empty, from now on. The future fails when the watch ends.
     *
     * @param values whether events have to have them; those of etcd always do
     */
    Future<Void> watch(Grpc client, String prefix, String cursor, boolean values, Listener listener);
}
