package io.stave.server.admission;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Looks at the first bytes of a connection without TLS, for clients of gRPC begin with HTTP/2 there. Vert.x can tell
 * the two apart too, but then knows of a connection only when its first request is whole, which is too late for the
 * limits on slow clients, and changes to HTTP/2 with clients of HTTP/1.1 that offer it. This keeps HTTP/1.1 as it is
 * where Vert.x knows nothing else.
 */
final class Http2Detector extends ChannelInboundHandlerAdapter {

    /** What connections of HTTP/2 begin with, and no method of HTTP/1.1 does. */
    private static final byte[] BEGINNING = {'P', 'R', 'I'};

    /** So many bytes come in any case: the whole preface, and the head of a frame with settings. */
    private static final int PREFACE_LENGTH = 24;

    private static final int HEAD_LENGTH = 9;
    private static final int LONGEST_SETTINGS = 1 << 10;

    private static final int SECONDS = 20;

    private @Nullable ByteBuf seen;
    private @Nullable Future<?> timeout;

    @Override
    public void channelActive(ChannelHandlerContext context) {
        timeout = context.executor().schedule(() -> context.close(), SECONDS, TimeUnit.SECONDS);
        context.fireChannelActive();
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        if (timeout != null) {
            timeout.cancel(false);
            timeout = null;
        }
        if (seen != null) {
            seen.release();
            seen = null;
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        ByteBuf bytes = (ByteBuf) message;
        if (seen != null) {
            ByteBuf all = seen.writeBytes(bytes);
            bytes.release();
            bytes = all;
            seen = null;
        }
        int length = Math.min(bytes.readableBytes(), BEGINNING.length);
        boolean http2 = true;
        for (int i = 0; i < length; i++) {
            http2 &= bytes.getByte(bytes.readerIndex() + i) == BEGINNING[i];
        }
        if (http2 && !hasSettings(bytes)) {
            seen = bytes;
            return;
        }
        if (!http2) {
            beginHttp1(context, bytes.readRetainedSlice(length));
        }
        context.fireChannelRead(bytes);
        if (!context.isRemoved()) {
            context.pipeline().remove(this);
        }
    }

    /** Whether the settings of the client are there, with which Vert.x takes note of a connection of HTTP/2. */
    private static boolean hasSettings(ByteBuf bytes) {
        if (bytes.readableBytes() < PREFACE_LENGTH + HEAD_LENGTH) {
            return false;
        }
        int length = bytes.getUnsignedMedium(bytes.readerIndex() + PREFACE_LENGTH);
        return length > LONGEST_SETTINGS || bytes.readableBytes() >= PREFACE_LENGTH + HEAD_LENGTH + length;
    }

    /** Has Vert.x prepare for HTTP/1.1, which it does at the first request; it gets one that goes no further. */
    private static void beginHttp1(ChannelHandlerContext context, ByteBuf first) {
        context.fireChannelRead(first);
        ChannelPipeline pipeline = context.pipeline();
        pipeline.addAfter("h2c", null, new ChannelInboundHandlerAdapter() {
            @Override
            public void channelRead(ChannelHandlerContext here, Object request) {
                here.pipeline().remove(this);
            }
        });
        pipeline.context("httpEncoder")
                .fireChannelRead(new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, "/"));
    }
}
