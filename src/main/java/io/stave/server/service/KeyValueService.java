package io.stave.server.service;

import io.micrometer.core.instrument.MeterRegistry;
import io.stave.CheckpointReport;
import io.stave.Stats;
import io.stave.StoreHealth;
import io.stave.server.service.Transaction.Outcome;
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
 * What every protocol of the server speaks to. No method waits: each answers through a future, which may be complete
 * when it is returned. Futures end with a {@link ServiceException} if the request was not carried out, or nobody knows.
 * They complete on a thread of the service, which whoever depends on them must not hold up.
 */
public interface KeyValueService extends AutoCloseable {

    /** How many replicas have to agree. On one machine there is one, and all levels are the same. */
    enum Consistency {
        /**
         * Reads what this node has, however old that is. Writes as {@link #QUORUM} does; but in a cluster where nobody
         * leads, a node takes a single put or delete without a condition by itself: {@link Result.Status#HANDED_OFF}.
         */
        ONE,
        /** Reads see every write that was acknowledged before; writes are on the disks of a majority. */
        QUORUM,
        /** Reads as {@link #QUORUM} does. Writes are acknowledged when all replicas have them. */
        ALL
    }

    /** {@return the value of a key, or null} */
    CompletableFuture<@Nullable Value> get(Key key, Consistency consistency);

    /**
     * Applies a transaction; its outcome is durable when the future completes. At {@link Consistency#ONE} a write may
     * have been {@linkplain Result.Status#HANDED_OFF handed off} instead.
     */
    CompletableFuture<Outcome> execute(Transaction transaction, Consistency consistency);

    /**
     * Carries out commands that only happen to be sent together: another one may come in between. They have to lie in
     * one {@linkplain #shard shard}.
     */
    default CompletableFuture<Outcome> executeTogether(Transaction transaction, Consistency consistency) {
        return execute(transaction, consistency);
    }

    /**
     * Carries out commands that have nothing to do with each other, wherever their keys lie. The outcome has a result
     * for each; if the future fails, some of them may have taken effect.
     */
    default CompletableFuture<Outcome> executeEach(List<Command> commands, Consistency consistency) {
        Map<Integer, List<Integer>> places = new LinkedHashMap<>();
        for (int i = 0; i < commands.size(); i++) {
            places.computeIfAbsent(shard(commands.get(i).key()), shard -> new ArrayList<>())
                    .add(i);
        }
        if (places.size() < 2) {
            return executeTogether(new Transaction(commands, List.of(), false, null), consistency);
        }
        Result[] results = new Result[commands.size()];
        CompletableFuture<?>[] parts = places.values().stream()
                .map(part -> {
                    List<Command> own = part.stream().map(commands::get).toList();
                    return executeTogether(new Transaction(own, List.of(), false, null), consistency)
                            .thenAccept(outcome -> {
                                for (int i = 0; i < own.size(); i++) {
                                    results[part.get(i)] = outcome.results().get(i);
                                }
                            });
                })
                .toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(parts).thenApply(done -> new Outcome(true, -1, List.of(results)));
    }

    /** Says what {@link #call} runs here. All nodes of a cluster have the same. */
    default void serve(Procedure procedure) {}

    /**
     * Has the {@link Procedure} run where the shard of its keys is led: for the first of these calls, and behind it for
     * as many of the next ones as can go to the disk together with it. Completes with the answer to each of them, when
     * all that they have written is durable; the others were not begun.
     *
     * @param calls of one client, all with keys of one {@linkplain #shard shard}
     */
    default CompletableFuture<List<byte[]>> call(List<Procedure.Call> calls) {
        return CompletableFuture.failedFuture(new UnsupportedOperationException());
    }

    /** Whether every node that may {@linkplain #call run a procedure} supports transactions that contain scripts. */
    default boolean runsScriptsInTransactions() {
        return true;
    }

    /** Prepares a chunked value that a procedure has read for {@link #open}, given a key of the same slot. */
    default void locate(Key key, Value value) {}

    /** Sends a query to all peers, and completes with their replies. That of an unreachable peer is empty. */
    default CompletableFuture<List<byte[]>> survey(byte[] query) {
        return CompletableFuture.completedFuture(List.of());
    }

    /** Sets the function that replies to the {@linkplain #survey queries} of peers. It must not block. */
    default void answerSurveys(UnaryOperator<byte[]> responder) {}

    /**
     * Refuses a value before it is uploaded if it would exceed the quota of its namespace. A cluster checks this only
     * as the chunks arrive.
     *
     * @throws ServiceException with {@link ServiceException.Reason#QUOTA_EXCEEDED}
     */
    default void requireRoom(Key key, long length) {}

    /**
     * Brings a message to those who {@linkplain #hear listen} on the other nodes of a cluster: once or, if a node does
     * not answer or is too busy, not at all. Messages of one thread come in their order.
     */
    default void publish(Message message) {}

    /** Says who is told what other nodes {@linkplain #publish publish}; he must not wait. */
    default void hear(Consumer<Message> listener) {}

    /** {@return the number of the part of a cluster that has a key; everywhere the same as long as there is one} */
    default int shard(Key key) {
        return 0;
    }

