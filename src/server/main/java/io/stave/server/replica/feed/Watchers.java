package io.stave.server.replica.feed;

import io.stave.ChangesLostException;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Serves change feed requests, including long polls, like etcd's watches. Recent changes are kept in memory, and older
 * ones are read from the {@code Source}. The source catches up with all acknowledged writes before a request is served,
 * and again when a long poll times out. So the last page either has every write acknowledged before the request, or
 * reports how far it lags. Thread-safe.
 */
public final class Watchers {

    /** Each waiter costs a few KiB, including its connection. */
    private static final int MAX_WAITERS = 100_000;

    /** The maximum bytes of keys in a page, and of the recent changes that are kept in memory. */
    public static final long MAX_BYTES = HeapBudget.WATCHED_CHANGES.bytes();

    private static final long IDLE_TIMEOUT_NANOS = TimeUnit.HOURS.toNanos(1);

    private static final int RETRY_DELAY_MILLIS = 100;

    /** The source of the changes. */
    public interface Source {

        /**
         * Starts reporting all changes to {@link #publish}. Called for every request.
         *
         * @return completes with the position that reporting has reached
         */
        CompletableFuture<FeedPosition> follow();

        /**
         * Makes all writes that were acknowledged before this call visible to {@link #read}, and passes them to
         * {@link #publish}. Gives up after a few seconds.
         *
         * @return completes with 0 on success, or else with {@link ChangedKeys#lagMillis}
         */
        CompletableFuture<Long> catchUp();

        /**
         * Reads the changes of keys with a prefix. Fails with a {@link ChangesLostException} if some may be missing.
         */
        CompletableFuture<ChangePage> read(FeedPosition after, byte[] prefix, int limit);
    }

    /** A batch of reported changes in some slots, and the position after it. */
    private record Published(Slots slots, List<KeyChange> changes, long bytes, FeedPosition behind) {}

    /** A request. While it is parked, it has seen all changes of its prefix that the source has reported. */
    private record Waiting(
            long number,
            Query query,
            ByteBuffer prefix,
            FeedPosition after,
            long until,
            long lagMillis,
            CompletableFuture<ChangedKeys> response) {

        Waiting at(FeedPosition reached) {
            return new Waiting(number, query, prefix, reached, until, lagMillis, response);
        }

        Waiting withLag(long millis) {
            return new Waiting(number, query, prefix, after, until, millis, response);
        }

        @Override
        public boolean equals(@Nullable Object other) {
            return other instanceof Waiting that && number == that.number;
        }

        @Override
        public int hashCode() {
            return Long.hashCode(number);
        }
    }

    private final Source source;
    private final Executor workers;
    private final CatchUpRounds catchUps;

    // Guarded by this.
    private final ArrayDeque<Published> recent = new ArrayDeque<>();
    private final Map<ByteBuffer, Set<Waiting>> waiting = new HashMap<>();
    private final TreeSet<Waiting> byTime =
            new TreeSet<>(Comparator.comparingLong(Waiting::until).thenComparingLong(Waiting::number));

    /** The number of distinct prefixes of each length in {@link #waiting}. */
    private final TreeMap<Integer, Integer> lengths = new TreeMap<>();

    private long recentBytes;
    private FeedPosition reached = FeedPosition.of(0, 0);

    /** {@link #recent} holds all changes after this position. */
    private FeedPosition from = reached;

    private long asked;
    private long numbers;
    private boolean ending;

    /**
     * Creates the registry of waiters.
     *
     * @param workers retry reads of the source after a delay
     */
    public Watchers(Source source, Executor workers) {
        this.source = source;
        this.workers = workers;
        this.catchUps = new CatchUpRounds(source::catchUp);
    }

    /** Completes at the first change, or when the wait times out. */
    public CompletableFuture<ChangedKeys> poll(Query query) {
        CompletableFuture<ChangedKeys> response = new CompletableFuture<>();
        long until = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(query.waitMillis());
        synchronized (this) {
            asked = System.nanoTime();
        }
        then(source.follow(), response, present -> {
            String cursor = query.after();
            FeedPosition after = cursor == null ? null : FeedPosition.decode(cursor, present.id());
            then(catchUps.next(), response, lagMillis -> {
                ByteBuffer prefix = ByteBuffer.wrap(
                        NamespacedKey.of(query.namespace(), query.prefix()).stored());
                Waiting one = new Waiting(
                        number(), query, prefix, after == null ? reached() : after, until, lagMillis, response);
                if (after == null && query.waitMillis() == 0) { // the request is only for a cursor
                    response.complete(toResponse(one, List.of(), one.after, false));
                    return;
                }
                var unused = response.whenComplete((found, failure) -> forget(one)); // the client may disconnect
                serve(one);
            });
        });
        return response;
    }

