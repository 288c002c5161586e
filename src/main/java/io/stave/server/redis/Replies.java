package io.stave.server.redis;

import io.netty.channel.ChannelHandlerContext;
import io.stave.server.redis.channels.Subscriber;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.Sender;
import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Message;
import io.stave.server.service.Procedure;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import io.stave.server.util.Memory;
import io.stave.server.util.Memory.Share;
import io.stave.server.util.Shared;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The replies of a connection: they go out in the order of the commands, in whatever order the results come, and all
 * that are ready in one piece. Each command calls exactly one of {@link #reply}, {@link #read}, {@code execute} and
 * {@link #await}. For the event loop.
 */
public final class Replies {

    /** How many messages, or pieces of one, are sent before other connections have their turn. */
    private static final int MOST_MESSAGES = 1_000;

    /** What a value counts that is being read: nobody knows how long it is. */
    private static final int READ_BYTES = 4 << 10;

    private final Connection connection;
    private final RedisFrontEnd frontEnd;
    private final Shared shared;
    private final ChannelHandlerContext context;
    private final Share share;
    private final Sender sender;
    private final PendingReplies pending = new PendingReplies();
    private final Writes writes;
    private final Calls calls;

    /** One that takes longer than others may wait: nothing else is done for this client until it is over. */
    private @Nullable LongReply longReply;

    /** What the client listens to; null if he never has. */
    private @Nullable Subscriber subscriber;

    /** The command whose reply comes before the messages that there are: it may have sent them itself. */
    private @Nullable Pending<?> publisher;

    private boolean closed;

    // The command that is being carried out.
    private Verb verb;
    private long began;
    private long cost;
    private boolean silent;

    Replies(Connection connection, RedisFrontEnd frontEnd, Shared shared, ChannelHandlerContext context, Share share) {
        this.connection = connection;
        this.frontEnd = frontEnd;
        this.shared = shared;
        this.context = context;
        this.share = share;
        this.sender = new Sender(context);
        this.writes = new Writes(connection, frontEnd.rewrites());
        this.calls = new Calls(connection);
        this.verb = frontEnd.verbs().unknown();
    }

    /**
     * Says which command the next reply is for.
     *
     * @param since {@link System#nanoTime} when its last byte had come
     * @param bytes about how much memory it takes
     * @param unwanted whether the client wants no reply
     */
    void begin(Verb command, long since, long bytes, boolean unwanted) {
        verb = command;
        began = since;
        cost = bytes;
        silent = unwanted;
    }

    /** About how much memory the command takes that is being carried out. */
    long cost() {
        return cost;
    }

    /** Changes whether this reply is wanted. */
    public void silence(boolean unwanted) {
        silent = unwanted;
    }

    /** Replies at once, or after the commands before. */
    public void reply(Reply<@Nullable Void> answer) {
        if (pending.isEmpty()) {
            replyNow(answer, null);
        } else {
            add(answer, false, cost).done = true;
        }
    }

    private <T extends @Nullable Object> void replyNow(Reply<T> answer, @Nullable T result) {
        Output out = frontEnd.output();
        int place = out.length();
        out.write(answer, result);
        frontEnd.tally().add(verb, began, !out.isError(place), connection);
        written(out, place, silent);
    }

    /** Reads a key, as the commands before leave it. */
    void read(Key key, Consistency consistency, Reply<@Nullable Value> answer) {
        if (pending.hasWrites()) {
            Pending<Outcome> reply =
                    add((outcome, out) -> writeRead(answer, outcome.result().value(), out), true, cost + READ_BYTES);
            writes.add(reply, new Command.Get(key));
            return;
        }
        CompletableFuture<@Nullable Value> value = shared.service().get(key, consistency);
        if (!pending.isEmpty() || !value.isDone() || value.isCompletedExceptionally()) {
            Reply<@Nullable Value> later = (found, out) -> writeRead(answer, found, out);
            var unused = value.whenComplete(add(later, false, cost + READ_BYTES));
            return;
        }
        Value found = value.join();
        countRead(found);
        long length = found == null ? 0 : found.bytes().length;
        connection.worked(length);
        if (length <= Memory.UNCOUNTED) {
            replyNow(answer, found);
        } else if (share.take(length)) {
            replyNow(answer, found);
            share.give(length);
        } else {
            throw Results.noMemory(verb);
        }
    }

    private void writeRead(Reply<@Nullable Value> answer, @Nullable Value found, Output out) {
        countRead(found);
        out.write(answer, found);
    }

    private void countRead(@Nullable Value found) {
        shared.requests().read(found != null);
        Traffic traffic = frontEnd.clients().traffic;
        (found == null ? traffic.misses : traffic.hits).add(1);
    }

    /** Has the service carry out a command. */
    void execute(Command command, Reply<Outcome> answer) {
        writes.add(add(answer, true, cost), command);
    }

    /** Likewise several at one point in time, which take so many bytes. */
    public void execute(List<Command> commands, long bytes, Reply<Outcome> answer) {
        writes.add(add(answer, true, bytes), commands);
    }

    /** Has the service run a procedure, behind those before it. */
    public void call(Procedure.Call call, Reply<byte[]> answer) {
        calls.add(add(answer, true, cost), call);
    }

    /** Replies when a future is complete; the next command waits for that. Until then so many bytes are taken. */
    public <T extends @Nullable Object> void await(CompletableFuture<T> future, long bytes, Reply<T> answer) {
        Pending<T> reply = add(answer, true, bytes);
        pending.bar();
        var unused = future.whenComplete(reply);
    }

    private <T extends @Nullable Object> Pending<T> add(Reply<T> answer, boolean isWrite, long bytes) {
        Pending<T> reply = new Pending<>(connection, verb, began, isWrite, bytes, silent, answer);
        pending.add(reply);
        return reply;
    }

    PendingReplies pending() {
        return pending;
    }

    /** About how many bytes they take, and those that the client has not read. */
    long bytes() {
        return sender.unsent()
                + pending.bytes()
                + (longReply == null ? 0 : longReply.bytes())
                + (subscriber == null ? 0 : subscriber.bytes());
    }

    /** Whether the client gets no reply to another command before he has read some, or something has ended. */
    boolean isFull() {
        return isInterrupted() || pending.isFull() || !context.channel().isWritable();
    }

    /** Whether one can be written now. */
    boolean isReady() {
        return !isInterrupted() && pending.isReady();
    }

    /** Whether there are none that have yet to be written. */
    boolean isEmpty() {
        return !isInterrupted() && pending.isEmpty();
    }

    /** Whether a reply or a message is partly sent, so that other replies have to wait. */
    private boolean isInterrupted() {
        return longReply != null || isInMessage();
    }

    private boolean isInMessage() {
        return subscriber != null && subscriber.isInMessage();
    }

    /** Writes those that are ready. */
    void write(Output out) {
        while (isReady()) {
            Pending<?> reply = pending.remove();
            if (reply.isLong()) {
                Output own = new Output(shared.memory());
                own.form(out.isResp3());
                sender.send(out); // what comes before it
                LongReply last = new LongReply(connection, context);
                longReply = last;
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

    /** Counts a command whose reply is written. */
    void ended(Pending<?> reply, boolean failed) {
        frontEnd.tally().add(reply.verb, reply.began, !failed, connection);
        if (reply == publisher) {
            ring();
        }
    }

    private void written(Output out, int place, boolean unwanted) {
        if (unwanted) {
            out.cut(place);
        } else if (!out.gaps().isEmpty()) {
            LongReply reply = new LongReply(connection, context);
            longReply = reply;
            Output all = out.copy();
            out.clear();
            reply.send(all, place);
        } else if (out.length() >= shared.memory().buffer()) {
            // Before the next command, which may not be carried out if the client does not read.
            sender.send(out);
        }
    }

    /** Sends what was written, and to the service what can go there now. */
    void send(Output out) {
        writes.send();
        calls.send();
        frontEnd.clients().traffic.bytesSent.add(out.length());
        sender.send(out);
    }

    /** The client reads again. */
    void goOn() {
        if (longReply != null) {
            longReply.goOn();
        }
        writes.send();
        ring();
    }

    /** Called when a long reply is over. */
    void longReplySent() {
        longReply = null;
        connection.run();
        ring();
    }

    /** {@return what the client listens to} */
    public Subscriber subscriber() {
        Subscriber known = subscriber;
        if (known == null) {
            known = new Subscriber(share, new Line());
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

    /** Has messages sent that could not be sent before. */
    private void ring() {
        if (subscriber != null && subscriber.hasNext()) {
            frontEnd.arrived(new Messages());
        }
    }

    /** The way from those who publish to the client. */
    private final class Line implements Subscriber.Line {
        @Override
        public boolean mayHear(Message message) {
            return connection.client().mayHear(message);
        }

        @Override
        public boolean isClusterClient() {
            return connection.client().about().isClusterClient();
        }

        @Override
        public void ring() {
            frontEnd.arrived(new Messages());
        }

        @Override
        public void cut() {
            connection.close("left more messages unread than there is memory for");
        }
    }

    /** Messages on their way to the client, which come between two replies. */
    private final class Messages extends Arrival {
        Messages() {
            super(Replies.this.connection);
        }

        @Override
        void arrive() {
            if (!isInMessage() && waitsForPublisher()) {
                return;
            }
            Output out = frontEnd.output();
            out.form(connection.client().isResp3());
            int buffer = shared.memory().buffer();
            int count = 0;
            boolean endedLongMessage = false;
            while (!endedLongMessage
                    && subscriber != null
                    && longReply == null
                    && context.channel().isWritable()) {
                boolean wasInMessage = isInMessage();
                if (count++ == MOST_MESSAGES || !subscriber.writeNext(out, buffer)) {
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
            if (endedLongMessage || count > MOST_MESSAGES) {
                Replies.this.ring();
            }
        }

        private boolean waitsForPublisher() {
            publisher = publisher == null ? pending.publisher() : publisher;
            if (publisher != null && publisher.ended) {
                publisher = null;
            }
            return publisher != null;
        }

        private void sendMessages(Output out) {
            frontEnd.clients().traffic.bytesSent.add(out.length());
            sender.send(out);
        }
    }

    /** Whether the client has read nothing for a minute, though there is something; to be called once a second. */
    boolean isStuck(long now) {
        return sender.isStuck(now);
    }

    /** Whether writes may go to the service: replies go out and no read is before them, or nobody wants replies. */
    boolean mayWrite() {
        return closed || (context.channel().isWritable() && !pending.hasReads());
    }

    /** The connection has ended. */
    void close() {
        closed = true;
        if (longReply != null) {
            longReply.close();
        }
        endSubscriptions();
        writes.close();
        calls.close();
        frontEnd.rewrites().release(connection);
        pending.close();
    }
}
