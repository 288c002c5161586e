package io.stave.internal;

import org.jspecify.annotations.Nullable;

/** A failure for which the usual advice may do harm. */
public interface Advice {

    /** Returns what to do instead, in full sentences, or null if the usual advice holds. */
    @Nullable
    String advice();

    /** Returns the advice of this failure, or else the usual one. */
    static String of(Throwable failure, String usual) {
        String own = failure instanceof Advice advised ? advised.advice() : null;
        return own == null ? usual : own;
    }
}
