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
 * One outbound connection to a peer, from the connection attempt until it closes. Responses may arrive out of order.
 *
 * <p>TCP buffers requests during a network outage and delivers them afterwards. Each request therefore carries a
 * deadline after which the peer will not execute it, and its caller is not told of a timeout before that deadline. Raft
 * messages need no deadline, since Raft detects stale ones itself.
 *
 * <p>A timeout counts from the last progress on the connection, so that large messages survive slow links.
 */
public final class PeerLink extends SimpleChannelInboundHandler<ByteBuf> {

    /** How much longer than its TTL a key lives, counted from when its write was sent to the leader. */
    public static final long LEEWAY_MILLIS = 180;

    /** Receives a response or a failure. Runs on an event loop, and must not block. */
    public interface Callback {
        void accept(@Nullable Message response, @Nullable Throwable failure);
    }

    /** What a link reports to its network. */
    interface Events {
        void up(PeerLink link);

        void down(PeerLink link);

        void warn(String subject, String message);

        /** The peer has confirmed a part of a large request. */
        void sending();
    }

    private static final class Call {
        private final Callback callback;

        /** When it was sent, in {@link System#nanoTime}. */
        private final long sent;

        /** The deadline for the peer to start it, on the same clock. */
        private final long until;

        private volatile @Nullable Timeout timeout;

        Call(Callback callback, long sent, long until) {
            this.callback = callback;
            this.sent = sent;
            this.until = until;
        }

        void end(@Nullable Message response, @Nullable Throwable failure) {
            Timeout waiting = timeout;
            if (waiting != null) {
                boolean unused = waiting.cancel();
            }
            callback.accept(response, failure);
        }
    }

    /** A request must reach the peer within this time. */
    private static final long MAX_TRANSIT_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** Once a response has been outstanding for this long, no more requests are sent, since they would only queue. */
    private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** After this long, a new connection is tried. If packets are being dropped, this one would hang for minutes. */
    private static final long LOST_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Assumed for the deadline of a large request until a lower rate is measured, in bytes per second. */
    private static final long ASSUMED_RATE = 500_000;

    /** The longest that a call waits for transfers between other nodes, which may be unrelated to it. */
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

    /** Null if the peer runs the first release. Set before {@link #ready} completes. */
    private volatile @Nullable RemoteClock clock;

    /** Whether a request has been sent since anything was last received, and when the first one was. */
    private volatile boolean awaitingResponse;

    private volatile long awaitingSince;

    private volatile boolean closedLocally;

    /** When a part of a large message last arrived at either end. */
    private volatile long progressed = System.nanoTime() - MAX_WAIT_NANOS;

    /** When the peer last said that it waits for a transfer to another node. */
    private volatile long waited = progressed;

    /** Until then, silence is expected from a peer whose release sends no progress notices. */
    private volatile long largeRequestDue = progressed;

    /** Consecutive ticks of silence. After a pause of this process, replies may be waiting to be read. */
    private volatile int silentTicks;

    /** Whether a frame has arrived since the last tick. Confined to the event loop. */
    private boolean hasRead;

    PeerLink(Endpoint to, Lane lane, Timer timer, Events events) {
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

    /** Completes when requests can be sent, or fails if the connection cannot be established. */
    public CompletableFuture<Channel> ready() {
        return ready;
    }

    /** Completes when {@link RefusedPeers} has checked the peer of a control lane that is up. */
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
        return awaitingResponse ? Math.min(now - awaitingSince, now - largeRequestDue) : 0;
    }

    /** Whether the link is up and the peer has not gone silent. */
    public boolean isResponsive() {
        return isUp() && silentNanos() < SILENT_NANOS;
    }

    /** Whether the link has been silent for so long that it should be replaced. */
    boolean isLost() {
        return isUp() && silentTicks > 1 && silentNanos() > LOST_NANOS;
    }

    /** See {@link Throughput#rate}. */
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

    /** Whether the peer can relay requests and accept relayed ones. */
    boolean isRouted() {
        return clock != null;
    }

    /**
     * The time within which a request must reach its recipient, in nanoseconds; 0 for no limit.
     *
     * @param millis the response timeout
     */
    static long maxTransitNanos(Message request, long millis) {
        return request instanceof BytesValue || request instanceof Struct
                ? Math.min(MAX_TRANSIT_NANOS, TimeUnit.MILLISECONDS.toNanos(millis))
                : 0;
    }

    /**
     * Sends a request.
     *
     * @param address the final recipient if the peer is to relay it; otherwise empty
     * @param nanos the transit limit, see {@link #maxTransitNanos}
     * @param millis the response timeout
     * @param callback receives an {@link NotExecutedException} if the request was not executed, and a
     *     {@link LateResponseException} for a delayed response to a data request
     */
    void call(String address, Message request, long nanos, long millis, Callback callback) {
        if (!isResponsive()) {
            callback.accept(null, new NotExecutedException(to + " does not answer"));
            return;
        }
        Channel channel = ready.join();
        if (!channel.isWritable()) {
            callback.accept(null, new NotExecutedException("the send buffer for " + to + " is full"));
            return;
        }
        long now = System.nanoTime();
        int number = numbers.incrementAndGet();
        RemoteClock known = clock;
        long time = known == null || nanos == 0 ? 0 : known.at(now + nanos);
        ByteBuf frame = new RpcFrame(false, number, time, address, request).encode(channel.alloc(), known != null);
        Call call = new Call(callback, now, now + nanos);
        calls.put(number, call);
        call.timeout = timer.newTimeout(timeout -> expire(number, call, millis), millis, TimeUnit.MILLISECONDS);
        long transfer = transferNanos(request);
        if (transfer > 0 && lane == Lane.DATA) {
            largeRequestDue = now + transfer;
        }
        if (!awaitingResponse) {
            awaitingSince = now;
            awaitingResponse = true;
        }
        var unused = channel.writeAndFlush(frame);
        if (!channel.isActive()) {
            // The channel may have closed before this call was registered.
            failAll(new IOException("the connection to " + to + " was closed"));
        }
    }