    private synchronized long number() {
        return numbers++;
    }

    private interface Step<T> {
        void take(T result);
    }

    /** Continues with a result. A failure completes the request. */
    private static <T> void then(CompletableFuture<T> result, CompletableFuture<?> response, Step<T> step) {
        var unused = result.thenAccept(step::take).exceptionally(failure -> {
            Throwable cause = ServiceException.cause(failure);
            response.completeExceptionally(
                    cause instanceof ChangesLostException || cause instanceof IllegalArgumentException
                            ? cause
                            : ServiceException.refusal(cause));
            return null;
        });
    }

    /** Responds from memory, parks the request, or reads from the source. */
    @SuppressWarnings("ByteBufferBackingArray") // a prefix wraps a whole array
    private void serve(Waiting one) {
        if (one.response.isDone() || serveFromMemory(one)) {
            return;
        }
        then(source.read(one.after, one.prefix.array(), one.query.limit()), one.response, found -> {
            if (found.more() || !found.changes().isEmpty() || isTimedOut(one)) {
                one.response.complete(toResponse(one, found.changes(), found.reached(), found.more()));
            } else if (one.after.isAtLeast(
                    found.reached())) { // the replica that was read lags the one that reports changes
                then(pause(one), one.response, this::serve);
            } else {
                serve(one.at(found.reached()));
            }
        });
    }

    /**
     * Continues on the workers, because with up to two processors the JDK's default executor starts a thread per task.
     */
    private CompletableFuture<Waiting> pause(Waiting one) {
        return new CompletableFuture<Waiting>()
                .completeOnTimeout(one, RETRY_DELAY_MILLIS, TimeUnit.MILLISECONDS)
                .thenApplyAsync(paused -> paused, workers);
    }

    private void start(Waiting one) {
        then(CompletableFuture.completedFuture(one), one.response, this::serve);
    }

    /** Responds from memory or parks the request. Returns false if the source must be read. */
    private boolean serveFromMemory(Waiting one) {
        ChangedKeys found;
        synchronized (this) {
            if (!one.after.isAtLeast(from)) {
                return false;
            }
            found = recent(one);
            if (found.changes().isEmpty() && !isTimedOut(one)) {
                add(one);
                return true;
            }
        }
        one.response.complete(found);
        return true;
    }

    private boolean isTimedOut(Waiting one) {
        return ending || one.until - System.nanoTime() <= 0;
    }

    private void add(Waiting one) {
        if (byTime.size() >= MAX_WAITERS) {
            throw new ServiceException(Reason.BUSY, "too many requests are waiting for changes; try again later");
        }
        byTime.add(one);
        waiting.computeIfAbsent(one.prefix, prefix -> {
                    lengths.merge(prefix.remaining(), 1, Integer::sum);
                    return new HashSet<>();
                })
                .add(one);
    }

    private synchronized void forget(Waiting one) {
        remove(one);
    }

    private void remove(Waiting one) {
        Set<Waiting> same = waiting.get(one.prefix);
        if (byTime.remove(one) && same != null && same.remove(one) && same.isEmpty()) {
            waiting.remove(one.prefix);
            lengths.merge(one.prefix.remaining(), -1, (a, b) -> a + b == 0 ? null : a + b);
        }
    }

    /** The cached changes after the request's position. */
    private ChangedKeys recent(Waiting one) {
        ArrayDeque<Published> newer = new ArrayDeque<>();
        for (Iterator<Published> latest = recent.descendingIterator(); latest.hasNext(); ) {
            Published told = latest.next();
            if (one.after.isAtLeast(told.behind)) {
                break;
            }
            newer.addFirst(told);
        }
        return page(one, newer);
    }

    /** Builds a page. It ends only between versions, since a position cannot point inside one. */
    private ChangedKeys page(Waiting one, Iterable<Published> newer) {
        List<KeyChange> found = new ArrayList<>();
        long bytes = 0;
        FeedPosition until = one.after;
        for (Published told : newer) {
            long place = Long.MIN_VALUE;
            for (KeyChange change : told.changes) {
                if (change.place() <= one.after.of(change.key()) || !startsWith(change.key(), one.prefix)) {
                    continue;
                }
                if ((found.size() >= one.query.limit() || bytes > MAX_BYTES) && change.place() != place) {
                    return toResponse(one, found, place == Long.MIN_VALUE ? until : until.and(told.slots, place), true);
                }
                found.add(change);
                bytes += change.bytes();
                place = change.place();
            }
            until = until.and(told.behind);
        }
        return toResponse(one, found, one.after.and(reached), false);
    }

