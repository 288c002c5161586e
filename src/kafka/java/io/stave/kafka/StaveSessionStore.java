package io.stave.kafka;

import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.ReadOnlySessionStore;
import org.apache.kafka.streams.state.SessionStore;
import org.jspecify.annotations.Nullable;

/** A session store. */
class StaveSessionStore extends TimedStore implements SessionStore<Bytes, byte[]> {
    private static final long MAX = Long.MAX_VALUE;

    /** Set before the first open if the application has passed the supplier to the DSL. */
    boolean suppliedToDsl;

    StaveSessionStore(String name, Layout layout) {
        super(name, layout);
    }

    private StaveSessionStore(StaveSessionStore store, IsolationLevel isolation) {
        super(store, isolation);
    }

    /** The DSL puts no cache in front of an aggregation that emits on close. */
    @Override
    final boolean mayEmitOnClose(StateStore root) {
        return suppliedToDsl && !KafkaInternals.hasCache(root);
    }

    @Override
    public ReadOnlySessionStore<Bytes, byte[]> readOnly(IsolationLevel level) {
        return level == isolation ? this : new StaveSessionStore(this, level);
    }

    @Override
    public void put(Windowed<Bytes> session, byte @Nullable [] value) {
        storage()
                .put(
                        Layout.session(
                                session.key(),
                                session.window().start(),
                                session.window().end()),
                        value);
    }

    @Override
    public void remove(Windowed<Bytes> session) {
        put(session, null);
    }

    @Override
    public byte @Nullable [] fetchSession(Bytes key, long start, long end) {
        return storage().get(Layout.session(key, start, end), isolation);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> findSessions(long minEnd, long maxEnd) {
        fillTimeIndex(minEnd, maxEnd);
        return withPending(null, minEnd, maxEnd, MAX);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> findSessions(Bytes key, long minEnd, long maxStart) {
        return withPending(Objects.requireNonNull(key, "key"), minEnd, MAX, maxStart);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> findSessions(
            @Nullable Bytes from, @Nullable Bytes to, long minEnd, long maxStart) {
        return sessions(from, to, minEnd, maxStart, true);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFindSessions(Bytes key, long minEnd, long maxStart) {
        return sessions(Objects.requireNonNull(key, "key"), key, minEnd, maxStart, false);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFindSessions(
            @Nullable Bytes from, @Nullable Bytes to, long minEnd, long maxStart) {
        return sessions(from, to, minEnd, maxStart, false);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> fetch(Bytes key) {
        return findSessions(Objects.requireNonNull(key, "key"), key, 0, MAX);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> fetch(@Nullable Bytes from, @Nullable Bytes to) {
        return findSessions(from, to, 0, MAX);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFetch(Bytes key) {
        return backwardFindSessions(key, 0, MAX);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFetch(@Nullable Bytes from, @Nullable Bytes to) {
        return backwardFindSessions(from, to, 0, MAX);
    }

    private KeyValueIterator<Windowed<Bytes>, byte[]> sessions(
            @Nullable Bytes from, @Nullable Bytes to, long minEnd, long maxStart, boolean forward) {
        Predicate<byte[]> started = stored -> Layout.sessionStart(stored) <= maxStart;
        return scan(from, to, minEnd, MAX, forward, started, this::windowed);
    }

    /** The aggregation merges and emits sessions through these scans, so they include the {@link PendingSessions}. */
    private KeyValueIterator<Windowed<Bytes>, byte[]> withPending(
            @Nullable Bytes key, long minEnd, long maxEnd, long maxStart) {
        Predicate<byte[]> started = stored -> Layout.sessionStart(stored) <= maxStart;
        Supplier<Selection> selector = () ->
                select(isolation, storage().oldestLiveOrPending(isolation), key, key, minEnd, maxEnd, true, started);
        return new TimedScan<>(this, selector, this::windowed);
    }

    private Windowed<Bytes> windowed(byte[] stored) {
        return new Windowed<>(
                layout.key(stored), KafkaInternals.sessionWindow(Layout.sessionStart(stored), layout.time(stored)));
    }
}
