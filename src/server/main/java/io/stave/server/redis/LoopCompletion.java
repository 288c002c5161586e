package io.stave.server.redis;

import org.jspecify.annotations.Nullable;

/** A result produced on another thread and queued for a connection's event loop. */
abstract class LoopCompletion {

    final RedisConnection connection;

    /** The previously queued completion; see {@link RedisFrontEnd#arrived}. */
    @Nullable
    LoopCompletion next;

    LoopCompletion(RedisConnection connection) {
        this.connection = connection;
    }

    /** Processes the result on the event loop, before replies are written. */
    abstract void deliver();
}