    private static boolean startsWith(NamespacedKey key, ByteBuffer prefix) {
        int length = prefix.remaining();
        return key.stored().length >= length
                && ByteBuffer.wrap(key.stored(), 0, length).equals(prefix);
    }

    private static ChangedKeys toResponse(Waiting to, List<KeyChange> changes, FeedPosition reached, boolean more) {
        int prefixLength = to.query.namespace().prefix().length;
        List<ChangedKey> shown = new ArrayList<>(changes.size());
        for (KeyChange change : changes) {
            shown.add(change.toClientChange(prefixLength));
        }
        return new ChangedKeys(shown, reached.encode(), more || !reached.isConsistent(), to.lagMillis);
    }

    // ---- called by the source

    /** The position up to which all changes have been reported. */
    public synchronized FeedPosition reached() {
        return reached;
    }

    /** Whether a request is waiting or has arrived within the last hour. */
    public synchronized boolean isWanted() {
        return !byTime.isEmpty() || System.nanoTime() - asked < IDLE_TIMEOUT_NANOS;
    }

    /** Restarts reporting at a position. Clears the cache and serves the parked requests from the source. */
    public void begin(FeedPosition at) {
        List<Waiting> all;
        synchronized (this) {
            all = List.copyOf(byTime);
            all.forEach(this::remove);
            recent.clear();
            recentBytes = 0;
            reached = at;
            from = at;
        }
        all.forEach(this::start);
    }

    /**
     * Caches changes and completes the requests that wait for them.
     *
     * @param all every change in these slots after {@code after} and up to {@code place}, in order
     * @param whole the version by which the replacements of all omitted changes have appeared
     */
    public void publish(Slots slots, long after, List<KeyChange> all, long place, long whole) {
        Map<Waiting, ChangedKeys> responses = new HashMap<>();
        synchronized (this) {
            FeedPosition before = reached;
            if (before.of(slots) < after) {
                return; // reporting has been restarted in the meantime
            }
            List<KeyChange> changes = all.stream()
                    .filter(change -> change.place() > before.of(change.key()))
                    .toList();
            reached = before.and(slots, place, whole);
            if (changes.isEmpty()) {
                return;
            }
            Published told = new Published(
                    slots, changes, changes.stream().mapToLong(KeyChange::bytes).sum(), reached);
            recent.add(told);
            recentBytes += told.bytes;
            Set<Waiting> concerned = new HashSet<>();
            for (KeyChange change : changes) {
                byte[] key = change.key().stored();
                for (int length : lengths.headMap(key.length, true).keySet()) {
                    concerned.addAll(waiting.getOrDefault(ByteBuffer.wrap(key, 0, length), Set.of()));
                }
            }
            for (Waiting one : concerned) {
                ChangedKeys found = page(one, List.of(told));
                if (!found.changes().isEmpty()) {
                    remove(one);
                    responses.put(one, found);
                }
            }
            while (recentBytes > MAX_BYTES && recent.size() > 1) {
                Published oldest = recent.remove();
                recentBytes -= oldest.bytes;
                from = oldest.behind;
            }
        }
        responses.forEach((one, response) -> one.response.complete(response));
    }

    /** Completes the requests whose wait has timed out. To be called several times per second. */
    public void completeTimedOut() {
        List<Waiting> late = new ArrayList<>();
        boolean stopping;
        synchronized (this) {
            stopping = ending;
            while (!byTime.isEmpty() && isTimedOut(byTime.first())) {
                Waiting one = byTime.first();
                remove(one);
                late.add(one.at(one.after.and(reached)));
            }
        }
        if (stopping) {
            late.forEach(one -> one.response.complete(toResponse(one, List.of(), one.after, false)));
        } else if (!late.isEmpty()) {
            // The silence may mean that this node was cut off during the wait.
            CompletableFuture<Long> round = catchUps.next();
            late.forEach(one -> then(round, one.response, lagMillis -> serve(one.withLag(lagMillis))));
        }
    }

    /** Completes all waits, and lets no new request wait. */
    public void endWaits() {
        synchronized (this) {
            ending = true;
        }
        completeTimedOut();
    }
}
