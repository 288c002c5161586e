package io.stave.server.redis;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.timeout.IdleStateEvent;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.frontend.ServerContext;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.RedisErrors;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.redis.resp.RespParser;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.vertx.core.net.NetSocket;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * The Netty handler of one Redis connection. Commands execute as they arrive, and several may be in flight. Replies are
 * sent in command order, with all that are ready in one write. Reading pauses while the client is not consuming its
 * replies or has reached its memory limit.
 */
public final class RedisConnection extends ChannelInboundHandlerAdapter implements Supplier<String> {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Work done for one client before yielding the event loop, in small commands or KiB of data. */
    private static final int MAX_WORK_PER_TURN = 1_000;

    /** A client that leaves a command incomplete for this long is disconnected. */
    private static final long PARTIAL_COMMAND_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(60);

    private final RedisFrontEnd frontEnd;
    private final ServerContext shared;
    private final NetSocket socket;
    private final ChannelHandlerContext context;
    private final Share share;
    private final ReplySequencer replies;
    private final RedisSession client;
    private final IncomingValue incoming;
    private final RespParser parser;
    private final PipelineBounds pipeline = new PipelineBounds();

    /** The bytes charged to the memory share for state held between events. */
    private long accountedBytes;

    /** Whether the parsed command is waiting for all pending replies. */
    private boolean deferred;

    /** Whether it is also waiting for its turn under a rate limit. */
    private boolean throttled;

    /** Whether that command's reply is suppressed. */
    private boolean silent;

    /** Work done since this connection last yielded the event loop. */
    private long work;

    private boolean running;
    private boolean ending;
    private boolean closed;
    private long lastRead = System.nanoTime();

    /**
     * Creates the handler.
     *
     * @param context the context of the next handler in the pipeline
     */
    RedisConnection(RedisFrontEnd frontEnd, ServerContext shared, NetSocket socket, ChannelHandlerContext context) {
        this.frontEnd = frontEnd;
        this.shared = shared;
        this.socket = socket;
        this.context = context;
        this.share = shared.memory().share();
        this.replies = new ReplySequencer(this, frontEnd, shared, context, share);
        this.client = new RedisSession(this, frontEnd, shared);
        this.incoming =
                new IncomingValue(client, share, () -> context.executor().execute(this::run));
        this.parser = new RespParser(shared.memory(), share, incoming);
        client.refresh();
        int buffer = shared.memory().buffer();
        context.channel()
                .config()
                .setRecvByteBufAllocator(frontEnd.reads())
                .setWriteBufferWaterMark(new WriteBufferWaterMark(buffer / 2, buffer))
                // A client that shuts down its output still expects the replies.
                .setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        client.register();
    }

    RedisSession client() {
        return client;
    }

    public NetSocket socket() {
        return socket;
    }

    long lastRead() {
        return lastRead;
    }

