package io.stave.server.http.exchange;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameListenerDecorator;
import io.netty.handler.codec.http2.Http2LocalFlowController;
import io.netty.handler.codec.http2.Http2Stream;
import io.stave.server.admission.MemoryBudget.Share;

/**
 * Bounds the memory that Netty and Vert.x buffer for an HTTP/2 connection. Unconsumed body data is charged to the
 * connection; when memory runs out, the stream that sent the last frame is reset. Reading stops while the client does
 * not read its responses.
 */
final class Http2Limits extends Http2FrameListenerDecorator {

    /** Heap overhead of a DATA frame. */
    private static final int FRAME_OVERHEAD = 160;

    /** Frames of at least this length justify large reads. One such read could hold thousands of smaller frames. */
    private static final int LARGE_FRAME_BYTES = 1 << 10;

    private final Http2LocalFlowController bodies;
    private final Http2Stream connection;
    private final Share share;
    private long counted;

    // Unconsumed body bytes at the last count.
    private int waiting;
    private long frames;

    private boolean areLong;

    private Http2Limits(Http2ConnectionHandler handler, Share share) {
        super(handler.decoder().frameListener());
        this.bodies = handler.decoder().flowController();
        this.connection = handler.connection().connectionStream();
        this.share = share;
    }

    static Http2Limits watch(ChannelHandlerContext context, Http2ConnectionHandler handler, Share share) {
        Http2Limits limits = new Http2Limits(handler, share);
        handler.decoder().frameListener(limits);
        context.pipeline().addFirst("unread answers", new ChannelInboundHandlerAdapter() {
            @Override
            public void channelWritabilityChanged(ChannelHandlerContext here) {
                here.channel().config().setAutoRead(here.channel().isWritable());
                here.fireChannelWritabilityChanged();
            }
        });
        return limits;
    }

    @Override
    public int onDataRead(ChannelHandlerContext context, int stream, ByteBuf data, int padding, boolean isLast)
            throws Http2Exception {
        int length = data.readableBytes();
        int taken = super.onDataRead(context, stream, data, padding, isLast);
        areLong = length >= LARGE_FRAME_BYTES;
        waiting += length;
        frames++;
        if (!count()) {
            throw Http2Exception.streamError(
                    stream, Http2Error.ENHANCE_YOUR_CALM, "not enough memory to buffer the request body");
        }
        return taken;
    }

    /** {@return whether bodies arrive in large frames} */
    boolean areLong() {
        return areLong;
    }

    /** Updates the charge for unconsumed data, and returns false if memory has run out. Also call once per second. */
    boolean count() {
        int now = bodies.unconsumedBytes(connection);
        frames = waiting == 0 ? 0 : frames * Math.min(now, waiting) / waiting;
        waiting = now;
        long held = now + FRAME_OVERHEAD * frames;
        boolean taken = held == counted || share.tryReserve(held - counted);
        counted = taken ? held : counted;
        return taken;
    }
}
