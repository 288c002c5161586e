package io.stave.server.cluster.wire;

import com.google.protobuf.Message;
import java.io.IOException;

/**
 * Signals a response that was delayed so long, by a pause of this node or the network, that a TTL it confirms may
 * already have run out.
 */
public final class LateResponseException extends IOException {

    private static final long serialVersionUID = 1;

    private final transient Message response;

    public LateResponseException(Message reply) {
        super("the response was delayed");
        this.response = reply;
    }

    /** {@return the delayed response} */
    public Message response() {
        return response;
    }

    /** Wraps a callback so that it receives late responses like any other, which suits most callers. */
    public static PeerLink.Callback tolerate(PeerLink.Callback callback) {
        return (reply, failure) -> {
            if (failure instanceof LateResponseException late) {
                callback.accept(late.response, null);
            } else {
                callback.accept(reply, failure);
            }
        };
    }
}