    @Override
    public void channelRead(ChannelHandlerContext from, Object message) {
        ByteBuf data = (ByteBuf) message;
        try {
            if (ending) {
                return;
            }
            lastRead = System.nanoTime();
            frontEnd.clients().traffic.bytesRead.add(data.readableBytes());
            pipeline.received(data.readableBytes(), replies.isEmpty());
            parser.add(data, frontEnd.input(parser.unread() + data.readableBytes()));
        } finally {
            data.release();
        }
        run();
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext from) {
        // No reads were passed on to later handlers.
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext from, Object event) {
        if (event instanceof ChannelInputShutdownEvent) {
            end();
        } else if (!(event instanceof IdleStateEvent) || !client.isSubscribed()) { // subscribers may be idle
            from.fireUserEventTriggered(event);
        }
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext from) {
        from.fireChannelWritabilityChanged();
        if (from.channel().isWritable()) {
            replies.resume();
            run();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext from, Throwable failure) {
        fail(failure);
    }

    /** Closes the connection after a failure that leaves the reply stream out of sync. */
    void fail(Throwable failure) {
        if (!(failure instanceof IOException)) {
            LOG.log(Level.ERROR, "closing the connection of " + get(), failure);
        }
        close();
    }

    @Override
    public void channelInactive(ChannelHandlerContext from) {
        closed = true;
        ending = true;
        replies.close();
        incoming.discard();
        client.close();
        share.close();
        from.fireChannelInactive();
    }

    /** Stops accepting commands, and closes the connection after the last reply. */
    public void end() {
        ending = true;
        run();
    }

    /** Executes as many received commands as possible and sends the replies that are ready. */
    void run() {
        if (running || closed) {
            return;
        }
        running = true;
        work = 0;
        replies.pending().limit(share.currentLimit());
        RespOutput out = frontEnd.output();
        out.setResp3(client.isResp3());
        try {
            boolean more = true;
            // Sending may free capacity for more commands, and no other event would signal that.
            while (replies.isReady() || (more && canExecute())) {
                replies.write(out);
                while (more && canExecute()) {
                    more = executeNext();
                    replies.write(out);
                }
                replies.send(out);
            }
        } finally {
            // The buffer is shared: output left by a failure must not reach the next client.
            out.clear();
            frontEnd.tally().end();
            parser.releaseSharedInput();
            updateAccounting();
            running = false;
        }
        if (work >= MAX_WORK_PER_TURN) {
            // Use schedule(), so that the event loop polls for I/O first. It runs immediate tasks for up to a second
            // without polling.
            var unused = context.executor().schedule(this::run, 0, TimeUnit.NANOSECONDS);
        }
        boolean reads = canExecute();
        if (context.channel().config().isAutoRead() != reads) {
            context.channel().config().setAutoRead(reads);
        }
        if (ending && replies.isEmpty()) {
            var unused = socket.close();
        }
    }

    /**
     * Charges the memory share for what is held until the next event. Transient memory is reserved separately, before
     * use.
     */
    private void updateAccounting() {
        long now = parser.unread() + replies.bytes() + client.bytes();
        if (now != accountedBytes) {
            share.add(now - accountedBytes);
            accountedBytes = now;
        }
    }

    /** Returns whether another command may execute now. */
    private boolean canExecute() {
        return !ending
                && work < MAX_WORK_PER_TURN
                && !replies.isFull()
                && !throttled
                && (!deferred || replies.isEmpty())
                && !incoming.isBusy();
    }

    /** Executes the next command. Returns false if there is none. */
    private boolean executeNext() {
        try {
            if (!deferred && !parser.next()) {
                if (!parser.hasPartialCommand()) {
                    pipeline.nextCommand(0); // after blank lines
                }
                return false;
            }
        } catch (ReplyException e) {
            // After a protocol error the start of the next command is unknown.
            ending = true;
            replies.begin(frontEnd.verbs().unknown(), lastRead, 0, false);
            replies.reply((nothing, out) -> out.error(String.valueOf(e.getMessage())));
            return false;
        }
        silent = deferred ? silent : client.isSilent();
        deferred = false;
        CommandArgs words = parser.words();
        long cost = words.cost();
        addWork(cost);
        RedisCommand definition = frontEnd.verbs().find(words);
        replies.begin(definition, lastRead, cost, silent);
        long taken = 0;
        try {
            String refusal = pipeline.refuses(definition) ? PipelineBounds.REFUSED : parser.rejection();
            if (refusal == null && cost > MemoryBudget.UNCOUNTED) {
                if (share.tryReserve(cost)) {
                    taken = cost;
                } else {
                    refusal = parser.rejection(cost);
                }
            }
            if (refusal != null) {
                client.reject(refusal);
            }
            if (!replies.pending().blocks(definition) || !deferUntilIdle()) {
                client.run(definition, words);
            }
        } catch (RuntimeException e) {
            if (beginsPipeline()) {
                firstCommandFailed(e);
            }
            replies.reply((nothing, to) -> to.error(RedisErrors.line(e)));
        }
        if (!deferred) {
            parser.discardCommand();
            pipeline.nextCommand(parser.unread());
            incoming.discard();
        }
        if (taken > 0) {
            updateAccounting(); // charge for what the command retains
            share.release(taken);
        }
        return true;
    }

    /** Counts a command that carries or returns this many bytes toward the work limit. */
    void addWork(long bytes) {
        work += 1 + (bytes >> 10);
    }

    /**
     * Defers the current command until all earlier ones have replied, then runs it again. Returns false if none is
     * pending.
     */
    boolean deferUntilIdle() {
        deferred = !replies.isEmpty();
        return deferred;
    }

    /** Defers the current command, and stops reading, for this long. Returns false if that is 0. */
    boolean deferFor(long nanos) {
        if (nanos > 0) {
            deferred = true;
            throttled = true;
            var unused = context.executor().schedule(this::endThrottling, nanos, TimeUnit.NANOSECONDS);
        }
        return throttled;
    }

    private void endThrottling() {
        throttled = false;
        lastRead = System.nanoTime(); // the wait makes neither the request slow nor the client stalled
        try {
            run();
        } catch (RuntimeException | OutOfMemoryError e) {
            fail(e);
        }
    }

    /** Whether the client may take the current command's reply for that of a whole pipeline. */
    boolean beginsPipeline() {
        return pipeline.isFirst() && !silent;
    }

    /** Refuses the rest of a pipeline's writes if the client may resend them; see {@link PipelineBounds}. */
    void firstCommandFailed(Throwable failure) {
        if (RedisErrors.invitesRetry(failure)) {
            pipeline.refuseReceived();
            client.abortTransaction();
            replies.refuseWaiting(new ReplyException(PipelineBounds.REFUSED));
        }
    }

    /** {@return the current command's arguments, in a form that the caller may keep} */
    CommandArgs detachWords() {
        return parser.detach();
    }

    /** Accepts a result from the service. May be called on any thread. */
    void enqueue(LoopCompletion completion) {
        if (context.executor().inEventLoop() && running) {
            completion.deliver();
        } else {
            frontEnd.arrived(completion);
        }
    }

    /** Submits a batch of pipelined commands to the service. */
    CompletableFuture<Outcome> executeTogether(ServiceTransaction transaction) {
        try {
            return shared.service().executeTogether(transaction, client.consistency());
        } catch (RuntimeException | OutOfMemoryError e) {
            // Otherwise the commands would never reply or release their memory.
            return CompletableFuture.failedFuture(e);
        }
    }

    KeyValueService service() {
        return shared.service();
    }

    public ReplySequencer replies() {
        return replies;
    }

    public Share share() {
        return share;
    }

    IncomingValue incoming() {
        return incoming;
    }

    /**
     * Returns the memory fields of {@code CLIENT LIST}, in bytes. Clients parse all of them as numbers, so fields that
     * do not apply, or are only included in the total, are 0.
     */
    String describeMemory() {
        return " qbuf=" + parser.unread()
                + " qbuf-free=0 argv-mem=0 multi-mem=" + client.bytes()
                + " rbs=0 rbp=0 obl=0 oll=0 omem=" + replies.bytes()
                + " tot-mem=" + accountedBytes + " events=r";
    }

    /** Sets whether the client is unauthenticated, which limits the size of its commands. */
    void setUnauthenticated(boolean there) {
        parser.unauthenticated(there);
        share.authenticated(!there);
    }

    /** Selects RESP2 or RESP3, starting with the current reply. */
    void setResp3(boolean isResp3) {
        frontEnd.output().setResp3(isResp3);
    }

    /**
     * Refreshes permissions, and closes the connection if it is stalled or hoarding memory. Call about once per second.
     */
    void check(long now) {
        client.refresh();
        updateAccounting();
        String reason = replies.isStuck(now)
                ? "not read its replies for a minute"
                : canExecute() && parser.hasPartialCommand() && now - lastRead > PARTIAL_COMMAND_TIMEOUT_NANOS
                        ? "left a command incomplete for a minute"
                        : share.isOverLimit(now) ? "held memory for seconds while other clients needed it" : null;
        if (reason != null) {
            close(reason);
        }
    }

    /** Closes the connection because of the client's behaviour, and logs the reason. May be called on any thread. */
    void close(String reason) {
        LOG.log(Level.INFO, "closed the connection of " + get() + ", which has " + reason);
        close();
    }

    /** Closes a connection that sent HTTP, before more of the request is interpreted as commands. */
    void endHttp() {
        if (frontEnd.mayWarn()) {
            LOG.log(
                    Level.WARNING,
                    "closed the connection of " + get() + ", which has sent an HTTP request to the Redis port");
        }
        ending = true;
        close();
    }

    /** Closes the connection immediately, without waiting for pending replies. */
    void close() {
        var unused = context.close();
    }

    /** {@return the address of the client} */
    @Override
    public String get() {
        return String.valueOf(socket.remoteAddress());
    }
}
