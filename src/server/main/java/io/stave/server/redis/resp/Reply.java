package io.stave.server.redis.resp;

import org.jspecify.annotations.Nullable;

/** Writes the reply to a command once its result is known. */
@FunctionalInterface
public interface Reply<T extends @Nullable Object> {

    /** Writes exactly one reply, on the event loop. */
    void write(T result, RespOutput out);
}
