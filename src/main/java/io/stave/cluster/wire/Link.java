package io.stave.cluster.wire;

import com.alipay.sofa.jraft.error.InvokeTimeoutException;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import com.google.protobuf.Struct;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.Timeout;
import io.netty.util.Timer;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A connection to another node, from its first attempt to its end. Answers may come in another order than requests.
 *
 * <p>While a network is down, TCP keeps requests, and brings them when it is back. So each says until when it may be
 * carried out, and who has asked hears that there is no answer when that time is over: nothing is done any more then.
 * The messages of the engine need no such time, for it knows by itself which are out of date.
 */
public final class Link extends SimpleChannelInboundHandler<ByteBuf> {

    /** By so much longer than asked for a key lives, counted from when its write was sent to the leader. */
    public static final long LEEWAY_MILLIS = 180;

    /** Is given an answer, or why there is none; on an event loop, which it must not hold up. */
    public interface Callback {
        void accept(@Nullable Message answer, @Nullable Throwable failure);
    }

    private static final class Call {
        private final Callback callback;

        /** When it was sent, by {@link System#nanoTime}. */
        private final long sent;

        /** Until when the other node may begin with it, likewise. */
        private final long until;

        private volatile @Nullable Timeout timeout;

        Call(Callback callback, long sent, long until) {
            this.callback = callback;
            this.sent = sent;
            this.until = until;
        }

        void end(@Nullable Message answer, @Nullable Throwable failure) {
            Timeout waiting = timeout;
            if (waiting != null) {
                boolean unused = waiting.cancel();
            }
            callback.accept(answer, failure);
        }
    }

    /** So soon a request has to be with the other node. */
    private static final long ON_ITS_WAY_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** Nothing more is sent to who owes an answer for so long: it would only wait there. */
    private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * And after so long another connection is tried: where a network drops packets, this one would stay for minutes.
     */
    private static final long LOST_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final Endpoint to;
    private final Timer timer;
    private final Consumer<Endpoint> up;
    private final Consumer<Link> down;
    private final BiConsumer<String, String> warn;
    private final CompletableFuture<Channel> ready = new CompletableFuture<>();
    private final ConcurrentMap<Integer, Call> calls = new ConcurrentHashMap<>();
    private final AtomicInteger numbers = new AtomicInteger();

    /** Null if the other node is of the first release; set before {@link #ready} is completed. */
    private volatile @Nullable RemoteClock clock;

    /** Whether something was asked since the other node has said anything, and when first. */
    private volatile boolean isOwed;

    private volatile long owedSince;

    private volatile boolean isGivenUp;

    Link(Endpoint to, Timer timer, Consumer<Endpoint> up, Consumer<Link> down, BiConsumer<String, String> warn) {
        this.warn = warn;
        this.to = to;
        this.timer = timer;
        this.up = up;
        this.down = down;
    }

    Endpoint to() {
        return to;
    }

    /** Completes when requests may be sent, or with why that will never be. */
    public CompletableFuture<Channel> ready() {
        return ready;
    }

    public boolean isUp() {
        return ready.isDone()
                && !ready.isCompletedExceptionally()
                && ready.join().isActive();
    }

    private long silentNanos() {
        return isOwed ? System.nanoTime() - owedSince : 0;
    }

    /** Whether the other node can be asked here. */
    public boolean answers() {
        return isUp() && silentNanos() < SILENT_NANOS;
    }

    /** Whether another connection may be better. */
    boolean isLost() {
        return isUp() && silentNanos() > LOST_NANOS;
    }

    /** Whether the other node passes requests on, and takes those that were. */
    boolean isRouted() {
        return clock != null;
    }

    /**
     * Within how many nanoseconds a request has to be with who is to carry it out; 0 if that does not matter.
     *
     * @param millis how long its answer is waited for
     */
    static long nanosOnItsWay(Message request, long millis) {
        return request instanceof BytesValue || request instanceof Struct
                ? Math.min(ON_ITS_WAY_NANOS, TimeUnit.MILLISECONDS.toNanos(millis))
                : 0;
    }

