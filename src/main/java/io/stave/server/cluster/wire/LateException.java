package io.stave.server.cluster.wire;

import com.google.protobuf.Message;
import java.io.IOException;

/**
 * An answer came so late that what it says of something that expires may be over: this node, or the network, has stood
 * still meanwhile.
 */
public final class LateException extends IOException {

    private static final long serialVersionUID = 1;

    private final transient Message answer;

    LateException(Message answer) {
        super("its answer came late");
        this.answer = answer;
    }

    /** {@return the answer} */
    public Message answer() {
        return answer;
    }

    /** Has a callback be given the answer itself, which is as good for most. */
    public static Link.Callback allowed(Link.Callback callback) {
        return (answer, failure) -> {
            if (failure instanceof LateException late) {
                callback.accept(late.answer, null);
            } else {
                callback.accept(answer, failure);
            }
        };
    }
}
