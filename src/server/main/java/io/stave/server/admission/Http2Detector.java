package io.stave.server.admission;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Detects HTTP/2, as used by gRPC clients, from the first bytes of a plaintext connection. Vert.x can do this too, but
 * then it reports a connection only after its first complete request, too late for the slow-client limits, and it
 * upgrades HTTP/1.1 clients that offer h2c. With this handler, HTTP/1.1 behaves as if HTTP/2 were disabled.
 */
final class Http2Detector extends ChannelInboundHandlerAdapter {

    /** The start of the HTTP/2 preface, which no HTTP/1.1 method shares. */
    private static final byte[] PREFACE_START = {'P', 'R', 'I'};

    /** A client always sends the full preface and the header of a SETTINGS frame. */
    private static final int PREFACE_LENGTH = 24;

    private static final int FRAME_HEADER_LENGTH = 9;
    private static final int MAX_SETTINGS_LENGTH = 1 << 10;

    private static final int TIMEOUT_SECONDS = 20;

    private @Nullable ByteBuf seen;
    private @Nullable Future<?> timeout;

    @Override
    @SuppressWarnings("FutureReturnValueIgnored") // nothing waits for the close
    public void channelActive(ChannelHandlerContext context) {
        timeout = context.executor().schedule(() -> context.close(), TIMEOUT_SECONDS, TimeUnit.SECONDS);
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
        int length = Math.min(bytes.readableBytes(), PREFACE_START.length);
        boolean http2 = true;
        for (int i = 0; i < length; i++) {
            http2 &= bytes.getByte(bytes.readerIndex() + i) == PREFACE_START[i];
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

    /** Whether the client's SETTINGS frame has arrived, upon which Vert.x registers an HTTP/2 connection. */
    private static boolean hasSettings(ByteBuf bytes) {
        if (bytes.readableBytes() < PREFACE_LENGTH + FRAME_HEADER_LENGTH) {
            return false;
        }
        int length = bytes.getUnsignedMedium(bytes.readerIndex() + PREFACE_LENGTH);
        return length > MAX_SETTINGS_LENGTH || bytes.readableBytes() >= PREFACE_LENGTH + FRAME_HEADER_LENGTH + length;
    }

    /**
     * Makes Vert.x set up HTTP/1.1, which it does on the first request, by sending a dummy request that is then
     * dropped.
     */
    private static void beginHttp1(ChannelHandlerContext context, ByteBuf first) {
        context.fireChannelRead(first);
        ChannelPipeline pipeline = context.pipeline();
        pipeline.addAfter("h2c", null, new ChannelInboundHandlerAdapter() {
            @Override
            public void channelRead(ChannelHandlerContext here, Object request) {
                here.pipeline().replace(this, null, new UpgradeRemover());
            }
        });
        pipeline.context("httpEncoder")
                .fireChannelRead(new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, "/"));
    }

    /** Java's HTTP client offers h2c by default, and Vert.x refuses such a request if it has not upgraded it. */
    private static final class UpgradeRemover extends ChannelInboundHandlerAdapter {
        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            if (message instanceof HttpRequest request) {
                request.headers().remove(HttpHeaderNames.UPGRADE);
            }
            context.fireChannelRead(message);
        }
    }
}
