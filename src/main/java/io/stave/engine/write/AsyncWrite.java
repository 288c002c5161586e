package io.stave.engine.write;

import io.stave.engine.common.Futures;
import io.stave.engine.common.Worker;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * An asynchronous write and its result. It is allocated before the write joins a group. The group's first one is also
 * the task that completes them all, so that neither joining nor finishing needs more memory (I22).
 */
final class AsyncWrite<R> extends Worker.Task {

    private final CompletableFuture<R> future;
    private final R result;
    private final Consumer<AsyncWrite<?>> completeGroup;

    /** Its size. In a group's first write, the size of them all. */
    long bytes;

    @Nullable
    AsyncWrite<?> nextInGroup;

    /** Why the group failed, or null. Set only in its first write. */
    @Nullable
    RuntimeException groupFailure;

    AsyncWrite(CompletableFuture<R> future, R result, int bytes, Consumer<AsyncWrite<?>> completeGroup) {
        this.future = future;
        this.result = result;
        this.bytes = bytes;
        this.completeGroup = completeGroup;
    }

    @Override
    public void run() {
        completeGroup.accept(this);
    }

    void complete(@Nullable RuntimeException failure) {
        if (failure == null) {
            Futures.complete(future, result);
        } else {
            Futures.fail(future, failure);
        }
    }
}
