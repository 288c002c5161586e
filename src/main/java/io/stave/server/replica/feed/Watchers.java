package io.stave.server.replica.feed;

import io.stave.ChangesLostException;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Key;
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
 * Serves requests for changes, including long polls. Recent changes are kept in memory; older cursors are served by the
 * {@link Source}. The source catches up before a request is served, and again when its wait times out, so the last page
 * either has every write acknowledged before the request or reports a lag. Thread-safe.
 */
public final class Watchers {

    /** Somebody who waits costs some KiB with his connection. */
    private static final int MOST = 100_000;

    /** The maximum bytes of keys in a page, and of the recent changes that are kept in memory. */
    public static final long MOST_BYTES = HeapBudget.WATCHED_CHANGES.bytes();

    private static final long UNUSED_NANOS = TimeUnit.HOURS.toNanos(1);

    private static final int PAUSE_MILLIS = 100;

    /** Where the changes come from. */
    public interface Source {

        /**
         * Has all changes told from now on, by {@link #tell}; to be called as often as somebody asks.
         *
         * @return completes with where that begins, or has come to
         */
        CompletableFuture<Position> follow();

        /**
         * Makes all writes that were acknowledged before this call visible to {@link #read}, and passes them to
         * {@link #tell}. Gives up after a few seconds.
         *
         * @return completes with 0 on success, or else with {@link ChangedKeys#lagMillis}
         */
        CompletableFuture<Long> catchUp();

        /**
         * Reads changes of keys that begin with some bytes; fails with a {@link ChangesLostException} if some may be
         * missing.
         */
        CompletableFuture<Changed> read(Position after, byte[] prefix, int limit);
    }

    /** Changes that came together, in some slots, and where that has led. */
    private record Told(Slots slots, List<KeyChange> changes, long bytes, Position behind) {}

