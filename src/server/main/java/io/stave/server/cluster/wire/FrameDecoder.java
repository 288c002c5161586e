package io.stave.server.cluster.wire;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Splits the bytes of a connection into frames, and reports progress while frames arrive slowly. */
final class FrameDecoder extends LengthFieldBasedFrameDecoder {

    static final long REPORT_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** Called on the event loop with the bytes that have arrived in a period during which a frame was incomplete. */
    interface ProgressListener {
        void arrived(long bytes, long nanos);
    }

    private final ProgressListener progress;
    private boolean isIncomplete;
    private long since;
    private long bytes;

    FrameDecoder(int maxFrameBytes, ProgressListener progress) {
        super(maxFrameBytes, 0, RpcFrame.LENGTH_BYTES, 0, RpcFrame.LENGTH_BYTES);
        this.progress = progress;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) throws Exception {
        long now = System.nanoTime();
        if (isIncomplete) {
            bytes += ((ByteBuf) message).readableBytes();
            if (now - since >= REPORT_NANOS) {
                progress.arrived(bytes, now - since);
                isIncomplete = false;
            }
        }
        if (!isIncomplete) {
            since = now;
            bytes = 0;
        }
        super.channelRead(context, message);
    }

    @Override
    protected @Nullable Object decode(ChannelHandlerContext context, ByteBuf in) throws Exception {
        Object frame = super.decode(context, in);
        isIncomplete = in.isReadable();
        return frame;
    }
}
