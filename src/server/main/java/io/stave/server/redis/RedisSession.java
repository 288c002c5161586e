package io.stave.server.redis;

import io.stave.server.access.AccessException;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.frontend.ServerContext;
import io.stave.server.metrics.HotKeys;
import io.stave.server.redis.KeyVersions.KeyVersion;
import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.PubSubMessage;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The session state of a Redis client: credentials, selected namespace and open transaction. Command handlers do their
 * work through this class, which either executes it or queues it in the transaction.
 *
 * <p>Confined to one event loop, except for a few fields that {@code CLIENT LIST} reads. A script runs as a session
 * without a connection.
 */
public class RedisSession {

    /** Converting this many arguments into service commands takes about a millisecond. */
    private static final int OFFLOAD_THRESHOLD = 2_000;

    /** Argument limit for commands that take no keys. */
    private static final int MAX_KEYLESS_ARGUMENTS = 1_000;

    private final @Nullable RedisConnection connection;
    private final Executor workers;
    private final @Nullable SessionRegistry clients;
    private final RedisCommandTable verbs;
    private final HotKeys.Sampler hotKeys;
    private final ServerContext shared;
    private final SessionAuth login;
    private final long id;
    private final ClientInfo info = new ClientInfo();
    private boolean resp3;
    private volatile Namespace namespace = Namespace.DEFAULT;
    private Consistency consistency = Consistency.QUORUM;

    private final WatchedKeys watched = new WatchedKeys();
    private @Nullable TransactionQueue queue;

    private boolean repliesOff;
    private boolean skipsNext;

    /** Whether the next command is a retry of one that was deferred. */
    private boolean retrying;

    RedisSession(RedisConnection connection, RedisFrontEnd frontEnd, ServerContext shared) {
        this.connection = connection;
        this.workers = frontEnd.workers();
        this.clients = frontEnd.clients();
        this.verbs = frontEnd.verbs();
        this.hotKeys = frontEnd.hotKeys();
        this.shared = shared;
        this.login = new SessionAuth(shared.access());
        this.id = frontEnd.clients().next();
    }

    /** Creates a session without a connection, for a script. */
    protected RedisSession(ServerContext shared, RedisCommandTable verbs) {
        this.connection = null;
        this.workers = Runnable::run;
        this.clients = null;
        this.verbs = verbs;
        this.hotKeys = shared.requests().recent().hotKeys().listener();
        this.shared = shared;
        this.login = new SessionAuth(shared.access());
        this.id = 0;
    }

    /** Makes the session visible to other threads. The connection must be fully initialized by then. */
    void register() {
        clients().add(this);
    }

    /** Re-evaluates the client's permissions if tokens were created or revoked. */
    void refresh() {
        if (login.refresh()) {
            connection().setUnauthenticated(!login.isAuthenticated());
        }
    }

    /**
     * Authenticates the client.
     *
     * @throws ReplyException if the token is unknown
     */
    public void login(String user, String token) {
        Namespace own = login.authenticate(user, token).namespace();
        namespace = own == null ? namespace : own;
        connection().setUnauthenticated(false);
    }

    public SessionAuth login() {
        return login;
    }

    /** Restores the state of a new connection, for {@code RESET}. */
    public void reset() {
        leaveTransaction(true);
        watched.clear();
        replies().endSubscriptions();
        info.name = "";
        setResp3(false);
        if (repliesOff) {
            silence(false);
        }
        namespace = Namespace.DEFAULT;
        consistency = Consistency.QUORUM;
        login.clear();
        refresh();
    }

    /** Called when the connection closes. */
    void close() {
        leaveTransaction(true);
        clients().remove(this);
    }

    /**
     * Executes a command, or queues it in the open transaction.
     *
     * @throws ReplyException if it is rejected, or fails before reaching the service
     */
    void run(RedisCommand definition, CommandArgs words) {
        info.lastCommand = definition.name;
        TransactionQueue transaction = queue;
        if (transaction == null) {
            if (admit(definition, words)) {
                definition.handler.run(this, words);
            }
            return;
        }
        try {
            if (!admit(definition, words)) {
                return;
            }
            if (!definition.mayBeQueued()
                    && definition.group != Group.TRANSACTION
                    && definition.group != Group.NO_AUTH) {
                throw new ReplyException("ERR Command not allowed inside a transaction");
            }
        } catch (ReplyException | ServiceException | AccessException e) {
            transaction.abort();
            throw e;
        }
        try {
            definition.handler.run(this, words);
        } catch (ReplyException e) {
            if (!definition.mayBeQueued() || transaction.isAborted()) {
                throw e;
            }
            // As in Redis, invalid arguments fail only this command, at EXEC time.
            reply((nothing, out) -> out.error(String.valueOf(e.getMessage())));
        } catch (ServiceException | AccessException e) {
            transaction.abort();
            throw e;
        }
    }

