package io.stave;

import io.stave.internal.Attachments;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A first-in, first-out queue that is stored in a key space. Obtained from {@link KeySpace#queue}.
 *
 * <pre>{@code
 * DurableQueue<String> mail = store.space("mail").queue(Codec.STRING);
 * mail.add("welcome ada");
 *
 * DurableQueue.Lease<String> job = mail.lease(Duration.ofMinutes(1), Duration.ofSeconds(10));
 * if (job != null) {
 *     send(job.value());
 *     job.complete();
 * }
 * }</pre>
 *
 * <p><b>Delivery.</b> {@link #poll} deletes an element before it returns it, so a crash can lose that one. A
 * {@link #lease} leaves it in the store until it is completed. It is delivered again after the timeout, after
 * {@link Lease#release}, and after a restart, because leases are kept only in memory. Consuming writes nothing but
 * deletes, so it works on a full disk. Writes have the store's durability, and concurrent ones share an fsync.
 *
 * <p><b>Order.</b> If an {@code add} returns, or its transaction commits, before another begins, its element is
 * delivered first. So is that of a transaction whose writes the other transaction has read. An element that is
 * delivered again keeps its place.
 *
 * <p><b>Unreadable elements.</b> An element that is corrupt or cannot be decoded causes an
 * {@link UnreadableElementException} and is <em>set aside</em> until the store is reopened: {@code peek} and
 * {@code poll} pass over it, and {@code lease} returns it only if there is no other.
 *
 * <p><b>The key space</b> holds each element under an increasing id, so {@code space.typed(Codec.LONG, codec)} lists
 * them. You may delete elements there, or all with {@link KeySpace#drop()}, but add them only through the queue.
 *
 * <p>A queue is thread-safe, and all views of one key space are the same queue. Elements cannot be null. Methods throw
 * like those of {@link Stave}.
 *
 * @param <E> the element type
 * @since 0.10
 */
public final class DurableQueue<E> {

    /**
     * The right to process one element. It lasts beyond its timeout, until another consumer takes the element. Any
     * thread may use it.
     *
     * @param <E> the element type
     * @since 0.10
     */
    public interface Lease<E> {

        /**
         * {@return the element}
         *
         * @throws UnreadableElementException if it is corrupt or cannot be decoded. {@link #complete()} removes it
         */
        E value();

        /**
         * Removes the element from the queue. If this throws, the lease is unchanged.
         *
         * @return false if another consumer has taken the element, it has been deleted, or this lease has already been
         *     completed or released
         */
        boolean complete();

        /**
         * Removes the element if the transaction commits, and otherwise leaves the lease unchanged. Of all leases of
         * one element, at most one is completed, so the transaction's other writes happen once.
         *
         * @param tx a transaction of the queue's store
         * @throws LeaseLostException if another consumer has taken the element, or this lease has already been
         *     completed or released. The commit throws it too if that happens after this call, or if the element has
         *     been deleted
         */
        void complete(Transaction tx);

        /**
         * Makes the element available again at once, in its old place. To retry it later, let the lease time out.
         *
         * @return false if another consumer has taken the element, or this lease has already been completed or released
         */
        boolean release();
    }

    /** Keeps ids from overflowing. The keys then begin with a byte that no UTF-8 text begins with. */
    private static final long MAX_ID = 1L << 62;

    /** A scan for the next element costs about as much as this many lookups of absent ones. */
    private static final int MISSES_PER_SCAN = 64;

    private final KeySpace space;
    private final Codec<E> codec;
    private final QueueState state;

    DurableQueue(KeySpace space, Codec<E> codec) {
        this.space = space;
        this.codec = Codecs.withoutNull(Objects.requireNonNull(codec, "elements"));
        if (!(space.store() instanceof Attachments.Owner owner)) {
            throw new UnsupportedOperationException("this implementation of Stave has no queues: it must delegate"
                    + " space to the store that Stave.open returned");
        }
        this.state = (QueueState) owner.attachments().get(space.name(), () -> load(space));
    }

    private static QueueState load(KeySpace space) {
        Range all = space.range(null, null);
        long first = firstId(space, all, 1);
        long last = firstId(space, all.descending(), first - 1);
        return new QueueState(first, last + 1, id -> space.contains(key(id)));
    }

    private static long firstId(KeySpace space, Range range, long ifEmpty) {
        try (Range.Cursor<byte[]> keys = range.keys()) {
            if (!keys.hasNext()) {
                return ifEmpty;
            }
            byte[] key = keys.next();
            long id = key.length == Long.BYTES ? Codec.LONG.decode(key) : -1;
            if (id < 0 || id >= MAX_ID) {
                throw new IllegalArgumentException("the key space '" + space.name() + "' holds keys that are not those"
                        + " of a queue. Give the queue a key space of its own");
            }
            return id;
        }
    }

    /**
     * Adds an element at the end, and wakes a consumer that waits for one.
     *
     * @param element the element
     */
    public void add(E element) {
        byte[] value = codec.encode(element);
        boolean added;
        do {
            QueueBacklog.Run run = state.reserve(1, false);
            try {
                added = space.putIfAbsent(key(run.from), value) != Stave.NO_VERSION;
            } finally {
                state.publish(run);
            }
        } while (!added);
    }

    /**
     * Adds an element at the end if the transaction commits. It is written only then, so the transaction neither reads
     * nor drops it. This never causes a conflict.
     *
     * @param tx a transaction of the queue's store
     * @param element the element
     */
    public void add(Transaction tx, E element) {
        byte[] value = codec.encode(element).clone();
        tx.queueWrites(space).add(space, state, value);
    }

    /**
     * {@return the element that {@link #poll} would return, or null} It stays in the queue.
     *
     * @throws UnreadableElementException if it is corrupt or cannot be decoded; the next call continues after it
     */
    public @Nullable E peek() {
        for (QueueState.Span span; (span = state.first()) != null; skipGap(span)) {
            try {
                E element = read(span.from());
                if (element != null) {
                    return element;
                }
            } catch (UnreadableElementException e) {
                state.setAside(span);
                throw e;
            }
        }
        return null;
    }

    /**
     * Removes the first element that is not leased, without waiting for one. If this throws, nothing was removed.
     *
     * @return the element, or null if there is none
     * @throws UnreadableElementException if it is corrupt or cannot be decoded; the next call continues after it
     */
    public @Nullable E poll() {
        for (int misses = 0; ; misses++) {
            QueueState.Claim claim = take(false, 0, misses);
            if (claim == null) {
                return null;
            }
            boolean gone = false;
            try {
                E element = read(claim.id);
                boolean deleted = element != null && delete(claim);
                gone = true;
                if (deleted) {
                    return element;
                }
            } catch (UnreadableElementException e) {
                state.setAside(claim);
                throw e;
            } finally {
                state.unpin(claim, gone);
            }
        }
    }

    /**
     * Takes the first element that is not leased, and hides it from other consumers. This writes nothing.
     *
     * @param timeout how long the element stays hidden, on a monotonic clock
     * @param wait how long to wait for an element; zero not to wait
     * @return the lease, or null if there is no element after that time. An interrupt also ends the wait, and the flag
     *     stays set
     * @throws IllegalArgumentException if {@code timeout} is not positive, or {@code wait} is negative
     * @throws StoreClosedException if the store is closed, also during the wait
     */
    public @Nullable Lease<E> lease(Duration timeout, Duration wait) {
        if (timeout.isNegative() || timeout.isZero()) {
            throw new IllegalArgumentException("timeout must be positive: " + timeout);
        } else if (wait.isNegative()) {
            throw new IllegalArgumentException("wait must not be negative: " + wait);
        }
        long timeoutNanos = TimeUnit.NANOSECONDS.convert(timeout);
        long deadline = state.after(TimeUnit.NANOSECONDS.convert(wait));
        for (int misses = 0; ; misses++) {
            QueueState.Claim claim = take(true, deadline, misses);
            if (claim == null) {
                return null;
            }
            Delivery delivery;
            try {
                delivery = deliver(claim);
                if (delivery != null) {
                    state.lease(claim, delivery, state.after(timeoutNanos), delivery.failure != null);
                    return delivery;
                }
            } catch (Throwable e) {
                state.unpin(claim, false);
                throw e;
            }
            state.unpin(claim, true);
        }
    }

    /** {@return the number of elements, including those that are leased or set aside} See {@link KeySpace#size()}. */
    public long size() {
        return space.size();
    }

    @Override
    public String toString() {
        return "DurableQueue[" + space.name() + "]";
    }

    private QueueState.@Nullable Claim take(boolean alsoUnreadable, long deadline, int misses) {
        QueueState.Span span = misses % MISSES_PER_SCAN == MISSES_PER_SCAN - 1 ? state.first() : null;
        if (span != null) {
            skipGap(span);
        }
        return state.take(alsoUnreadable, deadline);
    }

    /** Skips the ids at the start of a span that have no elements. */
    private void skipGap(QueueState.Span span) {
        long next = span.to();
        try (Range.Cursor<byte[]> keys =
                space.range(key(span.from()), key(span.to())).keys()) {
            while (next == span.to() && keys.hasNext()) {
                byte[] key = keys.next();
                next = key.length == Long.BYTES ? Codec.LONG.decode(key) : next;
            }
        }
        state.skip(span, next);
    }

    private @Nullable Delivery deliver(QueueState.Claim claim) {
        try {
            E element = read(claim.id);
            return element == null ? null : new Delivery(claim, element, null);
        } catch (UnreadableElementException e) {
            return new Delivery(claim, null, e);
        }
    }

    /** A failure that may pass, such as an I/O error, leaves the element in its place. */
    private @Nullable E read(long id) {
        byte[] value;
        try {
            value = space.get(key(id));
        } catch (CorruptionException | KeyCollisionException | ValueTooLargeException e) {
            throw new UnreadableElementException(space.name(), id, e);
        }
        try {
            return value == null ? null : codec.decode(value);
        } catch (Exception | LinkageError e) { // a codec can throw checked exceptions, or miss a class
            throw new UnreadableElementException(space.name(), id, e);
        } catch (OutOfMemoryError | StackOverflowError e) {
            // The heap may be full for a moment, or the element may make the codec allocate without bounds.
            if (state.exhaustedBy.getAndSet(id) == id) {
                throw new UnreadableElementException(space.name(), id, e);
            }
            throw e;
        }
    }

    private boolean delete(QueueState.Claim claim) {
        return space.delete(key(claim.id)) != Stave.NO_VERSION;
    }

    private static byte[] key(long id) {
        return Codec.LONG.encode(id);
    }

    private final class Delivery implements Lease<E>, QueueWrites.Completion {
        private final QueueState.Claim claim;
        private final @Nullable E element;
        private final @Nullable UnreadableElementException failure;

        Delivery(QueueState.Claim claim, @Nullable E element, @Nullable UnreadableElementException failure) {
            this.claim = claim;
            this.element = element;
            this.failure = failure;
        }

        @Override
        public E value() {
            if (element == null) {
                throw Objects.requireNonNull(failure);
            }
            return element;
        }

        @Override
        public boolean complete() {
            if (!state.isHeld(claim, this, true)) {
                return false;
            }
            boolean gone = false;
            try {
                boolean deleted = delete(claim);
                gone = true;
                return deleted;
            } finally {
                unpin(gone);
            }
        }

        @Override
        public void complete(Transaction tx) {
            QueueWrites writes = tx.queueWrites(space);
            ensureHeld(false);
            writes.complete(this);
        }

        @Override
        public boolean release() {
            return state.release(claim, this);
        }

        @Override
        public byte[] pin() {
            byte[] key = space.key(key(claim.id));
            if (!space.store().contains(key)) {
                throw new LeaseLostException(space.name(), claim.id);
            }
            ensureHeld(true);
            return key;
        }

        @Override
        public void unpin(boolean gone) {
            state.unpin(claim, gone);
        }

        private void ensureHeld(boolean pin) {
            if (!state.isHeld(claim, this, pin)) {
                throw new LeaseLostException(space.name(), claim.id);
            }
        }

        @Override
        public String toString() {
            return "Lease[" + space.name() + ", " + claim.id + "]";
        }
    }
}