    /**
     * Sends a request.
     *
     * @param address of the node that it is for, if that is another one; else empty
     * @param nanos within which it has to be there, as {@link #nanosOnItsWay} has it
     * @param millis how long to wait for the answer
     * @param callback is given an {@link UndoneException} if nothing was done, and a {@link LateException} with an
     *     answer about data that was long on its way
     */
    void call(String address, Message request, long nanos, long millis, Callback callback) {
        if (!answers()) {
            callback.accept(null, new UndoneException(to + " does not answer"));
            return;
        }
        Channel channel = ready.join();
        if (!channel.isWritable()) {
            callback.accept(null, new UndoneException("too much is waiting for " + to));
            return;
        }
        long now = System.nanoTime();
        int number = numbers.incrementAndGet();
        RemoteClock known = clock;
        long time = known == null || nanos == 0 ? 0 : known.at(now + nanos);
        ByteBuf frame = new Frame(false, number, time, address, request).encode(channel.alloc(), known != null);
        Call call = new Call(callback, now, now + nanos);
        calls.put(number, call);
        call.timeout = timer.newTimeout(
                timeout -> end(number, null, new InvokeTimeoutException(to + " has not answered in " + millis + " ms")),
                millis,
                TimeUnit.MILLISECONDS);
        if (!isOwed) {
            owedSince = now;
            isOwed = true;
        }
        var unused = channel.writeAndFlush(frame);
        if (!channel.isActive()) {
            // It may have been closed before this call was there to be told.
            endAll(new IOException("the connection to " + to + " was closed"));
        }
    }

    private void end(int number, @Nullable Message answer, @Nullable Throwable failure) {
        Call call = calls.remove(number);
        if (call != null) {
            call.end(answer, failure);
        }
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes) throws IOException {
        isOwed = false;
        RemoteClock known = clock;
        Frame frame = Frame.decode(bytes, known != null);
        if (!frame.answer()) {
            throw new IOException("a request where answers come");
        }
        boolean isLate = false;
        if (known != null) {
            long now = System.nanoTime();
            Call call = calls.get(frame.number());
            isLate = call != null && known.isLate(frame.time(), call.sent, now);
            known.heard(frame.time(), now);
        }
        if (frame.message() instanceof ErrorResponse error && error.getErrorCode() == Frame.UNDONE) {
            end(frame.number(), null, new UndoneException(error.getErrorMsg()));
        } else if (isLate && frame.message() instanceof BytesValue late) {
            end(frame.number(), null, new LateException(late));
        } else {
            end(frame.number(), frame.message(), null);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof SslHandshakeCompletionEvent handshake) {
            if (handshake.isSuccess()) {
                Network.decodeFrames(context, Frame.MAX_ANSWER);
                clock = Network.isRouted(context) ? new RemoteClock(System.nanoTime()) : null;
                if (ready.complete(context.channel())) {
                    up.accept(to);
                } else {
                    var unused = context.close(); // It was given up meanwhile, and nobody would use it.
                }
            } else {
                String why = Objects.requireNonNullElse(handshake.cause().getMessage(), "it was closed");
                warn.accept("to " + to, "no connection to " + to + ": " + why);
                fail(handshake.cause());
            }
        }
        context.fireUserEventTriggered(event);
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        fail(new IOException("the connection to " + to + " was closed"));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        fail(cause);
        var unused = context.close();
    }

    /** Ends the connection, for the node does not answer. */
    void disconnect() {
        isGivenUp = true;
        fail(new IOException(to + " does not answer"));
        var unused = ready.thenAccept(Channel::close);
    }

    /** Ends all that waits; whoever asks next gets another connection. */
    void fail(Throwable cause) {
        down.accept(this);
        boolean unused = ready.completeExceptionally(cause);
        endAll(cause);
    }

    /**
     * Tells all who wait. The node has what it was sent, or never gets it, if it has ended the connection. If this one
     * has, the system goes on to send what it has taken, so that it may still come.
     */
    private void endAll(Throwable cause) {
        calls.forEach((number, call) -> {
            long left = isGivenUp ? call.until - System.nanoTime() : 0;
            if (left > 0) {
                var unused = timer.newTimeout(timeout -> end(number, null, cause), left, TimeUnit.NANOSECONDS);
            } else {
                end(number, null, cause);
            }
        });
    }
}
