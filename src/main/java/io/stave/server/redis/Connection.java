package io.stave.server.redis;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.timeout.IdleStateEvent;
import io.stave.server.redis.resp.ErrorLines;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Parser;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.util.Memory;
import io.stave.server.util.Memory.Share;
import io.stave.server.util.Shared;
import io.vertx.core.net.NetSocket;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * The bytes of one connection. Commands are carried out as they arrive and may be under way together; their replies go
 * out in the order of the commands, and all that are ready in one piece. Whoever asks for more than he reads, or than
 * fits into memory, is not read from for a while.
 */
public final class Connection extends ChannelInboundHandlerAdapter implements Supplier<String> {

    private static final Logger LOG = System.getLogger("io.stave");

    /** What is done for one client before others have their turn: so many short commands, or KiB of long values. */
    private static final int MOST_WORK = 1_000;

    /** A client that leaves a command half sent is given up after so long. */
    private static final long PATIENCE = TimeUnit.SECONDS.toNanos(60);

    private final RedisFrontEnd frontEnd;
    private final Shared shared;
    private final NetSocket socket;
    private final ChannelHandlerContext context;
    private final Share share;
    private final Replies replies;
    private final Client client;
    private final IncomingValue incoming;
    private final Parser parser;

    /** What this connection has told its share that it holds between two calls. */
    private long counted;

    /** Whether the command that was found waits until there is nothing pending. */
    private boolean held;

    /** Whether the client wants a reply to it. */
    private boolean silent;

    /** What was done for him since others had their turn. */
    private long work;

    private boolean running;
    private boolean ending;
    private boolean closed;
    private long lastRead = System.nanoTime();

    /**
     * Creates it.
     *
     * @param context of the handler behind this one
     */
    Connection(RedisFrontEnd frontEnd, Shared shared, NetSocket socket, ChannelHandlerContext context) {
        this.frontEnd = frontEnd;
        this.shared = shared;
        this.socket = socket;
        this.context = context;
        this.share = shared.memory().share();
        this.replies = new Replies(this, frontEnd, shared, context, share);
        this.client = new Client(this, frontEnd, shared);
        this.incoming =
                new IncomingValue(client, share, () -> context.executor().execute(this::run));
        this.parser = new Parser(shared.memory(), share, incoming);
        client.refresh();
        int buffer = shared.memory().buffer();
        context.channel()
                .config()
                .setRecvByteBufAllocator(frontEnd.reads())
                .setWriteBufferWaterMark(new WriteBufferWaterMark(buffer / 2, buffer))
                // Who sends commands and then nothing more still wants the replies.
                .setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        client.enter();
    }

