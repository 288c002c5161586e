package io.stave.kafka;

import java.util.Objects;
import java.util.function.Predicate;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.ReadOnlySessionStore;
import org.apache.kafka.streams.state.SessionStore;
import org.jspecify.annotations.Nullable;

/** A session store. */
class StaveSessionStore extends TimedStore implements SessionStore<Bytes, byte[]> {
    private static final long MAX = Long.MAX_VALUE;

    StaveSessionStore(String name, Layout layout) {
        super(name, layout);
    }

    private StaveSessionStore(StaveSessionStore store, IsolationLevel isolation) {
        super(store, isolation);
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
        if (KafkaInternals.isCalledByDsl("findSessions")) {
            throw new UnsupportedOperationException("State store " + name()
                    + " does not support EmitStrategy.onWindowClose(), because its sessions can expire before they"
                    + " are emitted. Use Materialized.as(name) without a supplier, which selects Kafka's own store");
        }
        return scan(null, null, minEnd, maxEnd, true, stored -> true, this::windowed);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> findSessions(Bytes key, long minEnd, long maxStart) {
        return sessions(Objects.requireNonNull(key, "key"), key, minEnd, maxStart, true);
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
        return findSessions(key, 0, MAX);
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

    private Windowed<Bytes> windowed(byte[] stored) {
        return new Windowed<>(
                layout.key(stored), KafkaInternals.sessionWindow(Layout.sessionStart(stored), layout.time(stored)));
    }
}
