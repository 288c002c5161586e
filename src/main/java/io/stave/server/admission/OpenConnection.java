package io.stave.server.admission;

import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.stave.server.util.SparePlace;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A connection that was taken: since when, and for one of HTTP also when either side has said something last. */
final class OpenConnection extends ChannelDuplexHandler {

    /** Who was heard so recently may be about to send a request. */
    private static final long SILENCE = TimeUnit.SECONDS.toNanos(1);

    /** For so long a request may take without a word of either side, while others want to come in. */
    private static final long PATIENCE = TimeUnit.SECONDS.toNanos(10);

    final Channel channel;
    final boolean isHttp;

    /** Null for a usual place. */
    final @Nullable SparePlace spare;

    private final long since = System.nanoTime();
    private volatile long heard = since;

    /** Whether the last word was the server's, or none was said. */
    private volatile boolean isIdle = true;

    OpenConnection(Channel channel, boolean isHttp, boolean isSpare) {
        this.channel = channel;
        this.isHttp = isHttp;
        this.spare = isSpare ? SparePlace.give(channel) : null;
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
        heard = System.nanoTime();
        context.fireChannelRead(message);
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
        isIdle = true;
        heard = System.nanoTime();
        waitForClient();
        context.write(message, promise);
    }

    /** {@return for how many nanoseconds it has been there} */
    long age(long now) {
        return now - since;
    }

    /** {@return for how many nanoseconds longer it has been silent than it may while others want to come in} */
    long overdue(long now) {
        return now - heard - (isIdle ? SILENCE : PATIENCE);
    }

    /** Closes it if another one may have its spare place; what has come meanwhile is read before that. */
    void giveUpPlace() {
        SparePlace place = spare;
        if (place != null && place.isOver()) {
            // A task that is due at once would run before the event loop looks at its sockets.
            var unused = channel.eventLoop()
                    .schedule(
                            () -> {
                                if (place.isOver()) {
                                    channel.unsafe().close(channel.voidPromise());
                                }
                            },
                            1,
                            TimeUnit.MILLISECONDS);
        }
    }

    /** HTTP would first wait until all was sent, and those who read nothing would stay. */
    void closeNow() {
        channel.eventLoop().execute(() -> channel.unsafe().close(channel.voidPromise()));
    }
}