    Client client() {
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
            parser.add(data, frontEnd.input(parser.unread() + data.readableBytes()));
        } finally {
            data.release();
        }
        run();
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext from) {
        // Nothing was left to those behind.
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext from, Object event) {
        if (event instanceof ChannelInputShutdownEvent) {
            end();
        } else if (!(event instanceof IdleStateEvent) || !client.isSubscribed()) { // who listens need not speak
            from.fireUserEventTriggered(event);
        }
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext from) {
        from.fireChannelWritabilityChanged();
        if (from.channel().isWritable()) {
            replies.goOn();
            run();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext from, Throwable failure) {
        fail(failure);
    }

    /** Ends a connection whose replies cannot be told apart any more. */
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
        incoming.drop();
        client.close();
        share.close();
        from.fireChannelInactive();
    }

    /** Takes no more commands, and closes the connection after the last reply. */
    public void end() {
        ending = true;
        run();
    }

    /** Carries out what has arrived, as far as that goes now, and sends the replies that are ready. */
    void run() {
        if (running || closed) {
            return;
        }
        running = true;
        work = 0;
        replies.pending().limit(share.most());
        Output out = frontEnd.output();
        out.form(client.isResp3());
        try {
            boolean more = true;
            // Sending may have made room for more, which nobody else would notice.
            while (replies.isReady() || more && isFree()) {
                replies.write(out);
                while (more && isFree()) {
                    more = carryOutNext();
                    replies.write(out);
                }
                replies.send(out);
            }
        } finally {
            // After a failure there may be something left, which the next client must not get.
            out.clear();
            frontEnd.tally().end();
            parser.keep();
            count();
            running = false;
        }
        if (work >= MOST_WORK) {
            // As something to be done later, which comes after the connections have been looked at: of tasks that are
            // ready, an event loop does those of a whole second before.
            var unused = context.executor().schedule(this::run, 0, TimeUnit.NANOSECONDS);
        }
        boolean reads = isFree();
        if (context.channel().config().isAutoRead() != reads) {
            context.channel().config().setAutoRead(reads);
        }
        if (ending && replies.isEmpty()) {
            var unused = socket.close();
        }
    }

    /** Tells the share what is held until something happens again. What is needed meanwhile is asked for before. */
    private void count() {
        long now = parser.unread() + replies.bytes() + client.bytes();
        if (now != counted) {
            share.add(now - counted);
            counted = now;
        }
    }

    /** Whether another command may be carried out. */
    private boolean isFree() {
        return !ending && work < MOST_WORK && !replies.isFull() && (!held || replies.isEmpty()) && !incoming.isBusy();
    }

    /** Carries out the next command; returns whether there was one. */
    private boolean carryOutNext() {
        try {
            if (!held && !parser.next()) {
                return false;
            }
        } catch (ReplyException e) {
            // Nobody can tell where the next command begins.
            ending = true;
            replies.begin(frontEnd.verbs().unknown(), lastRead, 0, false);
            replies.reply((nothing, out) -> out.error(String.valueOf(e.getMessage())));
            return false;
        }
        silent = held ? silent : client.isSilent();
        held = false;
        Words words = parser.words();
        long cost = words.cost();
        worked(cost);
        Verb verb = frontEnd.verbs().find(words);
        replies.begin(verb, lastRead, cost, silent);
        long taken = 0;
        try {
            String refusal = parser.refusal();
            if (refusal == null && cost > Memory.UNCOUNTED) {
                if (share.take(cost)) {
                    taken = cost;
                } else {
                    refusal = parser.refusal(cost);
                }
            }
            if (refusal != null) {
                client.refuse(refusal);
            }
            if (!replies.pending().holdsUp(verb) || !waits()) {
                client.run(verb, words);
            }
        } catch (ReplyException e) {
            replies.reply((nothing, to) -> to.error(String.valueOf(e.getMessage())));
        } catch (RuntimeException e) {
            replies.reply((nothing, to) -> to.error(ErrorLines.line(e)));
        }
        if (!held) {
            parser.forget();
            incoming.drop();
        }
        if (taken > 0) {
            count(); // what is left of it
            share.give(taken);
        }
        return true;
    }

    /** Takes note that a command was carried out which has or brings so many bytes. */
    void worked(long bytes) {
        work += 1 + (bytes >> 10);
    }

    /** Has the command carried out again when all before it have their replies; false if they have. */
    boolean waits() {
        held = !replies.isEmpty();
        return held;
    }

    /** {@return the words of the command that is being carried out, to be kept} */
    Words detachWords() {
        return parser.detach();
    }

    /** Takes an answer of the service, on any thread. */
    void arrived(Arrival answer) {
        if (context.executor().inEventLoop() && running) {
            answer.arrive();
        } else {
            frontEnd.arrived(answer);
        }
    }

    /** Has the service carry out commands that were sent together. */
    CompletableFuture<Outcome> executeTogether(Transaction transaction) {
        try {
            return shared.service().executeTogether(transaction, client.consistency());
        } catch (RuntimeException | OutOfMemoryError e) {
            // Else the commands would have no reply, and would never give back their memory.
            return CompletableFuture.failedFuture(e);
        }
    }

    KeyValueService service() {
        return shared.service();
    }

    public Replies replies() {
        return replies;
    }

    public Share share() {
        return share;
    }

    IncomingValue incoming() {
        return incoming;
    }

    /**
     * The memory of the connection, in bytes, under all the names that Redis has for its parts: clients take them for
     * numbers. Of those that are 0 there is nothing, or it is in the sum alone.
     */
    String describeMemory() {
        return " qbuf=" + parser.unread()
                + " qbuf-free=0 argv-mem=0 multi-mem=" + client.bytes()
                + " rbs=0 rbp=0 obl=0 oll=0 omem=" + replies.bytes()
                + " tot-mem=" + counted + " events=r";
    }

    /** Whether nobody knows who sends the commands, so that they must be short. */
    void strangerIs(boolean there) {
        parser.stranger(there);
        share.known(!there);
    }

    /** In which form this reply and the next ones are written. */
    void form(boolean isResp3) {
        frontEnd.output().form(isResp3);
    }

    /** Ends a connection that has been stuck for too long, or may do less; to be called about once a second. */
    void check(long now) {
        client.refresh();
        count();
        String reason = replies.isStuck(now)
                ? "not read its replies for a minute"
                : isFree() && parser.isInside() && now - lastRead > PATIENCE
                        ? "sent half a command for a minute"
                        : share.isGreedy(now) ? "held memory for seconds that others need" : null;
        if (reason != null) {
            close(reason);
        }
    }

    /** Closes it because of what its client has done; on any thread. */
    void close(String reason) {
        LOG.log(Level.INFO, "closed the connection of " + get() + ", which has " + reason);
        close();
    }

    /** Closes the connection of somebody who speaks HTTP, before more of his request is taken for commands. */
    void endHttp() {
        if (frontEnd.mayWarn()) {
            LOG.log(
                    Level.WARNING,
                    "closed the connection of " + get()
                            + ", which has sent an HTTP request to the port for the Redis protocol");
        }
        ending = true;
        close();
    }

    /** Closes it at once, whatever is under way. */
    void close() {
        var unused = context.close();
    }

    /** {@return the address of the client} */
    @Override
    public String get() {
        return String.valueOf(socket.remoteAddress());
    }
}
