package io.stave.server.redis.resp;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundBuffer;
import java.util.concurrent.TimeUnit;

/** Writes replies to the channel and detects clients that have stopped reading. */
public final class ReplySender {

    /** The size of one write, and therefore the granularity at which progress is observed. */
    private static final int CHUNK_SIZE = 256 << 10;

    private static final long STALL_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(60);

    private final ChannelHandlerContext context;
    private long unsentBefore;
    private long lastProgress;

    public ReplySender(ChannelHandlerContext context) {
        this.context = context;
    }

    /** Sends the buffer's contents and clears it. */
    public void send(RespOutput out) {
        int length = out.length();
        if (length == 0) {
            return;
        }
        int from = 0;
        while (length - from > CHUNK_SIZE) {
            var unused = context.write(chunk(out, from, CHUNK_SIZE), context.voidPromise());
            from += CHUNK_SIZE;
        }
        ByteBuf last = chunk(out, from, length - from);
        out.clear();
        var unused = context.writeAndFlush(last, context.voidPromise());
    }

    private ByteBuf chunk(RespOutput out, int from, int length) {
        return context.alloc().directBuffer(length).writeBytes(out.bytes(), from, length);
    }

    /** Returns the number of bytes that the socket has not accepted yet. */
    public long unsent() {
        ChannelOutboundBuffer left = context.channel().unsafe().outboundBuffer();
        return left == null ? 0 : left.totalPendingWriteBytes();
    }

    /** Returns whether pending output has made no progress for a minute. Call about once per second. */
    public boolean isStuck(long now) {
        long left = context.channel().bytesBeforeWritable();
        if (left == 0 || left != unsentBefore) {
            unsentBefore = left;
            lastProgress = now;
        }
        return now - lastProgress > STALL_TIMEOUT_NANOS;
    }
}