    /** {@return whether there are several, so that what happens at one point in time has to lie in one slot} */
    default boolean isDivided() {
        return false;
    }

    /** {@return the parts of a cluster, and where they are; none if there is no cluster} */
    default List<ShardInfo> shardList() {
        return List.of();
    }

    /** Begins to read a {@linkplain Value#isLong() long value} that {@link #get} has returned. */
    Download open(Value value);

    /** Begins to write a value of any length. */
    Upload upload(Key key, Consistency consistency);

    /**
     * Lists keys in the order of their unsigned bytes.
     *
     * @param prefix what they begin with; empty for all
     * @param after where an earlier page has ended, or null to begin at the beginning
     * @param limit how many at most, 1 or more; a page of long keys or values may be shorter
     * @param values whether their values are wanted too
     */
    CompletableFuture<Page> list(
            Namespace namespace,
            byte[] prefix,
            byte @Nullable [] after,
            int limit,
            boolean values,
            Consistency consistency);

    /**
     * Waits until keys have changed behind a cursor. Ends with a {@link io.stave.ChangesLostException} if that is too
     * old, or of other data.
     */
    CompletableFuture<ChangedKeys> changes(ChangedKeys.Query query);

    /**
     * Says who hears what is done to keys, once it is durable and in that order; he must not wait. In a cluster that is
     * heard on the node that leads the key's shard.
     *
     * @param applied is given each transaction with what became of it; null for nobody
     * @param expired is given each key when it has expired, in less than a second; null for nobody
     */
    default void listen(@Nullable BiConsumer<Transaction, Outcome> applied, @Nullable Consumer<Key> expired) {}

    /** The server is about to stop: whoever waits for changes is answered now. */
    default void endWaits() {}

    /** Counts the keys of a namespace. */
    CompletableFuture<Long> count(Namespace namespace, Consistency consistency);

    /** Lists the namespaces that have keys. */
    CompletableFuture<List<Namespace>> namespaces();

    /** Deletes all keys that a namespace has when this is called. */
    CompletableFuture<Long> clear(Namespace namespace);

    /**
     * Takes a checkpoint beside the store, or brings the one there up to date: all that was acknowledged before the
     * call, in a store of its own.
     */
    CompletableFuture<CheckpointReport> checkpoint();

    /** {@return whether requests are carried out, and what to do if not} */
    StoreHealth health();

    /** {@return figures of the store, or of all that have data here: one for each shard, where there are several} */
    Stats stats();

    /** {@return how many replicas hold what was acknowledged} */
    int replicas(Consistency consistency);

    /** {@return the time by which keys expire, in milliseconds since 1970; in a cluster that of most nodes} */
    default long now() {
        return System.currentTimeMillis();
    }

    /** {@return how the nodes of the cluster are, this one first; none if there is no cluster} */
    default List<MemberState> members() {
        return List.of();
    }

    /**
     * Completes with how many replicas have what was acknowledged before the call: when there are as many as wanted, or
     * no more can come, or the time is up.
     */
    CompletableFuture<Integer> replicas(int wanted, long millis);

    /**
     * {@return for how many milliseconds this node may have missed writes, so that reads at {@link Consistency#ONE} do
     * not see them} To be asked before the read that it is about.
     */
    long lag();

    /** Adds figures of the store to a registry. */
    void bindTo(MeterRegistry registry);

    /** Ends what is under way, forces and closes the store. */
    @Override
    void close();

    /**
     * Some keys in order.
     *
     * @param items the keys, with their values if those were asked for
     * @param next what to give as {@code after} for the next page; null if there is none
     */
    record Page(List<Item> items, byte @Nullable [] next) {

        /** The same with the times of its values by another clock, which is ahead by so many milliseconds. */
        public Page ahead(long millis) {
            return millis == 0
                    ? this
                    : new Page(items.stream().map(item -> item.ahead(millis)).toList(), next);
        }
    }

    /** A key of a page, and its value if that was asked for. */
    record Item(byte[] key, @Nullable Value value) {

        private Item ahead(long millis) {
            return value == null ? this : new Item(key, value.ahead(millis));
        }
    }

    /** A long value that is read piece by piece, from any position. To be closed. */
    interface Download extends AutoCloseable {

        /**
         * Reads some bytes: as many as asked for, or fewer where a chunk ends.
         *
         * @param position from the start of the value; less than its length
         * @param length 1 or more
         */
        CompletableFuture<byte[]> read(long position, int length);

        @Override
        void close();
    }

    /** A value that arrives piece by piece; nobody sees it before it is committed. To be closed. */
    interface Upload extends AutoCloseable {

        /**
         * Adds bytes, once the future of the last call has completed.
         *
         * @param piece exactly {@link Value#CHUNK_LENGTH} bytes, or fewer if it is the last; not to be changed
         */
        CompletableFuture<@Nullable Void> add(byte[] piece);

        /** Makes what was added the value of the key, as {@link Command.Put} does. */
        CompletableFuture<Result> commit(@Nullable String contentType, long expiry, Condition condition);

        /** Gives up what was not committed. */
        @Override
        void close();
    }
}
