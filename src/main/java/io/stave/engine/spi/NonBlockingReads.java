package io.stave.engine.spi;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Lets the server's event loops move a store's disk reads to other threads. Each method returns null if the records are
 * presumably cached, and the caller then reads them as usual. While all are, only a sample is checked.
 *
 * <p>Not public API, because a queued read keeps the store from deleting segments and from closing: the executor must
 * promptly run every task that it accepts.
 */
public interface NonBlockingReads {

    /** Implemented by the stores that support these reads. */
    interface Source {
        NonBlockingReads nonBlocking();
    }

    /** Converts a value, whose buffer is valid only during the call. */
    interface Decoder<R> {
        R decode(ByteBuffer value, long version);

        /** Called after the disk read, before the value is copied or decompressed. May wait briefly for memory. */
        default void beforeCopy() {}
    }

    /**
     * Reads the value that a key has at the time of this call, so reads take effect in call order even if they complete
     * out of order. The result is null if it had expired.
     */
    <R> @Nullable CompletableFuture<@Nullable R> readIfCold(byte[] key, Decoder<R> decoder, Executor executor);

    /** Loads the records of these keys into the page cache, in parallel. Errors are left for their reads to report. */
    @Nullable
    CompletableFuture<?> loadIfCold(List<byte[]> keys, Executor executor);
}
