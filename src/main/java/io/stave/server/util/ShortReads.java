package io.stave.server.util;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.RecvByteBufAllocator;
import java.util.function.BooleanSupplier;

/**
 * Has an event loop read a connection once before it looks at the others, and little where no body is expected: what
 * takes long to take apart would else hold them up for seconds. A connection must have it before its first read, for
 * Netty does not ask again.
 */
public final class ShortReads implements RecvByteBufAllocator {

    private static final int LEAST = 64;
    private static final int FIRST = 2 << 10;
    private static final int MOST = 64 << 10;

    private final RecvByteBufAllocator usual =
            new AdaptiveRecvByteBufAllocator(LEAST, FIRST, MOST).maxMessagesPerRead(1);

    private int forHead = FIRST;
    private int most = FIRST;
    private BooleanSupplier expectsBody = () -> false;

    /**
     * Says what to go on with.
     *
     * @param head how many bytes to read where no body is expected
     * @param body up to how many where one is
     */
    public void become(int head, int body, BooleanSupplier expected) {
        forHead = head;
        most = body;
        expectsBody = expected;
    }

    @Override
    public Handle newHandle() {
        return new DelegatingHandle(usual.newHandle()) {
            @Override
            public int guess() {
                return expectsBody.getAsBoolean() ? Math.min(most, super.guess()) : forHead;
            }

            @Override
            public ByteBuf allocate(ByteBufAllocator allocator) {
                return allocator.ioBuffer(guess());
            }
        };
    }
}
