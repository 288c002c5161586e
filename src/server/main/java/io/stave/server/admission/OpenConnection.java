package io.stave.server.admission;

import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** An admitted connection, with its age and, for HTTP, the time of its last activity. */
final class OpenConnection extends ChannelDuplexHandler {

    /** A client that was active this recently may be about to send a request. */
    private static final long IDLE_ALLOWANCE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** How long a request may go without traffic while other clients wait for a slot. */
    private static final long BUSY_ALLOWANCE_NANOS = TimeUnit.SECONDS.toNanos(10);

    final Channel channel;
    final boolean isHttp;

    /** Null for a regular slot. */
    final @Nullable ProbeSlot spare;

    private final long since = System.nanoTime();
    private volatile long lastActivity = since;

    /** Whether the server sent last, or nothing has been sent. */
    private volatile boolean isIdle = true;

    OpenConnection(Channel channel, boolean isHttp, boolean isSpare) {
        this.channel = channel;
        this.isHttp = isHttp;
        this.spare = isSpare ? ProbeSlot.assign(channel) : null;
        if (isHttp || isSpare) {
            channel.pipeline().addLast(this);
        }
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        waitForClient();
        context.fireChannelActive();
    }

    private void waitForClient() {
        if (spare != null) {
            spare.waitForClient();
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        isIdle = false;
        lastActivity = System.nanoTime();
        context.fireChannelRead(message);
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
        isIdle = true;
        lastActivity = System.nanoTime();
        waitForClient();
        var unused = context.write(message, promise);
    }

    /** {@return the connection's age in nanoseconds} */
    long age(long now) {
        return now - since;
    }

    /** {@return the nanoseconds by which its silence exceeds the allowance that applies at the connection limit} */
    long overdue(long now) {
        return now - lastActivity - (isIdle ? IDLE_ALLOWANCE_NANOS : BUSY_ALLOWANCE_NANOS);
    }

    /** Closes the connection if its spare slot has expired, after reading any data that has arrived. */
    void releaseExpiredSlot() {
        ProbeSlot place = spare;
        if (place != null && place.isExpired()) {
            // A task with no delay would run before the event loop polls its sockets.
            var unused = channel.eventLoop()
                    .schedule(
                            () -> {
                                if (place.isExpired()) {
                                    channel.unsafe().close(channel.voidPromise());
                                }
                            },
                            1,
                            TimeUnit.MILLISECONDS);
        }
    }

    /** Bypasses the HTTP handlers, which would wait to flush and so never close a client that does not read. */
    void closeNow() {
        channel.eventLoop().execute(() -> channel.unsafe().close(channel.voidPromise()));
    }
}
