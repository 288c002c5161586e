package io.stave.server.service;

import io.micrometer.core.instrument.MeterRegistry;
import io.stave.CheckpointReport;
import io.stave.Stats;
import io.stave.StoreHealth;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The key-value interface behind every protocol of the server. No method blocks: results are futures, which may already
 * be complete. They fail with a {@link ServiceException} if the request was not executed or its outcome is unknown.
 * They complete on a service thread, which callbacks must not block.
 */
public interface KeyValueService extends AutoCloseable {

    /**
     * How many replicas must agree. On a standalone server all levels are equivalent. Ordinals are sent to peers, so
     * add new constants at the end.
     */
    enum Consistency {
        /**
         * Reads the local replica, however stale. Writes like {@link #QUORUM}, except that a node without a leader
         * accepts a single unconditional put or delete on its own: {@link Result.Status#HANDED_OFF}.
         */
        ONE,
        /** Reads see every previously acknowledged write. Writes are durable on a majority. */
        QUORUM,
        /** Reads like {@link #QUORUM}. Writes are acknowledged once all replicas have them. */
        ALL
    }

    /** {@return the value of a key, or null} */
    CompletableFuture<@Nullable Value> get(NamespacedKey key, Consistency consistency);

    /**
     * Applies a transaction; its outcome is durable when the future completes. At {@link Consistency#ONE} a write may
     * have been {@linkplain Result.Status#HANDED_OFF handed off} instead.
     */
    CompletableFuture<Outcome> execute(ServiceTransaction transaction, Consistency consistency);

    /**
     * Executes commands that were merely sent together and need no isolation. They must be in one {@linkplain #shard
     * shard}.
     */
    default CompletableFuture<Outcome> executeTogether(ServiceTransaction transaction, Consistency consistency) {
        return execute(transaction, consistency);
    }

    /**
     * Executes independent commands, which may span shards. The outcome has a result for each. If the future fails,
     * some may have been applied, unless the error {@linkplain ServiceException#invitesRetry invites a retry}.
     */
    default CompletableFuture<Outcome> executeEach(List<Command> commands, Consistency consistency) {
        Map<Integer, List<Integer>> places = new LinkedHashMap<>();
        for (int i = 0; i < commands.size(); i++) {
            places.computeIfAbsent(shard(commands.get(i).key()), shard -> new ArrayList<>())
                    .add(i);
        }
        if (places.size() < 2) {
            return executeTogether(new ServiceTransaction(commands, List.of(), false, null), consistency);
        }
        Result[] results = new Result[commands.size()];
        List<CompletableFuture<Outcome>> parts = places.values().stream()
                .map(part -> {
                    List<Command> own = part.stream().map(commands::get).toList();
                    return executeTogether(new ServiceTransaction(own, List.of(), false, null), consistency)
                            .thenApply(outcome -> {
                                for (int i = 0; i < own.size(); i++) {
                                    results[part.get(i)] = outcome.results().get(i);
                                }
                                return outcome;
                            });
                })
                .toList();
        return PartialWrites.allOf(parts).thenApply(done -> new Outcome(true, -1, List.of(results)));
    }

    /** Sets the procedure that {@link #call} runs. It must be the same on all nodes of a cluster. */
    default void serve(Procedure procedure) {}

    /**
     * Runs the {@link Procedure} on the leader of the keys' shard, for the first call and as many of the following ones
     * as can be committed with it. Completes with their results once their writes are durable. The remaining calls were
     * not started.
     *
     * @param calls the calls of one client, all with keys in one {@linkplain #shard shard}
     */
    default CompletableFuture<List<byte[]>> call(List<Procedure.Call> calls) {
        return CompletableFuture.failedFuture(new UnsupportedOperationException());
    }

    /** Whether every node that may {@linkplain #call run a procedure} supports transactions that contain scripts. */
    default boolean runsScriptsInTransactions() {
        return true;
    }

    /** Prepares a chunked value that a procedure has read for {@link #open}, given a key of the same slot. */
    default void locate(NamespacedKey key, Value value) {}

    /** Sends a query to all peers, and completes with their replies. That of an unreachable peer is empty. */
    default CompletableFuture<List<byte[]>> survey(byte[] query) {
        return CompletableFuture.completedFuture(List.of());
    }

    /** Sets the function that replies to the {@linkplain #survey queries} of peers. It must not block. */
    default void setSurveyResponder(UnaryOperator<byte[]> responder) {}

    /**
     * Rejects a value before it is uploaded if it would exceed its namespace's quota. A cluster checks this only as the
     * chunks arrive.
     *
     * @throws ServiceException with {@link ServiceException.Reason#QUOTA_EXCEEDED}
     */
    default void requireRoom(NamespacedKey key, long length) {}

    /**
     * Sends a message to the {@linkplain #setMessageListener listeners} on the other nodes, at most once: it is dropped
     * if a node is unreachable or overloaded. Messages from one thread arrive in order.
     */
    default void publish(PubSubMessage message) {}

    /** Sets the listener for messages that other nodes {@linkplain #publish publish}. It must not block. */
    default void setMessageListener(Consumer<PubSubMessage> listener) {}

    /** {@return the number of the shard that owns a key; constant if there is only one shard} */
    default int shard(NamespacedKey key) {
        return 0;
    }

