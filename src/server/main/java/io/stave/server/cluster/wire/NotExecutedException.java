package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.error.RemotingException;
import org.jspecify.annotations.Nullable;

/**
 * Signals that a request was not executed and never will be, so it is safe to resend. Other failures leave the outcome
 * unknown.
 */
public final class NotExecutedException extends RemotingException {

    private static final long serialVersionUID = 1;

    NotExecutedException(@Nullable String why) {
        super(why);
    }
}