    /** Checks a command. Returns false if it is deferred because of the rate limit. */
    private boolean admit(RedisCommand definition, CommandArgs words) {
        boolean isCounted = retrying;
        retrying = false;
        int count = words.count();
        if (definition == verbs.unknown()
                || (definition.arity < 0 ? count < -definition.arity : count != definition.arity)) {
            if (verbs.isHttp(words)) {
                connection().endHttp();
            }
            throw definition == verbs.unknown() ? RedisCommandTable.unknown(words) : wrongArity(definition.lowerCase());
        }
        if (definition.group != Group.NO_AUTH) {
            login.checkAuthenticated();
        }
        if (!resp3 && isSubscribed() && !definition.isAllowedWhileSubscribed()) {
            throw new ReplyException("ERR Can't execute '" + definition.lowerCase() + "': only (P|S)SUBSCRIBE / "
                    + "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
        }
        if (definition.accessesNamespace()) {
            login.check(definition.right(), namespace);
            retrying = !isCounted && connection().deferFor(shared.quotas().reserve(namespace));
        } else if (count > MAX_KEYLESS_ARGUMENTS && definition.keys.equals(KeySpec.NONE)) {
            throw new ReplyException("ERR more than " + MAX_KEYLESS_ARGUMENTS + " arguments; split the command");
        }
        return !retrying;
    }

    /** Rejects a command and aborts the open transaction, if any. */
    void reject(String line) {
        retrying = false;
        abortTransaction();
        throw new ReplyException(line);
    }

    /** Makes the open transaction, if any, fail at {@code EXEC}. */
    void abortTransaction() {
        if (queue != null) {
            queue.abort();
        }
    }

    public static ReplyException wrongArity(String command) {
        return new ReplyException("ERR wrong number of arguments for '" + command + "' command");
    }

    /** Checks a permission on any namespace, or on the whole server if {@code about} is null. */
    public void check(Right right, @Nullable Namespace about) {
        login.check(right, about);
    }

    /** Returns whether the client may read the selected namespace. {@code SELECT} itself checks nothing. */
    public boolean mayRead() {
        try {
            check(Right.READ, namespace);
            return true;
        } catch (AccessException e) {
            return false;
        }
    }

    public NamespacedKey key(CommandArgs words, int index) {
        NamespacedKey key = words.key(index, namespace);
        hotKeys.onRequest(namespace, key);
        return key;
    }

    /** Reads a key. */
    public void read(NamespacedKey key, Reply<@Nullable Value> replyWriter) {
        if (queue == null) {
            replies().read(key, consistency, replyWriter);
        } else {
            enqueue(
                    queue,
                    List.of(new Command.Get(key)),
                    (outcome, out) -> out.write(replyWriter, outcome.result().value()));
        }
    }

    /** Executes one service command. */
    public void execute(Command command, Reply<Outcome> replyWriter) {
        if (queue == null) {
            replies().execute(command, replyWriter);
        } else {
            enqueue(queue, List.of(command), replyWriter);
        }
    }

    /** Executes a few commands atomically. The outcome has a result for each. */
    public void executeAtomically(List<Command> commands, Reply<Outcome> replyWriter) {
        if (queue == null) {
            replies().execute(commands, replies().cost(), replyWriter);
        } else {
            enqueue(queue, commands, replyWriter);
        }
    }

    /**
     * Builds commands from an arbitrary number of arguments and executes them atomically.
     *
     * @param words the arguments; if there are very many, the commands are built on a worker thread
     */
    public void execute(
            CommandArgs words, BiFunction<CommandArgs, Namespace, List<Command>> commands, Reply<Outcome> replyWriter) {
        TransactionQueue transaction = queue;
        if (words.count() <= OFFLOAD_THRESHOLD || connection == null) {
            List<Command> all = commands.apply(words, namespace);
            all.forEach(command -> hotKeys.onRequest(namespace, command.key()));
            executeAtomically(all, replyWriter);
        } else if (!deferUntilIdle()) {
            long cost = words.cost();
            CommandArgs own = connection().detachWords();
            Namespace chosen = namespace;
            CompletableFuture<List<Command>> made = offload(() -> commands.apply(own, chosen));
            if (transaction == null) {
                Consistency level = consistency;
                replies()
                        .awaitOrRepeat(
                                () -> made.thenCompose(all ->
                                        service().execute(new ServiceTransaction(all, List.of(), false, null), level)),
                                cost,
                                replyWriter);
            } else {
                replies().await(made, cost, (all, out) -> {
                    transaction.add(all, cost, replyWriter);
                    out.queued();
                });
            }
        }
    }

    /**
     * Executes independent commands, whose keys may span shards.
     *
     * @param commands builds one command per argument after the command name
     */
    public void executeEach(
            CommandArgs words, BiFunction<CommandArgs, Namespace, List<Command>> commands, Reply<Outcome> replyWriter) {
        if (queue != null || connection == null || !service().isSharded() || isInOneSlot(words)) {
            execute(words, commands, replyWriter);
        } else if (!deferUntilIdle()) {
            long cost = words.cost();
            CommandArgs own = connection().detachWords();
            Namespace chosen = namespace;
            Consistency level = consistency;
            CompletableFuture<List<Command>> made = offload(() -> commands.apply(own, chosen));
            replies()
                    .awaitOrRepeat(() -> made.thenCompose(all -> service().executeEach(all, level)), cost, replyWriter);
        }
    }

    private boolean isInOneSlot(CommandArgs words) {
        int slot = Slots.of(words.key(1, namespace));
        for (int i = 2; i < words.count(); i++) {
            if (Slots.of(words.key(i, namespace)) != slot) {
                return false;
            }
        }
        return true;
    }

    /** Fetches the versions of all keys that a command names. */
    public CompletableFuture<List<KeyVersion>> versions(CommandArgs words, Consistency level) {
        KeyValueService service = service();
        if (words.count() <= OFFLOAD_THRESHOLD) {
            return KeyVersions.of(service, KeyVersions.reads(words, namespace), level);
        }
        CommandArgs own = connection().detachWords();
        Namespace chosen = namespace;
        return offload(() -> KeyVersions.reads(own, chosen))
                .thenCompose(reads -> KeyVersions.of(service, reads, level));
    }

    /** Replies without calling the service. */
    public void reply(Reply<@Nullable Void> replyWriter) {
        if (queue == null) {
            replies().reply(replyWriter);
        } else {
            enqueue(queue, List.of(), (outcome, out) -> out.write(replyWriter, null));
        }
    }

    private void enqueue(TransactionQueue transaction, List<Command> commands, Reply<Outcome> replyWriter) {
        if (connection == null) {
            transaction.add(commands, 0, replyWriter);
        } else {
            transaction.add(commands, replies().cost(), replyWriter);
            replies().reply((nothing, out) -> out.queued());
        }
    }

    /** Defers the current command until all earlier ones have completed; see {@link RedisConnection#deferUntilIdle}. */
    public boolean deferUntilIdle() {
        retrying = connection().deferUntilIdle();
        return retrying;
    }

    /** Replies when the future completes, holding back the next command until then. Not for use in a transaction. */
    public <T extends @Nullable Object> void await(CompletableFuture<T> future, Reply<T> replyWriter) {
        replies().await(future, replies().cost(), replyWriter);
    }

    /** Runs a task on a worker thread so that it does not block the event loop. */
    public <T extends @Nullable Object> CompletableFuture<T> offload(Supplier<T> task) {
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

    public WatchedKeys watched() {
        return watched;
    }

    /** Returns the approximate memory held by watched keys and queued commands. */
    long bytes() {
        return watched.bytes() + (queue == null ? 0 : queue.bytes());
    }

    /**
     * Ends the transaction.
     *
     * @param undone whether it was discarded, which reverts any {@code SELECT} inside it
     */
    public void leaveTransaction(boolean undone) {
        if (queue != null) {
            if (undone) {
                namespace = queue.initialNamespace();
            }
            queue = null;
        }
    }

    /** Returns whether the next command's reply is suppressed. Call exactly once per command. */
    boolean isSilent() {
        boolean skips = skipsNext;
        skipsNext = false;
        return repliesOff || skips;
    }

    /** Turns replies off or on, starting with the current command. */
    public void silence(boolean isOff) {
        repliesOff = isOff;
        replies().silence(isOff);
    }

    /** Suppresses the replies to the current command and the next. */
    public void skipNext() {
        skipsNext = true;
        replies().silence(true);
    }

    /** Returns whether the client has any subscription. */
    public boolean isSubscribed() {
        return connection != null && replies().isSubscribed();
    }

    /** {@return a pub/sub message scoped to this client's namespace and permissions} */
    public PubSubMessage message(boolean sharded, byte[] channel, byte[] text) {
        return new PubSubMessage(namespace, grant().namespace() != null, sharded, channel, text);
    }

    /** Returns the client's permissions. */
    protected Grant grant() {
        return login.grant();
    }

    /** Returns whether the client may receive a message. Thread-safe. */
    boolean mayReceive(PubSubMessage message) {
        return login.mayReceive(message, namespace);
    }

    /** Selects RESP2 or RESP3, starting with the current reply. */
    public void setResp3(boolean isResp3) {
        resp3 = isResp3;
        connection().setResp3(isResp3);
    }

    public RedisConnection connection() {
        return Objects.requireNonNull(connection, "not available in a script");
    }

    private ReplySequencer replies() {
        return connection().replies();
    }

    /** Returns the receiver for chunked values from this client. */
    public IncomingValue incoming() {
        return connection().incoming();
    }

    public SessionRegistry clients() {
        return Objects.requireNonNull(clients, "not available in a script");
    }

    public RedisCommandTable verbs() {
        return verbs;
    }

    ServerContext shared() {
        return shared;
    }

    public KeyValueService service() {
        return shared.service();
    }

    /** {@return the current time as this session sees it, in epoch milliseconds} */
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

    /** Returns the consistency level for reads. */
    public Consistency consistency() {
        return consistency;
    }

    public void consistency(Consistency chosen) {
        consistency = chosen;
    }

    public ClientInfo info() {
        return info;
    }

    /** Returns the session's line for {@code CLIENT LIST}. */
    public String describe() {
        TransactionQueue transaction = queue;
        return "id=" + id
                + info.describe(connection())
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
