package io.stave.server.replica.local;

import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.replica.feed.Changed;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.replica.feed.Position;
import io.stave.server.replica.feed.Readers;
import io.stave.server.replica.feed.Watchers;
import io.stave.server.runtime.DaemonThreads;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.Key;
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
 * The changes of a server's own store. One thread follows it for all clients. It ends when nobody has asked for an
 * hour, so that the store need not keep deletes any longer than it has to.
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
    private final Readers<Reader> readers = new Readers<>();
    private final Readers<Reader> readersOfValues = new Readers<>();

    /** The latest catch-up; {@link Watchers} runs one at a time. */
    private volatile @Nullable Target target;

    /** When the last successful catch-up started. */
    private volatile long caughtUpNanos = System.nanoTime();

    // Guarded by this.
    private boolean running;

    /**
     * Creates it; nothing runs before somebody asks.
     *
     * @param store the store as it is now
     * @param versions gives the version by which clients know a change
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
                ? watchers.ask(query)
                : CompletableFuture.supplyAsync(() -> readValues(query, after), workers);
    }

    /**
     * From the disk, where each change has its own value: so whoever takes them over never has a part of a batch,
     * however often its keys are written.
     */
    private ChangedKeys readValues(ChangedKeys.Query query, String after) {
        byte[] prefix = Key.of(query.namespace(), query.prefix()).stored();
        store.get().sync(); // else what a list has shown might not be among the changes yet
        Position from = Position.decode(after, StoreCursors.id(store.get()));
        Changed found = read(readersOfValues, from, prefix, query.limit(), query.valueBytes());
        int prefixLength = query.namespace().prefix().length;
        return new ChangedKeys(
                found.changes().stream()
                        .map(change -> change.shown(prefixLength))
                        .toList(),
                found.reached().encode(),
                found.more());
    }

    @Override
    public CompletableFuture<Position> follow() {
        return CompletableFuture.supplyAsync(this::start, workers);
    }

    private synchronized Position start() {
        if (!running && closing.getCount() > 0) {
            // Has the store keep deletes before a cursor is handed out: it may be closed before the thread runs.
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

    private Position present() {
        Stave present = store.get();
        try (Snapshot now = present.snapshot()) {
            return Position.of(StoreCursors.id(present), now.version());
        }
    }

    private KeyChange change(Change change) {
        byte[] stored = change.value();
        return new KeyChange(
                Key.ofStored(change.key()),
                change.version(),
                versions.applyAsLong(change),
                change.deleted(),
                change.expiry() == null ? Value.NEVER : change.expiry().toEpochMilli(),
                stored == null ? null : StoredForm.decode(ByteBuffer.wrap(stored), change.version()));
    }

    // ---- for those who come from further back

    /** Reads one page after the other. */
    private final class Reader {
        private final Stave from;
        private final Changes.Cursor changes;
        private @Nullable Change next;

        Reader(Stave from, byte[] prefix, long after, boolean values) {
            Changes all = from.changes(prefix);
            this.from = from;
            this.changes = (values ? all : all.keysOnly()).after(after);
        }

        Changed read(Position after, int limit, int valueBytes) {
            List<KeyChange> found = new ArrayList<>();
            long bytes = 0;
            long left = valueBytes;
            while (found.size() < limit && bytes < Watchers.MOST_BYTES) {
                Change change = next == null ? changes.next(Duration.ZERO) : next;
                next = null;
                if (change == null) {
                    return new Changed(found, after.and(Slots.ALL, changes.version()), false);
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
            return new Changed(found, after.and(Slots.ALL, reached), next != null);
        }
    }

    @Override
    public CompletableFuture<Changed> read(Position after, byte[] prefix, int limit) {
        return CompletableFuture.supplyAsync(() -> read(readers, after, prefix, limit, 0), workers);
    }

    /** Reads a page, with so many bytes of values if that is not 0. */
    private Changed read(Readers<Reader> known, Position after, byte[] prefix, int limit, int valueBytes) {
        Stave present = store.get();
        long place = after.of(Slots.ALL);
        Reader reader = known.take(prefix, place);
        if (reader == null || reader.from != present) {
            reader = new Reader(present, prefix, place, valueBytes > 0);
        }
        Changed found = reader.read(after, limit, valueBytes);
        if (found.more() || valueBytes > 0) { // who follows with values is soon back
            known.keep(prefix, found.reached().of(Slots.ALL), reader);
        }
        return found;
    }

    // ---- the thread

    private void run() {
        while (isWanted()) {
            try (Changes.Cursor changes =
                    store.get().changes(ALL).keysOnly().after(watchers.reached().of(Slots.ALL))) {
                follow(changes);
            } catch (ChangesLostException e) {
                // The store has dropped what was to come, for want of space perhaps. All who wait are told by the disk.
                watchers.begin(present());
                completeTarget();
            } catch (RuntimeException | OutOfMemoryError e) {
                pause(); // the store is being opened again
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
                watchers.tell(Slots.ALL, told, found, changes.version(), changes.version());
                told = changes.version();
                found = new ArrayList<>();
                completeTarget();
            }
            if (next != null && !Key.ofStored(next.key()).isOfService()) {
                found.add(change(next));
            }
            if (System.nanoTime() - looked >= TICK.toNanos()) {
                watchers.endLate();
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
            // Nobody has a reason to.
        }
        watchers.endLate();
    }

    /** From now on nobody waits. */
    void endWaits() {
        watchers.endWaits();
    }

    @Override
    public void close() {
        closing.countDown();
        endWaits();
    }
}
