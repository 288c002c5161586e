package io.stave.server.replica.local;

import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.server.jvm.DaemonThreads;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.replica.feed.ChangePage;
import io.stave.server.replica.feed.FeedPosition;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.replica.feed.ReaderCache;
import io.stave.server.replica.feed.Watchers;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The change feed of a standalone server. One thread follows the store for all clients. It stops after an hour without
 * requests, so that the store does not retain tombstones longer than necessary.
 */
final class StoreFeed implements Watchers.Source, AutoCloseable {

    private static final Duration TICK = Duration.ofMillis(250);
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(5);
    private static final byte[] ALL = {};

    /** A catch-up that completes with true when the thread has reported all changes up to a version. */
    private record Target(long version, CompletableFuture<Boolean> reached) {}

    private final Supplier<Stave> store;
    private final ToLongFunction<Change> versions;
    private final Executor workers;
    private final CountDownLatch closing = new CountDownLatch(1);
    private final Watchers watchers;
    private final ReaderCache<Reader> readers = new ReaderCache<>();
    private final ReaderCache<Reader> readersOfValues = new ReaderCache<>();

    /** The latest catch-up; {@link Watchers} runs one at a time. */
    private volatile @Nullable Target target;

    /** When the last successful catch-up started. */
    private volatile long caughtUpNanos = System.nanoTime();

    // Guarded by this.
    private boolean running;

    /**
     * Creates the feed, which starts with the first request.
     *
     * @param store supplies the current store
     * @param versions maps a change to its client-visible version
     */
    StoreFeed(Supplier<Stave> store, ToLongFunction<Change> versions, Executor workers) {
        this.store = store;
        this.versions = versions;
        this.workers = workers;
        this.watchers = new Watchers(this, workers);
    }

    CompletableFuture<ChangedKeys> ask(ChangedKeys.Query query) {
        CompletableFuture<ChangedKeys> response = new CompletableFuture<>();
        var unused = CompletableFuture.supplyAsync(() -> StoreCursors.toPosition(store.get(), query), workers)
                .thenCompose(translated -> {
                    CompletableFuture<ChangedKeys> found = find(translated);
                    var ignored = response.whenComplete((result, failure) -> found.cancel(false)); // a disconnect
                    return found;
                })
                .thenAcceptAsync(found -> response.complete(StoreCursors.toToken(store.get(), found)), workers)
                .exceptionally(failure -> {
                    Throwable cause = ServiceException.cause(failure);
                    boolean badCursor =
                            cause instanceof ChangesLostException || cause instanceof IllegalArgumentException;
                    response.completeExceptionally(badCursor ? cause : ServiceException.refusal(cause));
                    return null;
                });
        return response;
    }

    private CompletableFuture<ChangedKeys> find(ChangedKeys.Query query) {
        String after = query.after();
        return query.valueBytes() == 0 || after == null
                ? watchers.poll(query)
                : CompletableFuture.supplyAsync(() -> readValues(query, after), workers);
    }

    /**
     * Reads from disk, where each change has its own value. So a follower never ends up with part of a batch, however
     * often its keys are rewritten.
     */
    private ChangedKeys readValues(ChangedKeys.Query query, String after) {
        byte[] prefix = NamespacedKey.of(query.namespace(), query.prefix()).stored();
        store.get().sync(); // otherwise keys that a listing returned might not be in the feed yet
        FeedPosition from = FeedPosition.decode(after, StoreCursors.id(store.get()));
        ChangePage found = read(readersOfValues, from, prefix, query.limit(), query.valueBytes());
        int prefixLength = query.namespace().prefix().length;
        return new ChangedKeys(
                found.changes().stream()
                        .map(change -> change.toClientChange(prefixLength))
                        .toList(),
                found.reached().encode(),
                found.more());
    }

    @Override
    public CompletableFuture<FeedPosition> follow() {
        return CompletableFuture.supplyAsync(this::start, workers);
    }

    private synchronized FeedPosition start() {
        if (!running && closing.getCount() > 0) {
            // Turn on tombstone retention before handing out a cursor: the store may be closed before the thread runs.
            store.get().changes(ALL).after(0).close();
            watchers.begin(present());
            DaemonThreads.create("stave-watch", this::run).start();
            running = true;
        }
        return watchers.reached();
    }

