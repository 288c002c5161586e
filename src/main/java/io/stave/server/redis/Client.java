package io.stave.server.redis;

import io.stave.server.metrics.HotKeys;
import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.Verb.Keys;
import io.stave.server.redis.Versions.Version;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Message;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import io.stave.server.util.AccessException;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import io.stave.server.util.Shared;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Who is at the other end of a connection, and what the server remembers of him: his rights, his namespace, his
 * transaction. Commands do their work through this, in a transaction or not. Used by one event loop; others read a few
 * fields to tell who is there. A script is one without a connection.
 */
public class Client {

    /** To make the steps of so many words takes a millisecond. */
    private static final int MANY = 2_000;

    /** So many words may a command have that is not about keys. */
    private static final int MOST_OPTIONS = 1_000;

    private final @Nullable Connection connection;
    private final Executor workers;
    private final @Nullable Clients clients;
    private final Verbs verbs;
    private final HotKeys.Listener hotKeys;
    private final Shared shared;
    private final Login login;
    private final long id;
    private final About about = new About();
    private boolean resp3;
    private volatile Namespace namespace = Namespace.DEFAULT;
    private Consistency consistency = Consistency.QUORUM;

    private final Watched watched = new Watched();
    private @Nullable TransactionQueue queue;

    private boolean off;
    private boolean skipsNext;

    /** Whether the next command is the last one again, which had to wait. */
    private boolean waited;

    Client(Connection connection, RedisFrontEnd frontEnd, Shared shared) {
        this.connection = connection;
        this.workers = frontEnd.workers();
        this.clients = frontEnd.clients();
        this.verbs = frontEnd.verbs();
        this.hotKeys = frontEnd.hotKeys();
        this.shared = shared;
        this.login = new Login(shared.access());
        this.id = frontEnd.clients().next();
    }

    /** One without a connection. */
    protected Client(Shared shared, Verbs verbs) {
        this.connection = null;
        this.workers = Runnable::run;
        this.clients = null;
        this.verbs = verbs;
        this.hotKeys = shared.requests().recent().hotKeys().listener();
        this.shared = shared;
        this.login = new Login(shared.access());
        this.id = 0;
    }

    /** Lets others see him, who may ask at once for what all his connection holds. */
    void enter() {
        clients().add(this);
    }

    /** Sees whether his rights are still the same, if tokens were made or withdrawn. */
    void refresh() {
        if (login.refresh()) {
            connection().strangerIs(!login.isKnown());
        }
    }

    /**
     * Says who he is.
     *
     * @throws ReplyException if the token is not known
     */
    public void login(String user, String token) {
        Namespace own = login.as(user, token).namespace();
        namespace = own == null ? namespace : own;
        connection().strangerIs(false);
    }

    public Login login() {
        return login;
    }

    /** Makes him as he was when he connected. */
    public void reset() {
        leaveTransaction(true);
        watched.clear();
        replies().endSubscriptions();
        about.name = "";
        form(false);
        if (off) {
            silence(false);
        }
        namespace = Namespace.DEFAULT;
        consistency = Consistency.QUORUM;
        login.clear();
        refresh();
    }

    /** To be called when the connection has ended. */
    void close() {
        leaveTransaction(true);
        clients().remove(this);
    }

    /**
     * Carries out a command.
     *
     * @throws ReplyException if it is refused, or fails before the service has it
     */
    void run(Verb verb, Words words) {
        about.lastCommand = verb.name;
        TransactionQueue transaction = queue;
        if (transaction == null) {
            check(verb, words);
            verb.handler.run(this, words);
            return;
        }
        try {
            check(verb, words);
            if (!verb.mayBeQueued() && verb.group != Group.TRANSACTION && verb.group != Group.STRANGERS) {
                throw new ReplyException("ERR Command not allowed inside a transaction");
            }
        } catch (ReplyException | ServiceException | AccessException e) {
            transaction.abort();
            throw e;
        }
        try {
            verb.handler.run(this, words);
        } catch (ReplyException e) {
            if (!verb.mayBeQueued() || transaction.isAborted()) {
                throw e;
            }
            // As in Redis, a command with wrong arguments fails when its turn comes, and the others do not.
            reply((nothing, out) -> out.error(String.valueOf(e.getMessage())));
        } catch (ServiceException | AccessException e) {
            transaction.abort();
            throw e;
        }
    }