    /** A request. While it is parked, it has seen all changes of its prefix that the source has reported. */
    private record Waiting(
            long number,
            Query query,
            ByteBuffer prefix,
            Position after,
            long until,
            long lagMillis,
            CompletableFuture<ChangedKeys> answer) {

        Waiting at(Position reached) {
            return new Waiting(number, query, prefix, reached, until, lagMillis, answer);
        }

        Waiting withLag(long millis) {
            return new Waiting(number, query, prefix, after, until, millis, answer);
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
    private final ArrayDeque<Told> recent = new ArrayDeque<>();
    private final Map<ByteBuffer, Set<Waiting>> waiting = new HashMap<>();
    private final TreeSet<Waiting> byTime =
            new TreeSet<>(Comparator.comparingLong(Waiting::until).thenComparingLong(Waiting::number));

    /** How many different prefixes of each length there are in {@link #waiting}. */
    private final TreeMap<Integer, Integer> lengths = new TreeMap<>();

    private long recentBytes;
    private Position reached = Position.of(0, 0);

    /** Behind it everything is in {@link #recent}. */
    private Position from = reached;

    private long asked;
    private long numbers;
    private boolean ending;

    /**
     * Creates it.
     *
     * @param workers ask the source again after a pause
     */
    public Watchers(Source source, Executor workers) {
        this.source = source;
        this.workers = workers;
        this.catchUps = new CatchUpRounds(source::catchUp);
    }

    /** Completes at the first change, or when the wait times out. */
    public CompletableFuture<ChangedKeys> ask(Query query) {
        CompletableFuture<ChangedKeys> answer = new CompletableFuture<>();
        long until = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(query.waitMillis());
        synchronized (this) {
            asked = System.nanoTime();
        }
        then(source.follow(), answer, present -> {
            String cursor = query.after();
            Position after = cursor == null ? null : Position.decode(cursor, present.id());
            then(catchUps.next(), answer, lagMillis -> {
                ByteBuffer prefix = ByteBuffer.wrap(
                        Key.of(query.namespace(), query.prefix()).stored());
                Waiting one = new Waiting(
                        number(), query, prefix, after == null ? reached() : after, until, lagMillis, answer);
                if (after == null && query.waitMillis() == 0) { // the request is only for a cursor
                    answer.complete(answer(one, List.of(), one.after, false));
                    return;
                }
                var unused = answer.whenComplete((found, failure) -> forget(one)); // the client may disconnect
                serve(one);
            });
        });
        return answer;
    }

    private synchronized long number() {
        return numbers++;
    }

    private interface Step<T> {
        void take(T result);
    }

    /** Goes on with a result; if there is none, that is the answer. */
    private static <T> void then(CompletableFuture<T> result, CompletableFuture<?> answer, Step<T> step) {
        var unused = result.thenAccept(step::take).exceptionally(failure -> {
            Throwable cause = ServiceException.cause(failure);
            answer.completeExceptionally(
                    cause instanceof ChangesLostException || cause instanceof IllegalArgumentException
                            ? cause
                            : ServiceException.refusal(cause));
            return null;
        });
    }

    /** Answers from memory, has him wait, or has the source read. */
    private void serve(Waiting one) {
        if (one.answer.isDone() || remembers(one)) {
            return;
        }
        then(source.read(one.after, one.prefix.array(), one.query.limit()), one.answer, found -> {
            if (found.more() || !found.changes().isEmpty() || isOver(one)) {
                one.answer.complete(answer(one, found.changes(), found.reached(), found.more()));
            } else if (one.after.isAtLeast(found.reached())) { // whoever has told more is ahead of who was asked
                then(pause(one), one.answer, this::serve);
            } else {
                serve(one.at(found.reached()));
            }
        });
    }

    /** Goes on with the workers: with up to two processors the JDK's default starts a thread for each step. */
    private CompletableFuture<Waiting> pause(Waiting one) {
        return new CompletableFuture<Waiting>()
                .completeOnTimeout(one, PAUSE_MILLIS, TimeUnit.MILLISECONDS)
                .thenApplyAsync(paused -> paused, workers);
    }

    private void start(Waiting one) {
        then(CompletableFuture.completedFuture(one), one.answer, this::serve);
    }

    /** Answers from memory, or has him wait there; false if the source must be asked. */
    private boolean remembers(Waiting one) {
        ChangedKeys found;
        synchronized (this) {
            if (!one.after.isAtLeast(from)) {
                return false;
            }
            found = recent(one);
            if (found.changes().isEmpty() && !isOver(one)) {
                add(one);
                return true;
            }
        }
        one.answer.complete(found);
        return true;
    }

    private boolean isOver(Waiting one) {
        return ending || one.until - System.nanoTime() <= 0;
    }

    private void add(Waiting one) {
        if (byTime.size() >= MOST) {
            throw new ServiceException(Reason.BUSY, "too many wait for changes already; try again later");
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

    /** What is remembered behind his position. */
    private ChangedKeys recent(Waiting one) {
        ArrayDeque<Told> newer = new ArrayDeque<>();
        for (Iterator<Told> latest = recent.descendingIterator(); latest.hasNext(); ) {
            Told told = latest.next();
            if (one.after.isAtLeast(told.behind)) {
                break;
            }
            newer.addFirst(told);
        }
        return page(one, newer);
    }

    /** Fills an answer. It ends between two places of a slot, for a position cannot say more. */
    private ChangedKeys page(Waiting one, Iterable<Told> newer) {
        List<KeyChange> found = new ArrayList<>();
        long bytes = 0;
        Position until = one.after;
        for (Told told : newer) {
            long place = Long.MIN_VALUE;
            for (KeyChange change : told.changes) {
                if (change.place() <= one.after.of(change.key()) || !startsWith(change.key(), one.prefix)) {
                    continue;
                }
                if ((found.size() >= one.query.limit() || bytes > MOST_BYTES) && change.place() != place) {
                    return answer(one, found, place == Long.MIN_VALUE ? until : until.and(told.slots, place), true);
                }
                found.add(change);
                bytes += change.bytes();
                place = change.place();
            }
            until = until.and(told.behind);
        }
        return answer(one, found, one.after.and(reached), false);
    }

    private static boolean startsWith(Key key, ByteBuffer prefix) {
        int length = prefix.remaining();
        return key.stored().length >= length
                && ByteBuffer.wrap(key.stored(), 0, length).equals(prefix);
    }

    private static ChangedKeys answer(Waiting to, List<KeyChange> changes, Position reached, boolean more) {
        int prefixLength = to.query.namespace().prefix().length;
        List<ChangedKey> shown = new ArrayList<>(changes.size());
        for (KeyChange change : changes) {
            shown.add(change.shown(prefixLength));
        }
        return new ChangedKeys(shown, reached.encode(), more || !reached.isWhole(), to.lagMillis);
    }

    // ---- for the source

    /** Up to where everything was told. */
    public synchronized Position reached() {
        return reached;
    }

    /** Whether somebody waits, or has asked within the last hour. */
    public synchronized boolean isWanted() {
        return !byTime.isEmpty() || System.nanoTime() - asked < UNUSED_NANOS;
    }

    /**
     * Begins at a position: what is told next comes behind it. Forgets all there was; those who wait are answered by
     * the source.
     */
    public void begin(Position at) {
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
     * Remembers changes, and answers those who wait for them.
     *
     * @param all that keys in these slots have had behind {@code after} and up to {@code place}, by ascending places
     * @param whole up to which place there are newer ones of those that were left out
     */
    public void tell(Slots slots, long after, List<KeyChange> all, long place, long whole) {
        Map<Waiting, ChangedKeys> answers = new HashMap<>();
        synchronized (this) {
            Position before = reached;
            if (before.of(slots) < after) {
                return; // it has begun anew meanwhile
            }
            List<KeyChange> changes = all.stream()
                    .filter(change -> change.place() > before.of(change.key()))
                    .toList();
            reached = before.and(slots, place, whole);
            if (changes.isEmpty()) {
                return;
            }
            Told told = new Told(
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
                    answers.put(one, found);
                }
            }
            while (recentBytes > MOST_BYTES && recent.size() > 1) {
                Told oldest = recent.remove();
                recentBytes -= oldest.bytes;
                from = oldest.behind;
            }
        }
        answers.forEach((one, answer) -> one.answer.complete(answer));
    }

    /** Completes the requests whose wait has timed out. To be called several times per second. */
    public void endLate() {
        List<Waiting> late = new ArrayList<>();
        boolean stopping;
        synchronized (this) {
            stopping = ending;
            while (!byTime.isEmpty() && isOver(byTime.first())) {
                Waiting one = byTime.first();
                remove(one);
                late.add(one.at(one.after.and(reached)));
            }
        }
        if (stopping) {
            late.forEach(one -> one.answer.complete(answer(one, List.of(), one.after, false)));
        } else if (!late.isEmpty()) {
            // The silence may mean that this node was cut off during the wait.
            CompletableFuture<Long> round = catchUps.next();
            late.forEach(one -> then(round, one.answer, lagMillis -> serve(one.withLag(lagMillis))));
        }
    }

    /** From now on nobody waits. */
    public void endWaits() {
        synchronized (this) {
            ending = true;
        }
        endLate();
    }
}
