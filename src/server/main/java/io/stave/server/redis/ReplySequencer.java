package io.stave.server.redis;

import io.netty.channel.ChannelHandlerContext;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.frontend.ServerContext;
import io.stave.server.redis.channels.Subscriber;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.ReplySender;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
import io.stave.server.service.PubSubMessage;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends a connection's replies in command order, whatever order the results arrive in, batching those that are ready.
 * Each command calls exactly one of {@link #reply}, {@link #read}, {@code execute}, {@link #call} and {@link #await}.
 * Confined to the event loop.
 */
public final class ReplySequencer {

    /** Messages, or message chunks, sent before yielding to other connections. */
    private static final int MAX_MESSAGES_PER_TURN = 1_000;

    /** The size assumed for a pending read, whose real length is not known yet. */
    private static final int ESTIMATED_READ_BYTES = 4 << 10;

    /** Pending reads count 1/N of their predicted length, so that even the largest overlap. */
    private static final int LARGE_READ_DISCOUNT = 8;

    private final RedisConnection connection;
    private final RedisFrontEnd frontEnd;
    private final ServerContext shared;
    private final ChannelHandlerContext context;
    private final Share share;
    private final ReplySender sender;
    private final PendingReplies pending = new PendingReplies();
    private final ReadPipeline reads;
    private final WritePipeline writes;
    private final ScriptPipeline calls;

    /** The reply being streamed, if any. Nothing else is done for this client until it finishes. */
    private @Nullable StreamedReply streamedReply;

    /** The client's subscriptions; null until it subscribes. */
    private @Nullable Subscriber subscriber;

    /** The command whose reply must precede the queued messages, because it may have published them. */
    private @Nullable PendingReply<?> publisher;

    /** The length of the last value read, which predicts the next. */
    private long lastReadBytes = Value.CHUNK_LENGTH;

    private boolean closed;

    // The current command.
    private RedisCommand definition;
    private long began;
    private long cost;
    private boolean silent;

    ReplySequencer(
            RedisConnection connection,
            RedisFrontEnd frontEnd,
            ServerContext shared,
            ChannelHandlerContext context,
            Share share) {
        this.connection = connection;
        this.frontEnd = frontEnd;
        this.shared = shared;
        this.context = context;
        this.share = share;
        this.sender = new ReplySender(context);
        MemoryWait wait = new MemoryWait(connection, shared.memory(), context.executor());
        this.reads = new ReadPipeline(connection, pending, shared.memory(), wait);
        this.writes = new WritePipeline(connection, frontEnd.rewrites(), shared.memory(), wait);
        this.calls = new ScriptPipeline(connection);
        this.definition = frontEnd.verbs().unknown();
    }

    /**
     * Sets the command that the next reply belongs to.
     *
     * @param since the {@link System#nanoTime} at which its last byte arrived
     * @param bytes its approximate memory cost
     * @param unwanted whether its reply is suppressed
     */
    void begin(RedisCommand command, long since, long bytes, boolean unwanted) {
        definition = command;
        began = since;
        cost = bytes;
        silent = unwanted;
    }

    /** Returns the approximate memory cost of the current command. */
    long cost() {
        return cost;
    }

    /** Sets whether the current reply is suppressed. */
    public void silence(boolean unwanted) {
        silent = unwanted;
    }

    /** Replies immediately, or after any earlier replies. */
    public void reply(Reply<@Nullable Void> replyWriter) {
        if (pending.isEmpty()) {
            replyNow(replyWriter, null);
        } else {
            add(replyWriter, false, cost).done = true;
        }
    }

    private <T extends @Nullable Object> void replyNow(Reply<T> replyWriter, @Nullable T result) {
        RespOutput out = frontEnd.output();
        int place = out.length();
        out.write(replyWriter, result, ResultSizes.bytes(result));
        frontEnd.tally().add(definition, began, !out.isError(place), connection);
        written(out, place, silent);
    }

    /** Reads a key, observing all earlier commands on this connection. */
    void read(NamespacedKey key, Consistency consistency, Reply<@Nullable Value> replyWriter) {
        if (pending.hasWrites()) {
            PendingReply<Outcome> reply = add(
                    (outcome, out) -> writeRead(replyWriter, outcome.result().value(), out),
                    true,
                    cost + ESTIMATED_READ_BYTES);
            writes.add(reply, new Command.Get(key));
            return;
        }
        CompletableFuture<@Nullable Value> value = shared.service().get(key, consistency);
        if (!pending.isEmpty()
                || !value.isDone()
                || value.isCompletedExceptionally()
                || !replyToRead(replyWriter, value.join())) {
            Reply<@Nullable Value> later = (found, out) -> writeRead(replyWriter, found, out);
            long estimate = pendingBytes(value);
            reads.add(
                    add(later, false, cost + estimate),
                    estimate,
                    value,
                    () -> shared.service().get(key, consistency));
        }
    }

    /** Replies with a value at once. Returns false if there is no memory for that. */
    private boolean replyToRead(Reply<@Nullable Value> replyWriter, @Nullable Value found) {
        long length = found == null ? 0 : found.bytes().length;
        connection.addWork(length);
        boolean isCharged = length > MemoryBudget.UNCOUNTED;
        if (isCharged && !share.tryReserve(length)) {
            return false;
        }
        countRead(found);
        replyNow(replyWriter, found);
        if (isCharged) {
            share.release(length);
        }
        return true;
    }

    /**
     * How much a read counts towards the connection's limit, so that large values do not pile up behind a slow read.
     */
    private long pendingBytes(CompletableFuture<@Nullable Value> value) {
        boolean known = value.isDone() && !value.isCompletedExceptionally();
        return Math.max(
                ESTIMATED_READ_BYTES, known ? ResultSizes.bytes(value.join()) : lastReadBytes / LARGE_READ_DISCOUNT);
    }

    private void writeRead(Reply<@Nullable Value> replyWriter, @Nullable Value found, RespOutput out) {
        countRead(found);
        out.write(replyWriter, found);
    }

    private void countRead(@Nullable Value found) {
        lastReadBytes = ResultSizes.bytes(found);
        shared.requests().read(found != null);
        RedisTraffic traffic = frontEnd.clients().traffic;
        (found == null ? traffic.misses : traffic.hits).add(1);
    }

    /** Submits a command to the service. */
    void execute(Command command, Reply<Outcome> replyWriter) {
        writes.add(add(replyWriter, true, cost), command);
    }

    /** Submits commands to be applied atomically. {@code bytes} is their memory cost. */
    public void execute(List<Command> commands, long bytes, Reply<Outcome> replyWriter) {
        writes.add(add(replyWriter, true, bytes), commands);
    }

    /** Submits a procedure call, ordered after earlier calls. */
    public void call(Procedure.Call call, Reply<byte[]> replyWriter) {
        calls.add(add(replyWriter, true, cost), call);
    }

    /** Replies when the future completes. Until then the next command waits, and {@code bytes} counts as in use. */
    public <T extends @Nullable Object> void await(CompletableFuture<T> future, long bytes, Reply<T> replyWriter) {
        PendingReply<T> reply = add(replyWriter, true, bytes);
        pending.setBarrier();
        var unused = future.whenComplete(reply);
    }

    /** Like {@link #await}, but repeats a read whose result finds no memory. No other command may be pending. */
    void awaitOrRepeat(Supplier<CompletableFuture<Outcome>> request, long bytes, Reply<Outcome> replyWriter) {
        CompletableFuture<Outcome> result = request.get();
        if (definition.group == RedisCommand.Group.READ) {
            PendingReply<Outcome> reply = add(replyWriter, false, bytes);
            pending.setBarrier();
            reads.add(reply, 0, result, request);
        } else {
            await(result, bytes, replyWriter);
        }
    }

    private <T extends @Nullable Object> PendingReply<T> add(Reply<T> replyWriter, boolean isWrite, long bytes) {
        PendingReply<T> reply = new PendingReply<>(connection, definition, began, isWrite, bytes, silent, replyWriter);
        pending.add(reply);
        return reply;
    }

    /** Fails the writes and scripts that have not been submitted to the service. */
    void refuseWaiting(ReplyException reason) {
        writes.refuseWaiting(reason);
        calls.refuseWaiting(reason);
    }

    PendingReplies pending() {
        return pending;
    }

    /** Returns the approximate memory held by pending and unsent replies, and by subscriptions. */
    long bytes() {
        return sender.unsent()
                + pending.bytes()
                - reads.estimatedBytes()
                + (streamedReply == null ? 0 : streamedReply.bytes())
                + (subscriber == null ? 0 : subscriber.bytes());
    }

    /** Returns whether further commands must wait for the client to read or for pending work to finish. */
    boolean isFull() {
        return isMidFrame() || pending.isFull() || !context.channel().isWritable();
    }

    /** Returns whether a reply can be written now, or its value read again. */
    boolean isReady() {
        return !isMidFrame()
                && (pending.isReady()
                        || (reads.mustRepeat() && context.channel().isWritable()));
    }

    /** Returns whether all replies have been written. */
    boolean isEmpty() {
        return !isMidFrame() && pending.isEmpty();
    }

    /** Whether a reply or a message is partly sent, so that other replies have to wait. */
    private boolean isMidFrame() {
        return streamedReply != null || isInMessage();
    }

    private boolean isInMessage() {
        return subscriber != null && subscriber.isInMessage();
    }

    /** Writes the replies that are ready. */
    void write(RespOutput out) {
        while (isReady()) {
            if (!pending.isReady()) {
                reads.repeat();
                continue;
            }
            PendingReply<?> reply = pending.remove();
            if (reply.isLarge()) {
                RespOutput own = new RespOutput(shared.memory());
                own.setResp3(out.isResp3());
                sender.send(out); // flush earlier replies first
                StreamedReply last = new StreamedReply(connection, context);
                streamedReply = last;
                last.write(reply, frontEnd.workers(), own);
                return;
            }
            int place = out.length();
            reply.write(out);
            reply.end();
            ended(reply, out.isError(place));
            written(out, place, reply.silent);
        }
    }

    /** Records metrics for a command whose reply has been written. */
    void ended(PendingReply<?> reply, boolean failed) {
        frontEnd.tally().add(reply.definition, reply.began, !failed, connection);
        if (reply == publisher) {
            scheduleMessages();
        }
    }

    private void written(RespOutput out, int place, boolean unwanted) {
        if (unwanted) {
            out.truncate(place);
        } else if (!out.gaps().isEmpty()) {
            StreamedReply reply = new StreamedReply(connection, context);
            streamedReply = reply;
            RespOutput all = out.copy();
            out.clear();
            reply.send(all, place);
        } else if (out.length() >= shared.memory().buffer()) {
            // Flush before the next command, which must not run if the client is not reading.
            sender.send(out);
        }
    }

    /** Submits queued work to the service and flushes the encoded replies. */
    void send(RespOutput out) {
        writes.send();
        calls.send();
        frontEnd.clients().traffic.bytesSent.add(out.length());
        sender.send(out);
    }

    /** Called when the channel becomes writable again, or a wait for memory is to continue. */
    void resume() {
        if (streamedReply != null) {
            streamedReply.resume();
        }
        writes.send();
        scheduleMessages();
    }

    /** Called when a streamed reply has finished. */
    void streamedReplySent() {
        streamedReply = null;
        connection.run();
        scheduleMessages();
    }

    /** {@return the client's subscriber, created on first use} */
    public Subscriber subscriber() {
        Subscriber known = subscriber;
        if (known == null) {
            known = new Subscriber(share, new SubscriberSink());
            subscriber = known;
        }
        return known;
    }

    boolean isSubscribed() {
        return subscriber != null && subscriber.isSubscribed();
    }

    String describeSubscriptions() {
        return subscriber == null ? " sub=0 psub=0 ssub=0" : subscriber.describe();
    }

    void endSubscriptions() {
        if (subscriber != null) {
            subscriber.close();
            subscriber = null;
        }
    }

    /** Schedules delivery of messages that were held back. */
    private void scheduleMessages() {
        if (subscriber != null && subscriber.hasNext()) {
            frontEnd.arrived(new MessageDelivery());
        }
    }

    /** Connects publishers to this client. */
    private final class SubscriberSink implements Subscriber.Sink {
        @Override
        public boolean mayReceive(PubSubMessage message) {
            return connection.client().mayReceive(message);
        }

        @Override
        public boolean isClusterClient() {
            return connection.client().info().isClusterClient();
        }

        @Override
        public void wakeUp() {
            frontEnd.arrived(new MessageDelivery());
        }

        @Override
        public void disconnect() {
            connection.close("exceeded the memory limit for unread messages");
        }
    }

    /** Delivers queued messages between two replies. */
    private final class MessageDelivery extends LoopCompletion {
        MessageDelivery() {
            super(ReplySequencer.this.connection);
        }

        @Override
        void deliver() {
            if (!isInMessage() && waitsForPublisher()) {
                return;
            }
            RespOutput out = frontEnd.output();
            out.setResp3(connection.client().isResp3());
            int buffer = shared.memory().buffer();
            int count = 0;
            boolean endedLongMessage = false;
            while (!endedLongMessage
                    && subscriber != null
                    && streamedReply == null
                    && context.channel().isWritable()) {
                boolean wasInMessage = isInMessage();
                if (count++ == MAX_MESSAGES_PER_TURN || !subscriber.writeNext(out, buffer)) {
                    break;
                }
                endedLongMessage = wasInMessage && !isInMessage();
                if (out.length() >= buffer) {
                    sendMessages(out);
                }
            }
            sendMessages(out);
            if (endedLongMessage) {
                connection.run(); // Commands and replies that waited for it go before the next message.
            }
            if (endedLongMessage || count > MAX_MESSAGES_PER_TURN) {
                ReplySequencer.this.scheduleMessages();
            }
        }

        private boolean waitsForPublisher() {
            publisher = publisher == null ? pending.publisher() : publisher;
            if (publisher != null && publisher.ended) {
                publisher = null;
            }
            return publisher != null;
        }

        private void sendMessages(RespOutput out) {
            frontEnd.clients().traffic.bytesSent.add(out.length());
            sender.send(out);
        }
    }

    /** Returns whether the client has left output unread for a minute. Call once per second. */
    boolean isStuck(long now) {
        return sender.isStuck(now);
    }

    /**
     * Returns whether writes may be submitted: the channel is writable and no earlier read is pending, or the
     * connection has closed.
     */
    boolean mayWrite() {
        return closed || (context.channel().isWritable() && reads.isEmpty());
    }

    /** Called when the connection closes. */
    void close() {
        closed = true;
        if (streamedReply != null) {
            streamedReply.close();
        }
        endSubscriptions();
        reads.close();
        writes.close();
        calls.close();
        frontEnd.rewrites().release(connection);
        pending.close();
    }
}
