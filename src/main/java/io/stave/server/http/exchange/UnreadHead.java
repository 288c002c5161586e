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
import io.stave.server.util.Memory;
import io.stave.server.util.Memory.Share;
import io.stave.server.util.ShortReads;
import io.stave.server.util.SparePlace;
import io.vertx.core.http.HttpConnection;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Limits what Netty and Vert.x keep of a request before this server hears of it, and so before anybody can know who it
 * is: its line and headers until they are whole, which are counted, as are the trailers behind a body; and those of
 * requests that were sent without waiting for an answer, which take 30 times the space, so that only few are read
 * ahead.
 */
final class UnreadHead implements Cumulator {

    /** Such a part of a buffer is read at a time where heads are expected. */
    private static final int HEAD_PART = 32;

    private final Channel channel;
    private final Share share;
    private final BooleanSupplier inBody;
    private long counted;

    // Of what the decoder has read, and made nothing of yet: the lines of a head or of trailers.
    private int letters;
    private int lines;

    /** What was read last, held until the decoder has done with it, and from where nothing was made of it yet. */
    private @Nullable ByteBuf read;

    private int rest;

    /** Whether the decoder keeps a buffer for the rest of a line, which is not to be a long one. */
    private boolean hasRest;

    private @Nullable Http2Limits http2;

    /** With whether the bytes that come belong to a body, which its receiver counts. */
    UnreadHead(Channel channel, Share share, BooleanSupplier inBody) {
        this.channel = channel;
        this.share = share;
        this.inBody = inBody;
    }

    /**
     * Counts from now on, and keeps the buffers of the connection as short as the memory demands.
     *
     * @param inBody whether the bytes that come belong to a body, which its receiver counts
     */
    static UnreadHead watch(HttpConnection connection, Memory memory, Share share, BooleanSupplier inBody) {
        ChannelHandlerContext context = context(connection);
        int buffer = memory.buffer();
        UnreadHead head = new UnreadHead(context.channel(), share, inBody);
        ChannelConfig config = context.channel().config();
        ChannelConfig unused = config.setWriteBufferWaterMark(new WriteBufferWaterMark(buffer / 2, buffer));
        if (config.getRecvByteBufAllocator() instanceof ShortReads reads) {
            reads.become(buffer / HEAD_PART, buffer, head::expectsBody);
        }
        HttpRequestDecoder decoder = context.pipeline().get(HttpRequestDecoder.class);
        if (decoder != null && context.pipeline().get(SmallChunks.class) == null) {
            // HTTP/2 keeps at most a frame and 10 KiB of headers
            head.surround(decoder, context.pipeline());
        }
        if (context.handler() instanceof Http2ConnectionHandler handler) {
            head.http2 = Http2Limits.watch(context, handler, share);
        }
        return head;
    }

    /** Counts for a decoder: before it reads something, when it has made something of that, and when it is done. */
    void surround(HttpRequestDecoder decoder, ChannelPipeline pipeline) {
        decoder.setCumulator(this);
        String name = pipeline.context(decoder).name();
        pipeline.addBefore(name, "unread head", new ChannelInboundHandlerAdapter() {
            @Override
            public void channelRead(ChannelHandlerContext above, Object message) {
                above.fireChannelRead(message);
                settle();
            }
        });
        pipeline.addAfter(name, "small chunks", new SmallChunks(this));
    }

    /** Vert.x has this method in public classes, but exports no type that has it. */
    private static ChannelHandlerContext context(HttpConnection connection) {
        try {
            return (ChannelHandlerContext)
                    connection.getClass().getMethod("channelHandlerContext").invoke(connection);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("this release of Vert.x does not show the channel of a connection", e);
        }
    }

    /** {@return the place of the connection if it is there for a probe alone, or null} */
    @Nullable
    SparePlace sparePlace() {
        return SparePlace.of(channel);
    }

    private boolean expectsBody() {
        return http2 == null ? inBody.getAsBoolean() && !hasRest : http2.areLong();
    }

    /** Counts the bodies that wait now, which HTTP/2 allows. To be called once a second. */
    void countBodies() {
        if (http2 != null) {
            boolean unused = http2.count();
        }
    }

    /** Closes the connection, without waiting for anything. */
    void close() {
        // From its own end: the handlers of HTTP/2 would wait for streams to end first.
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
        letters += end - from;
        for (int at = from; (at = bytes.indexOf(at, end, (byte) '\n')) >= 0; at++) {
            lines++;
        }
    }

    private void count() {
        long held = letters + RequestMemory.ofHeaders(lines);
        if (share.take(held - counted)) {
            counted = held;
        } else {
            close();
        }
    }

    /** The decoder has made something of what was read up to here, which is counted where it goes. */
    void made() {
        share.give(counted);
        counted = 0;
        letters = 0;
        lines = 0;
        rest = read == null ? 0 : read.readerIndex();
    }

    /** Counts what is left of the last read when the decoder has done with it. */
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
