package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.error.InvokeTimeoutException;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.PingRequest;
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
import org.jspecify.annotations.Nullable;

/**
 * A connection to another node, from its first attempt to its end. Answers may come in another order than requests.
 *
 * <p>While a network is down, TCP keeps requests, and brings them when it is back. So each says until when it may be
 * carried out, and who has asked hears that there is no answer when that time is over: nothing is done any more then.
 * The messages of the engine need no such time, for it knows by itself which are out of date.
 *
 * <p>A timeout counts from the last progress on the connection, so that large messages survive slow links.
 */
public final class Link extends SimpleChannelInboundHandler<ByteBuf> {

    /** By so much longer than asked for a key lives, counted from when its write was sent to the leader. */
    public static final long LEEWAY_MILLIS = 180;

    /** Is given an answer, or why there is none; on an event loop, which it must not hold up. */
    public interface Callback {
        void accept(@Nullable Message answer, @Nullable Throwable failure);
    }

    /** What a link reports to its network. */
    interface Events {
        void up(Link link);

        void down(Link link);

        void warn(String subject, String message);

        /** The peer has confirmed a part of a large request. */
        void sending();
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

    /** Assumed for the deadline of a large request until a lower rate is measured, in bytes per second. */
    private static final long ASSUMED_RATE = 500_000;

    /** The longest that a call waits for transfers between other nodes, which may have nothing to do with it. */
    static final long MAX_WAIT_NANOS = TimeUnit.MINUTES.toNanos(1);

    private static final int TICK_MILLIS = 500;

    private static final PingRequest PING =
            PingRequest.newBuilder().setSendTimestamp(0).build();

    private final Endpoint to;
    private final Lane lane;
    private final Timer timer;
    private final Events events;
    private final Throughput sent = new Throughput();
    private final Throughput received = new Throughput();
    private final CompletableFuture<Channel> ready = new CompletableFuture<>();
    private final CompletableFuture<Boolean> checked = new CompletableFuture<>();
    private final ConcurrentMap<Integer, Call> calls = new ConcurrentHashMap<>();
    private final AtomicInteger numbers = new AtomicInteger();

    /** Null if the other node is of the first release; set before {@link #ready} is completed. */
    private volatile @Nullable RemoteClock clock;

    /** Whether something was asked since the other node has said anything, and when first. */
    private volatile boolean isOwed;

    private volatile long owedSince;

    private volatile boolean isGivenUp;

    /** When a part of a large message last arrived at either end. */
    private volatile long progressed = System.nanoTime() - MAX_WAIT_NANOS;

    /** When the peer last said that it waits for a transfer to another node. */
    private volatile long waited = progressed;

    /** Until then silence is expected of a peer whose release sends no progress notices. */
    private volatile long largeRequestDue = progressed;

    /** Consecutive ticks of silence. After a pause of this process, replies may be waiting to be read. */
    private volatile int silentTicks;

    /** Whether a frame has arrived since the last tick; for the event loop. */
    private boolean hasRead;

    Link(Endpoint to, Lane lane, Timer timer, Events events) {
        this.to = to;
        this.lane = lane;
        this.timer = timer;
        this.events = events;
    }

    Lane lane() {
        return lane;
    }

    Endpoint to() {
        return to;
    }

    /** Completes when requests may be sent, or with why that will never be. */
    public CompletableFuture<Channel> ready() {
        return ready;
    }

    /** Completes when {@link Refusals} has checked the peer of a control lane that is up. */
    CompletableFuture<Boolean> checked() {
        return checked;
    }

    public boolean isUp() {
        return ready.isDone()
                && !ready.isCompletedExceptionally()
                && ready.join().isActive();
    }

    private long silentNanos() {
        long now = System.nanoTime();
        return isOwed ? Math.min(now - owedSince, now - largeRequestDue) : 0;
    }

    /** Whether the other node can be asked here. */
    public boolean answers() {
        return isUp() && silentNanos() < SILENT_NANOS;
    }

    /** Whether another connection may be better. */
    boolean isLost() {
        return isUp() && silentTicks > 1 && silentNanos() > LOST_NANOS;
    }

    /** As {@link Throughput#rate}. */
    long sendRate() {
        return sent.rate(System.nanoTime());
    }

    long receiveRate() {
        return received.rate(System.nanoTime());
    }

    /** The time to allow for sending a request, in addition to its timeout. */
    long transferNanos(Message request) {
        int bytes = request.getSerializedSize();
        if (bytes <= Lane.LARGE_BYTES) {
            return 0;
        }
        long measured = sendRate();
        long rate = measured == 0 ? ASSUMED_RATE : Math.min(ASSUMED_RATE, measured / 2 + 1);
        return Math.min(MAX_WAIT_NANOS, TimeUnit.SECONDS.toNanos(bytes) / rate);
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
        call.timeout = timer.newTimeout(timeout -> expire(number, call, millis), millis, TimeUnit.MILLISECONDS);
        long transfer = transferNanos(request);
        if (transfer > 0 && lane == Lane.DATA) {
            largeRequestDue = now + transfer;
        }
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

    private void expire(int number, Call call, long millis) {
        long now = System.nanoTime();
        long idle = now - call.sent < MAX_WAIT_NANOS ? Math.min(now - progressed, now - waited) : now - progressed;
        long left = TimeUnit.MILLISECONDS.toNanos(millis) - idle;
        if (left > 0 && lane == Lane.DATA && calls.containsKey(number)) {
            call.timeout = timer.newTimeout(timeout -> expire(number, call, millis), left, TimeUnit.NANOSECONDS);
        } else {
            end(number, null, new InvokeTimeoutException(to + " has not answered in " + millis + " ms"));
        }
    }

    /** The data lane has no heartbeats, so a ping tells a slow request from a dead connection. */
    private void tick() {
        silentTicks = silentNanos() > SILENT_NANOS ? silentTicks + 1 : 0;
        if (lane == Lane.DATA && !hasRead) {
            call("", PING, 0, TICK_MILLIS, (answer, failure) -> {});
        }
        hasRead = false;
    }

    private void receiving(long bytes, long nanos) {
        isOwed = false;
        progressed = System.nanoTime();
        received.add(bytes, nanos, progressed);
    }

    private void noticed(ProgressNotice progress) {
        if (progress.bytes() == 0) {
            waited = System.nanoTime();
        } else {
            progressed = System.nanoTime();
            sent.add(progress.bytes(), progress.nanos(), progressed);
            events.sending();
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
        hasRead = true;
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
        if (frame.message() instanceof Struct notice && ProgressNotice.matches(notice)) {
            noticed(ProgressNotice.decode(notice));
        } else if (frame.message() instanceof ErrorResponse error && error.getErrorCode() == Frame.UNDONE) {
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
                Network.decodeFrames(context, Frame.MAX_ANSWER, this::receiving);
                clock = Network.isRouted(context) ? new RemoteClock(System.nanoTime()) : null;
                if (ready.complete(context.channel())) {
                    var ticks = context.executor()
                            .scheduleWithFixedDelay(this::tick, 0, TICK_MILLIS, TimeUnit.MILLISECONDS);
                    var unused = context.channel().closeFuture().addListener(closed -> ticks.cancel(false));
                    events.up(this);
                } else {
                    var unused = context.close(); // It was given up meanwhile, and nobody would use it.
                }
            } else {
                String why = Objects.requireNonNullElse(handshake.cause().getMessage(), "it was closed");
                events.warn("to " + to, "no connection to " + to + ": " + why);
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
        events.down(this);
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