    private void check(Verb verb, Words words) {
        boolean isCounted = waited;
        waited = false;
        int count = words.count();
        if (verb == verbs.unknown() || (verb.arity < 0 ? count < -verb.arity : count != verb.arity)) {
            if (verbs.isHttp(words)) {
                connection().endHttp();
            }
            throw verb == verbs.unknown() ? Verbs.unknown(words) : wrongNumber(verb.lowerCase());
        }
        if (verb.group != Group.STRANGERS) {
            login.checkKnown();
        }
        if (!resp3 && isSubscribed() && !verb.isForSubscribers()) {
            throw new ReplyException("ERR Can't execute '" + verb.lowerCase() + "': only (P|S)SUBSCRIBE / "
                    + "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
        }
        if (verb.isAboutKeys()) {
            login.check(verb.right(), namespace);
            if (!isCounted) {
                shared.quotas().admit(namespace);
            }
        } else if (count > MOST_OPTIONS && verb.keys == Keys.NONE) {
            throw new ReplyException("ERR more than " + MOST_OPTIONS + " words; ask for less at a time");
        }
    }

    /** Refuses a command, and with it the transaction it belongs to. */
    void refuse(String line) {
        if (queue != null) {
            queue.abort();
        }
        throw new ReplyException(line);
    }

    public static ReplyException wrongNumber(String command) {
        return new ReplyException("ERR wrong number of arguments for '" + command + "' command");
    }

    /** Checks that he may do something with another namespace than his own; null for the server as a whole. */
    public void check(Right right, @Nullable Namespace about) {
        login.check(right, about);
    }

    /** Whether he may know what is in his namespace: he can choose any. */
    public boolean mayRead() {
        try {
            check(Right.READ, namespace);
            return true;
        } catch (AccessException e) {
            return false;
        }
    }

    public Key key(Words words, int index) {
        Key key = words.key(index, namespace);
        hotKeys.asked(namespace, key);
        return key;
    }

    /** Reads a key. */
    public void read(Key key, Reply<@Nullable Value> answer) {
        if (queue == null) {
            replies().read(key, consistency, answer);
        } else {
            enqueue(
                    queue,
                    List.of(new Command.Get(key)),
                    (outcome, out) -> out.write(answer, outcome.result().value()));
        }
    }

    /** Has one command of the service carried out. */
    public void change(Command command, Reply<Outcome> answer) {
        if (queue == null) {
            replies().execute(command, answer);
        } else {
            enqueue(queue, List.of(command), answer);
        }
    }

    /** Has a few carried out at one point in time; the outcome has a result for each. */
    public void changeTogether(List<Command> commands, Reply<Outcome> answer) {
        if (queue == null) {
            replies().execute(commands, replies().cost(), answer);
        } else {
            enqueue(queue, commands, answer);
        }
    }

    /**
     * Likewise as many as a command names keys.
     *
     * @param words that they are made of. Of very many that takes a while, and another thread does it
     */
    public void change(Words words, BiFunction<Words, Namespace, List<Command>> commands, Reply<Outcome> answer) {
        TransactionQueue transaction = queue;
        if (words.count() <= MANY || connection == null) {
            List<Command> all = commands.apply(words, namespace);
            all.forEach(command -> hotKeys.asked(namespace, command.key()));
            changeTogether(all, answer);
        } else if (!waits()) {
            long cost = words.cost();
            Words own = connection().detachWords();
            Namespace chosen = namespace;
            CompletableFuture<List<Command>> made = work(() -> commands.apply(own, chosen));
            if (transaction == null) {
                Consistency level = consistency;
                replies()
                        .await(
                                made.thenCompose(
                                        all -> service().execute(new Transaction(all, List.of(), false, null), level)),
                                cost,
                                answer);
            } else {
                replies().await(made, cost, (all, out) -> {
                    transaction.add(all, cost, answer);
                    out.queued();
                });
            }
        }
    }

    /**
     * Likewise commands that have nothing to do with each other, so that their keys may lie in several shards.
     *
     * @param commands one for each word behind the first
     */
    public void changeEach(Words words, BiFunction<Words, Namespace, List<Command>> commands, Reply<Outcome> answer) {
        if (queue != null || connection == null || !service().isDivided() || isInOneSlot(words)) {
            change(words, commands, answer);
        } else if (!waits()) {
            long cost = words.cost();
            Words own = connection().detachWords();
            Namespace chosen = namespace;
            Consistency level = consistency;
            replies()
                    .await(
                            work(() -> commands.apply(own, chosen))
                                    .thenCompose(all -> service().executeEach(all, level)),
                            cost,
                            answer);
        }
    }

    private boolean isInOneSlot(Words words) {
        int slot = Slots.of(words.key(1, namespace));
        for (int i = 2; i < words.count(); i++) {
            if (Slots.of(words.key(i, namespace)) != slot) {
                return false;
            }
        }
        return true;
    }

    /** Completes with the versions of all keys that a command names. */
    public CompletableFuture<List<Version>> versions(Words words, Consistency level) {
        KeyValueService service = service();
        if (words.count() <= MANY) {
            return Versions.of(service, Versions.reads(words, namespace), level);
        }
        Words own = connection().detachWords();
        Namespace chosen = namespace;
        return work(() -> Versions.reads(own, chosen)).thenCompose(reads -> Versions.of(service, reads, level));
    }

    /** Replies with what is known. */
    public void reply(Reply<@Nullable Void> answer) {
        if (queue == null) {
            replies().reply(answer);
        } else {
            enqueue(queue, List.of(), (outcome, out) -> out.write(answer, null));
        }
    }

    private void enqueue(TransactionQueue transaction, List<Command> commands, Reply<Outcome> answer) {
        if (connection == null) {
            transaction.add(commands, 0, answer);
        } else {
            transaction.add(commands, replies().cost(), answer);
            replies().reply((nothing, out) -> out.queued());
        }
    }

    /** As {@link Connection#waits}: for commands that need those before them to be over. */
    public boolean waits() {
        waited = connection().waits();
        return waited;
    }

    /** Replies when a future is complete, which the next command waits for; never in a transaction. */
    public <T extends @Nullable Object> void await(CompletableFuture<T> future, Reply<T> answer) {
        replies().await(future, replies().cost(), answer);
    }

    /** Has another thread do what takes longer than others of this event loop should wait. */
    public <T extends @Nullable Object> CompletableFuture<T> work(Supplier<T> task) {
        return CompletableFuture.supplyAsync(task, workers);
    }

    /** Begins a transaction. */
    public void begin() {
        queue = new TransactionQueue(namespace);
    }

    @Nullable
    public TransactionQueue queue() {
        return queue;
    }

    public Watched watched() {
        return watched;
    }

    /** About how much memory it takes what is remembered of him. */
    long bytes() {
        return watched.bytes() + (queue == null ? 0 : queue.bytes());
    }

    /**
     * Ends a transaction.
     *
     * @param undone whether it has not taken place, so that a namespace chosen in it is not kept
     */
    public void leaveTransaction(boolean undone) {
        if (queue != null) {
            if (undone) {
                namespace = queue.before();
            }
            queue = null;
        }
    }

    /** Whether he wants no reply to the next command; to be called once for each. */
    boolean isSilent() {
        boolean skips = skipsNext;
        skipsNext = false;
        return off || skips;
    }

    /** Switches replies off or on, from this command on. */
    public void silence(boolean isOff) {
        off = isOff;
        replies().silence(isOff);
    }

    /** He wants no reply to this command and the next one. */
    public void skipNext() {
        skipsNext = true;
        replies().silence(true);
    }

    /** Whether he listens to anything. */
    public boolean isSubscribed() {
        return connection != null && replies().isSubscribed();
    }

    /** {@return a message of his to those who listen to a channel} */
    public Message message(boolean sharded, byte[] channel, byte[] text) {
        return new Message(namespace, grant().namespace() != null, sharded, channel, text);
    }

    /** What he may do. */
    protected Grant grant() {
        return login.grant();
    }

    /** Whether he may hear one; on any thread. */
    boolean mayHear(Message message) {
        return login.mayHear(message, namespace);
    }

    /** In which form he wants replies, from this one on. */
    public void form(boolean isResp3) {
        resp3 = isResp3;
        connection().form(isResp3);
    }

    public Connection connection() {
        return Objects.requireNonNull(connection, "a script has none");
    }

    private Replies replies() {
        return connection().replies();
    }

    /** The long value that he sends. */
    public IncomingValue incoming() {
        return connection().incoming();
    }

    public Clients clients() {
        return Objects.requireNonNull(clients, "a script has none");
    }

    public Verbs verbs() {
        return verbs;
    }

    Shared shared() {
        return shared;
    }

    public KeyValueService service() {
        return shared.service();
    }

    /** {@return what time it is for him, in milliseconds since 1970} */
    public long now() {
        return service().now();
    }

    public boolean isResp3() {
        return resp3;
    }

    public long id() {
        return id;
    }

    public Namespace namespace() {
        return namespace;
    }

    public void namespace(Namespace chosen) {
        namespace = chosen;
    }

    /** How many replicas have to agree on what he reads. */
    public Consistency consistency() {
        return consistency;
    }

    public void consistency(Consistency chosen) {
        consistency = chosen;
    }

    public About about() {
        return about;
    }

    /** One line about him. */
    public String describe() {
        TransactionQueue transaction = queue;
        return "id=" + id
                + about.describe(connection())
                + " flags=" + (transaction != null ? "x" : isSubscribed() ? "P" : "N")
                + " db=" + (namespace.equals(Namespace.DEFAULT) ? "0" : namespace.name())
                + replies().describeSubscriptions()
                + " multi=" + (transaction == null ? -1 : transaction.size())
                + " watch=" + watched.size()
                + connection().describeMemory()
                + " redir=-1 user=" + login.name()
                + " resp=" + (resp3 ? 3 : 2);
    }
}
