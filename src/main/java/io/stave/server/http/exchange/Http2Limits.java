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
import io.stave.server.util.Memory.Share;

/**
 * Limits what Netty and Vert.x keep for a connection of HTTP/2 beside its requests. Bodies whose requests have to wait
 * are counted; if there is no memory for more, the request ends that has sent the last frame. Of a client that does not
 * read what it is sent, nothing more is read.
 */
final class Http2Limits extends Http2FrameListenerDecorator {

    /** What a frame of a body takes beside its bytes. */
    private static final int FRAME = 160;

    /** From this length on a frame is worth a long read; of shorter ones there would be thousands in it. */
    private static final int LONG = 1 << 10;

    private final Http2LocalFlowController bodies;
    private final Http2Stream connection;
    private final Share share;
    private long counted;

    // Of bodies that have come and were not taken yet, when that was looked at last.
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
        areLong = length >= LONG;
        waiting += length;
        frames++;
        if (!count()) {
            throw Http2Exception.streamError(
                    stream, Http2Error.ENHANCE_YOUR_CALM, "there is no memory for more of this body");
        }
        return taken;
    }

    /** {@return whether bodies come in long frames} */
    boolean areLong() {
        return areLong;
    }

    /** Counts what waits now; returns false if there is no memory for it. To be called once a second too. */
    boolean count() {
        int now = bodies.unconsumedBytes(connection);
        frames = waiting == 0 ? 0 : frames * Math.min(now, waiting) / waiting;
        waiting = now;
        long held = now + FRAME * frames;
        boolean taken = held == counted || share.take(held - counted);
        counted = taken ? held : counted;
        return taken;
    }
}