    private void expire(int number, Call call, long millis) {
        long now = System.nanoTime();
        long idle = now - call.sent < MAX_WAIT_NANOS ? Math.min(now - progressed, now - waited) : now - progressed;
        long left = TimeUnit.MILLISECONDS.toNanos(millis) - idle;
        if (left > 0 && lane == Lane.DATA && calls.containsKey(number)) {
            call.timeout = timer.newTimeout(timeout -> expire(number, call, millis), left, TimeUnit.NANOSECONDS);
        } else {
            end(number, null, new InvokeTimeoutException(to + " did not respond within " + millis + " ms"));
        }
    }

    /** The data lane has no heartbeats, so a ping distinguishes a slow request from a dead connection. */
    private void tick() {
        silentTicks = silentNanos() > SILENT_NANOS ? silentTicks + 1 : 0;
        if (lane == Lane.DATA && !hasRead) {
            call("", PING, 0, TICK_MILLIS, (response, failure) -> {});
        }
        hasRead = false;
    }

    private void receiving(long bytes, long nanos) {
        awaitingResponse = false;
        progressed = System.nanoTime();
        received.add(bytes, nanos, progressed);
    }

    private void onProgressNotice(ProgressNotice progress) {
        if (progress.bytes() == 0) {
            waited = System.nanoTime();
        } else {
            progressed = System.nanoTime();
            sent.add(progress.bytes(), progress.nanos(), progressed);
            events.sending();
        }
    }

    private void end(int number, @Nullable Message response, @Nullable Throwable failure) {
        Call call = calls.remove(number);
        if (call != null) {
            call.end(response, failure);
        }
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes) throws IOException {
        awaitingResponse = false;
        hasRead = true;
        RemoteClock known = clock;
        RpcFrame frame = RpcFrame.decode(bytes, known != null);
        if (!frame.isResponse()) {
            throw new IOException("expected a response, got a request");
        }
        boolean isLate = false;
        if (known != null) {
            long now = System.nanoTime();
            Call call = calls.get(frame.number());
            isLate = call != null && known.isLate(frame.time(), call.sent, now);
            known.observe(frame.time(), now);
        }
        if (frame.message() instanceof Struct notice && ProgressNotice.matches(notice)) {
            onProgressNotice(ProgressNotice.decode(notice));
        } else if (frame.message() instanceof ErrorResponse error && error.getErrorCode() == RpcFrame.NOT_EXECUTED) {
            end(frame.number(), null, new NotExecutedException(error.getErrorMsg()));
        } else if (isLate && frame.message() instanceof BytesValue late) {
            end(frame.number(), null, new LateResponseException(late));
        } else {
            end(frame.number(), frame.message(), null);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof SslHandshakeCompletionEvent handshake) {
            if (handshake.isSuccess()) {
                PeerNetwork.decodeFrames(context, RpcFrame.MAX_RESPONSE, this::receiving);
                clock = PeerNetwork.isRouted(context) ? new RemoteClock(System.nanoTime()) : null;
                if (ready.complete(context.channel())) {
                    var ticks = context.executor()
                            .scheduleWithFixedDelay(this::tick, 0, TICK_MILLIS, TimeUnit.MILLISECONDS);
                    var unused = context.channel().closeFuture().addListener(closed -> ticks.cancel(false));
                    events.up(this);
                } else {
                    var unused = context.close(); // The link was abandoned during the handshake.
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

    /** Closes the connection because the peer does not respond. */
    @SuppressWarnings("FutureReturnValueIgnored") // nothing waits for the close
    void disconnect() {
        closedLocally = true;
        fail(new IOException(to + " does not answer"));
        var unused = ready.thenAccept(Channel::close);
    }

    /** Fails all pending calls. The next call gets a new link. */
    void fail(Throwable cause) {
        events.down(this);
        boolean unused = ready.completeExceptionally(cause);
        failAll(cause);
    }

    /**
     * Fails the pending calls. If the peer closed the connection, it has either received a request or never will. If
     * this node did, the kernel may still deliver buffered requests, so each call fails only after its deadline.
     */
    private void failAll(Throwable cause) {
        calls.forEach((number, call) -> {
            long left = closedLocally ? call.until - System.nanoTime() : 0;
            if (left > 0) {
                var unused = timer.newTimeout(timeout -> end(number, null, cause), left, TimeUnit.NANOSECONDS);
            } else {
                end(number, null, cause);
            }
        });
    }
}
