package io.stave.server.admission;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.RecvByteBufAllocator;
import java.util.function.BooleanSupplier;

/**
 * A Netty receive buffer allocator that reads each connection once per event loop iteration, and only a little unless a
 * body is expected. Otherwise input that is slow to parse could stall other connections for seconds. It must be
 * installed before the first read, because Netty caches it.
 */
public final class BoundedReadAllocator implements RecvByteBufAllocator {

    private static final int MIN_BYTES = 64;
    private static final int INITIAL_BYTES = 2 << 10;
    private static final int MAX_BYTES = 64 << 10;

    private final RecvByteBufAllocator usual =
            new AdaptiveRecvByteBufAllocator(MIN_BYTES, INITIAL_BYTES, MAX_BYTES).maxMessagesPerRead(1);

    private int forHead = INITIAL_BYTES;
    private int max = INITIAL_BYTES;
    private BooleanSupplier expectsBody = () -> false;

    /**
     * Sets the read sizes.
     *
     * @param head the read size when no body is expected
     * @param body the maximum read size when one is
     */
    public void configure(int head, int body, BooleanSupplier expected) {
        forHead = head;
        max = body;
        expectsBody = expected;
    }

    @Override
    @SuppressWarnings("deprecation") // Netty's interface requires this type
    public Handle newHandle() {
        return new DelegatingHandle(usual.newHandle()) {
            @Override
            public int guess() {
                return expectsBody.getAsBoolean() ? Math.min(max, super.guess()) : forHead;
            }

            @Override
            public ByteBuf allocate(ByteBufAllocator allocator) {
                return allocator.ioBuffer(guess());
            }
        };
    }
}
