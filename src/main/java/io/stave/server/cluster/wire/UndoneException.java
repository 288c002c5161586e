package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.error.RemotingException;
import org.jspecify.annotations.Nullable;

/** A request was not carried out, and never will be: it may be sent again. Other failures leave that open. */
public final class UndoneException extends RemotingException {

    private static final long serialVersionUID = 1;

    UndoneException(@Nullable String why) {
        super(why);
    }
}