    /** {@return whether there are several shards, so that atomic operations must stay within one slot} */
    default boolean isSharded() {
        return false;
    }

    /** {@return the shards and their placement; empty for a standalone server} */
    default List<ShardInfo> shardList() {
        return List.of();
    }

    /** Opens a {@linkplain Value#isChunked() chunked value} returned by {@link #get} for reading. */
    Download open(Value value);

    /** Starts an upload of a value of any length. */
    Upload upload(NamespacedKey key, Consistency consistency);

    /**
     * Lists keys in unsigned byte order.
     *
     * @param prefix the key prefix; empty for all keys
     * @param after the end of the previous page, or null for the first page
     * @param limit the maximum number of keys, at least 1; a page of large keys or values may have fewer
     * @param values whether to include values
     */
    CompletableFuture<Page> list(
            Namespace namespace,
            byte[] prefix,
            byte @Nullable [] after,
            int limit,
            boolean values,
            Consistency consistency);

    /**
     * Waits for changes after a cursor. Fails with a {@link io.stave.ChangesLostException} if the cursor is too old or
     * belongs to other data.
     */
    CompletableFuture<ChangedKeys> changes(ChangedKeys.Query query);

    /**
     * Sets the listeners for key events, which are delivered in order once durable. Listeners must not block. In a
     * cluster, events fire on the leader of the key's shard.
     *
     * @param applied receives each transaction with its outcome; may be null
     * @param expired receives each key within a second of its expiry; may be null
     */
    default void listen(
            @Nullable BiConsumer<ServiceTransaction, Outcome> applied, @Nullable Consumer<NamespacedKey> expired) {}

    /** Completes all pending waits for changes, because the server is stopping. */
    default void endWaits() {}

    /** Counts the keys of a namespace. */
    CompletableFuture<Long> count(Namespace namespace, Consistency consistency);

    /** Counts the keys of a namespace without a quorum or a full scan. The result may be outdated for a large one. */
    CompletableFuture<Long> estimateCount(Namespace namespace);

    /** Lists the namespaces that have keys. */
    CompletableFuture<List<Namespace>> namespaces();

    /**
     * Deletes all keys that a namespace holds at the time of the call, as a rule atomically in each shard. Yields false
     * only if nothing was written.
     */
    CompletableFuture<Boolean> clear(Namespace namespace);

    /**
     * Creates or updates the checkpoint next to the store: a separate store with every write acknowledged before the
     * call.
     */
    CompletableFuture<CheckpointReport> checkpoint();

    /** Verifies a file of the store, whose copy in the {@link #checkpoint} has turned out to be damaged. */
    void recheck(String file);

    /** {@return whether requests are being served, and what to do if not} */
    StoreHealth health();

    /** {@return the statistics of the store, summed over the local shards if there are several} */
    Stats stats();

    /** {@return the number of replicas that hold a write acknowledged at this level} */
    int replicas(Consistency consistency);

    /** {@return the time used for expiry, in epoch milliseconds; in a cluster, that of the majority} */
    default long now() {
        return System.currentTimeMillis();
    }

    /** {@return the state of the cluster's nodes, this one first; empty for a standalone server} */
    default List<MemberState> members() {
        return List.of();
    }

    /**
     * Completes with the number of replicas that hold all previously acknowledged writes, once it reaches
     * {@code wanted}, cannot grow further, or the timeout passes.
     */
    CompletableFuture<Integer> replicas(int wanted, long millis);

    /** {@return the maximum staleness of a read at {@link Consistency#ONE}, in milliseconds} Call before the read. */
    long lag();

    /** Registers the store's metrics. */
    void bindTo(MeterRegistry registry);

    /** Ends pending operations, then syncs and closes the store. */
    @Override
    void close();

    /**
     * A page of keys in order.
     *
     * @param items the keys, with their values if requested
     * @param next the {@code after} argument for the next page, or null on the last
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Page(List<Item> items, byte @Nullable [] next) {

        /** Returns the page with the times of its values shifted forward by {@code millis}. */
        public Page ahead(long millis) {
            return millis == 0
                    ? this
                    : new Page(items.stream().map(item -> item.ahead(millis)).toList(), next);
        }
    }

    /** A listed key, with its value if requested. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Item(byte[] key, @Nullable Value value) {

        private Item ahead(long millis) {
            return value == null ? this : new Item(key, value.ahead(millis));
        }
    }

    /** A random-access reader of a chunked value. Must be closed. */
    interface Download extends AutoCloseable {

        /**
         * Reads up to {@code length} bytes, stopping at the end of a chunk.
         *
         * @param position an offset less than the value's length
         * @param length at least 1
         */
        CompletableFuture<byte[]> read(long position, int length);

        @Override
        void close();
    }

    /** A value being written in chunks, invisible until it is committed. Must be closed. */
    interface Upload extends AutoCloseable {

        /**
         * Adds a chunk. The previous call's future must have completed.
         *
         * @param piece exactly {@link Value#CHUNK_LENGTH} bytes, or fewer for the last; must not be modified
         */
        CompletableFuture<@Nullable Void> add(byte[] piece);

        /** Sets the key to the uploaded value, like {@link Command.Put}. */
        CompletableFuture<Result> commit(@Nullable String contentType, long expiry, Condition condition);

        /** Discards the upload unless it was committed. */
        @Override
        void close();
    }
}
