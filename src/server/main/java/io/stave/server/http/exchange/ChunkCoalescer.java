package io.stave.server.http.exchange;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.util.ReferenceCountUtil;
import org.jspecify.annotations.Nullable;

/**
 * A Netty handler that coalesces small body chunks from one read. Otherwise each would cost a few hundred bytes of
 * overhead while the body waits, and pin its read buffer. It also discards decoder output once the connection is
 * closed, since the last read may hold hundreds of requests.
 */
final class ChunkCoalescer extends ChannelInboundHandlerAdapter {

    /** Chunks of at least this length are forwarded unchanged. */
    private static final int PASS_THROUGH_BYTES = 4 << 10;

    /** Most coalesced chunks are small and should not hold a full-size buffer. */
    private static final int INITIAL_CAPACITY = 64;

    private final RequestHeadLimiter head;
    private @Nullable ByteBuf joined;

    ChunkCoalescer(RequestHeadLimiter head) {
        this.head = head;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        head.onDecoded();
        if (!context.channel().isOpen()) {
            boolean unused = ReferenceCountUtil.release(message);
        } else if (message instanceof HttpContent chunk
                && !(message instanceof LastHttpContent)
                && chunk.content().readableBytes() < PASS_THROUGH_BYTES) {
            ByteBuf all = joined == null ? context.alloc().buffer(INITIAL_CAPACITY) : joined;
            joined = all.writeBytes(chunk.content());
            chunk.release();
        } else {
            forward(context);
            context.fireChannelRead(message);
        }
    }

    private void forward(ChannelHandlerContext context) {
        ByteBuf all = joined;
        if (all != null) {
            joined = null;
            context.fireChannelRead(new DefaultHttpContent(all));
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
        forward(context);
        context.fireChannelReadComplete();
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        forward(context);
    }
}