    @Override
    public CompletableFuture<Long> catchUp() {
        long started = System.nanoTime();
        return CompletableFuture.supplyAsync(() -> present().of(Slots.ALL), workers)
                .thenComposeAsync(this::awaitVersion, workers)
                .handle((reached, failure) -> {
                    if (failure == null && reached) {
                        caughtUpNanos = started;
                        return 0L;
                    }
                    // The store is being reopened, or the thread is far behind.
                    return Math.max(1, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - caughtUpNanos));
                });
    }

    private CompletableFuture<Boolean> awaitVersion(long version) {
        Target next = new Target(version, new CompletableFuture<>());
        target = next;
        completeTarget();
        if (!next.reached.isDone()) {
            store.get().sync(); // the feed shows durable writes only, and Durability.OS acknowledges earlier
        }
        return next.reached.completeOnTimeout(false, CATCH_UP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    }

    private void completeTarget() {
        Target pending = target;
        if (pending != null && watchers.reached().of(Slots.ALL) >= pending.version) {
            pending.reached.complete(true);
        }
    }

    private FeedPosition present() {
        Stave present = store.get();
        try (Snapshot now = present.snapshot()) {
            return FeedPosition.of(StoreCursors.id(present), now.version());
        }
    }

    private KeyChange change(Change change) {
        byte[] stored = change.value();
        return new KeyChange(
                NamespacedKey.ofStored(change.key()),
                change.version(),
                versions.applyAsLong(change),
                change.deleted(),
                change.expiry() == null ? Value.NEVER : change.expiry().toEpochMilli(),
                stored == null ? null : ValueCodec.decode(ByteBuffer.wrap(stored), change.version()));
    }

    // ---- cursors older than the cache

    /** Reads consecutive pages from disk. */
    private final class Reader {
        private final Stave from;
        private final Changes.Cursor changes;
        private @Nullable Change next;

        Reader(Stave from, byte[] prefix, long after, boolean values) {
            Changes all = from.changes(prefix);
            this.from = from;
            this.changes = (values ? all : all.keysOnly()).after(after);
        }

        ChangePage read(FeedPosition after, int limit, int valueBytes) {
            List<KeyChange> found = new ArrayList<>();
            long bytes = 0;
            long left = valueBytes;
            while (found.size() < limit && bytes < Watchers.MAX_BYTES) {
                Change change = next == null ? changes.next(Duration.ZERO) : next;
                next = null;
                if (change == null) {
                    return new ChangePage(found, after.and(Slots.ALL, changes.version()), false);
                }
                KeyChange shown = change(change);
                long length = shown.value() == null ? 0 : shown.value().bytes().length;
                if (length > left && length <= valueBytes) { // it will fit into the next page
                    next = change;
                    break;
                }
                found.add(length > valueBytes ? shown.withoutBytes() : shown);
                left -= length > valueBytes ? 0 : length;
                bytes += shown.bytes();
            }
            next = next == null ? changes.next(Duration.ZERO) : next;
            long reached = next == null
                    ? changes.version()
                    : found.get(found.size() - 1).place();
            return new ChangePage(found, after.and(Slots.ALL, reached), next != null);
        }
    }

    @Override
    public CompletableFuture<ChangePage> read(FeedPosition after, byte[] prefix, int limit) {
        return CompletableFuture.supplyAsync(() -> read(readers, after, prefix, limit, 0), workers);
    }

    /** Reads a page, with up to {@code valueBytes} of values. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    private ChangePage read(ReaderCache<Reader> known, FeedPosition after, byte[] prefix, int limit, int valueBytes) {
        Stave present = store.get();
        long place = after.of(Slots.ALL);
        Reader reader = known.take(prefix, place);
        if (reader == null || reader.from != present) {
            reader = new Reader(present, prefix, place, valueBytes > 0);
        }
        ChangePage found = reader.read(after, limit, valueBytes);
        if (found.more() || valueBytes > 0) { // a follower with values polls again soon
            known.keep(prefix, found.reached().of(Slots.ALL), reader);
        }
        return found;
    }

    // ---- the feed thread

    private void run() {
        while (isWanted()) {
            try (Changes.Cursor changes =
                    store.get().changes(ALL).keysOnly().after(watchers.reached().of(Slots.ALL))) {
                follow(changes);
            } catch (ChangesLostException e) {
                // The store has dropped pending changes, perhaps for lack of space. Waiters are served from disk.
                watchers.begin(present());
                completeTarget();
            } catch (RuntimeException | OutOfMemoryError e) {
                pause(); // the store is being reopened
            }
        }
    }

    private synchronized boolean isWanted() {
        running = closing.getCount() > 0 && watchers.isWanted();
        return running;
    }

    private void follow(Changes.Cursor changes) {
        List<KeyChange> found = new ArrayList<>();
        long told = changes.version();
        long looked = System.nanoTime();
        Change next = null;
        while (isWanted()) {
            // The cursor's version reaches the head only when it runs out of changes, so find that out before blocking.
            next = changes.next(next == null && found.isEmpty() ? TICK : Duration.ZERO);
            if (changes.version() > told) {
                watchers.publish(Slots.ALL, told, found, changes.version(), changes.version());
                told = changes.version();
                found = new ArrayList<>();
                completeTarget();
            }
            if (next != null && !NamespacedKey.ofStored(next.key()).isInternal()) {
                found.add(change(next));
            }
            if (System.nanoTime() - looked >= TICK.toNanos()) {
                watchers.completeTimedOut();
                readers.tidy();
                readersOfValues.tidy();
                looked = System.nanoTime();
            }
        }
    }

    private void pause() {
        try {
            boolean unused = closing.await(TICK.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            // This thread is never interrupted.
        }
        watchers.completeTimedOut();
    }

    /** Completes all waits, and lets no new request wait. */
    void endWaits() {
        watchers.endWaits();
    }

    @Override
    public void close() {
        closing.countDown();
        endWaits();
    }
}
