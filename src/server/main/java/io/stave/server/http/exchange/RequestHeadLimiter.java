package io.stave.server.http.exchange;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.ByteToMessageDecoder.Cumulator;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.stave.server.admission.BoundedReadAllocator;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.admission.ProbeSlot;
import io.vertx.core.http.HttpConnection;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Bounds the memory that Netty and Vert.x buffer before a request reaches the server and can be authenticated.
 * Incomplete request heads and trailers are charged to the connection. Pipelined requests expand 30-fold when decoded,
 * so only a few are read ahead.
 */
final class RequestHeadLimiter implements Cumulator {

    /** While a request head is expected, the read size is the buffer size divided by this. */
    private static final int HEAD_READ_DIVISOR = 32;

    private final Channel channel;
    private final Share share;
    private final BooleanSupplier inBody;
    private long counted;

    // Size of the head or trailers that the decoder has consumed but not yet emitted.
    private int pendingChars;
    private int lines;

    /** The last read, retained until the decoder is done with it, and the offset of its undecoded part. */
    private @Nullable ByteBuf read;

    private int rest;

    /** Whether the decoder retains a buffer for a partial line. That buffer should be small. */
    private boolean hasRest;

    private @Nullable Http2Limits http2;

    /** {@code inBody} tells whether incoming bytes belong to a body, which its receiver accounts for. */
    RequestHeadLimiter(Channel channel, Share share, BooleanSupplier inBody) {
        this.channel = channel;
        this.share = share;
        this.inBody = inBody;
    }

    /**
     * Starts accounting for a connection, and sizes its buffers to the memory budget.
     *
     * @param inBody whether incoming bytes belong to a body, which its receiver accounts for
     */
    static RequestHeadLimiter watch(
            HttpConnection connection, MemoryBudget memory, Share share, BooleanSupplier inBody) {
        ChannelHandlerContext context = context(connection);
        int buffer = memory.buffer();
        RequestHeadLimiter head = new RequestHeadLimiter(context.channel(), share, inBody);
        ChannelConfig config = context.channel().config();
        ChannelConfig unused = config.setWriteBufferWaterMark(new WriteBufferWaterMark(buffer / 2, buffer));
        if (config.getRecvByteBufAllocator() instanceof BoundedReadAllocator reads) {
            reads.configure(buffer / HEAD_READ_DIVISOR, buffer, head::expectsBody);
        }
        HttpRequestDecoder decoder = context.pipeline().get(HttpRequestDecoder.class);
        if (decoder != null && context.pipeline().get(ChunkCoalescer.class) == null) {
            // HTTP/2 buffers at most one frame and 10 KiB of headers
            head.install(decoder, context.pipeline());
        }
        if (context.handler() instanceof Http2ConnectionHandler handler) {
            head.http2 = Http2Limits.watch(context, handler, share);
        }
        return head;
    }

    /** Hooks into a decoder to count before it reads, when it emits a message, and when it is done. */
    void install(HttpRequestDecoder decoder, ChannelPipeline pipeline) {
        decoder.setCumulator(this);
        String name = pipeline.context(decoder).name();
        pipeline.addBefore(name, "unread head", new ChannelInboundHandlerAdapter() {
            @Override
            public void channelRead(ChannelHandlerContext above, Object message) {
                above.fireChannelRead(message);
                settle();
            }
        });
        pipeline.addAfter(name, "small chunks", new ChunkCoalescer(this));
    }

    /** Vert.x declares this method in public classes, but exports none of them. */
    private static ChannelHandlerContext context(HttpConnection connection) {
        try {
            return (ChannelHandlerContext)
                    connection.getClass().getMethod("channelHandlerContext").invoke(connection);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("this release of Vert.x does not expose the channel of a connection", e);
        }
    }

    /** {@return the connection's slot if it is reserved for health probes, or null} */
    @Nullable
    ProbeSlot sparePlace() {
        return ProbeSlot.of(channel);
    }

    private boolean expectsBody() {
        return http2 == null ? inBody.getAsBoolean() && !hasRest : http2.areLong();
    }

    /** Recounts unconsumed HTTP/2 body data. Call once per second. */
    void countBodies() {
        if (http2 != null) {
            boolean unused = http2.count();
        }
    }

    /** Closes the connection immediately. */
    void close() {
        // Bypass the pipeline: the HTTP/2 handlers would wait for open streams.
        channel.unsafe().close(channel.voidPromise());
    }

    @Override
    public ByteBuf cumulate(ByteBufAllocator allocator, ByteBuf before, ByteBuf next) {
        boolean isHead = !inBody.getAsBoolean();
        if (isHead) {
            add(next, next.readerIndex());
            count();
        }
        int length = next.readableBytes();
        ByteBuf all = before.isReadable()
                ? join(allocator.buffer(before.readableBytes() + length), before, next)
                : ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(allocator, before, next);
        read = all.retain();
        rest = isHead ? all.writerIndex() : all.writerIndex() - length;
        return all;
    }

    private static ByteBuf join(ByteBuf all, ByteBuf before, ByteBuf next) {
        all.writeBytes(before).writeBytes(next);
        before.release();
        next.release();
        return all;
    }

    private void add(ByteBuf bytes, int from) {
        int end = bytes.writerIndex();
        pendingChars += end - from;
        for (int at = from; (at = bytes.indexOf(at, end, (byte) '\n')) >= 0; at++) {
            lines++;
        }
    }

    private void count() {
        long held = pendingChars + RequestMemory.ofHeaders(lines);
        if (share.tryReserve(held - counted)) {
            counted = held;
        } else {
            close();
        }
    }

    /** Called when the decoder emits a message, which is accounted for downstream from here on. */
    void onDecoded() {
        share.release(counted);
        counted = 0;
        pendingChars = 0;
        lines = 0;
        rest = read == null ? 0 : read.readerIndex();
    }

    /** Charges what remains of the last read once the decoder is done with it. */
    private void settle() {
        ByteBuf bytes = read;
        if (bytes != null) {
            read = null;
            hasRest = bytes.isReadable();
            add(bytes, rest);
            count();
            bytes.release();
        }
    }
}
