package io.stave.kafka;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.query.FailureReason;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.Query;
import org.apache.kafka.streams.query.QueryConfig;
import org.apache.kafka.streams.query.QueryResult;
import org.apache.kafka.streams.query.RangeQuery;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.ReadOnlyKeyValueStore;
import org.apache.kafka.streams.state.TimestampedKeyValueStore;
import org.jspecify.annotations.Nullable;

/** A key-value store. */
class StaveKeyValueStore extends AbstractStore implements KeyValueStore<Bytes, byte[]> {

    /** Whether Kafka accepts only RocksDB's iterator from a range query; see {@link KafkaRelease#CASTS_TO_ROCKS_DB}. */
    private volatile boolean castsToRocksDb;

    StaveKeyValueStore(String name, Layout layout) {
        super(name, layout);
    }

    private StaveKeyValueStore(StaveKeyValueStore store, IsolationLevel isolation) {
        super(store, isolation);
    }

    @Override
    public ReadOnlyKeyValueStore<Bytes, byte[]> readOnly(IsolationLevel level) {
        return level == isolation ? this : new StaveKeyValueStore(this, level);
    }

    @Override
    public void init(StateStoreContext context, StateStore root) {
        castsToRocksDb = KafkaRelease.CASTS_TO_ROCKS_DB
                && layout.format() == Format.PLAIN
                && root instanceof TimestampedKeyValueStore;
        super.init(context, root);
    }

    @Override
    public <R> QueryResult<R> query(Query<R> query, PositionBound bound, QueryConfig config) {
        QueryResult<R> result = super.query(query, bound, config);
        return castsToRocksDb && query instanceof RangeQuery && result.isSuccess() ? asRocksDb(result) : result;
    }

    @SuppressWarnings("unchecked") // the result of a range query is an iterator
    private <R> QueryResult<R> asRocksDb(QueryResult<R> result) {
        KeyValueIterator<Bytes, byte[]> entries = (KeyValueIterator<Bytes, byte[]>) result.getResult();
        try {
            // RocksDB is optional, so it may be on the class path while the adapter is a named module.
            getClass()
                    .getModule()
                    .addReads(Class.forName("org.rocksdb.RocksIterator").getModule());
            QueryResult<R> adapted = QueryResult.forResult((R) RocksIteratorAdapter.wrap(name(), entries));
            adapted.setPosition(result.getPosition());
            result.getExecutionInfo().forEach(adapted::addExecutionInfo);
            return adapted;
        } catch (ReflectiveOperationException | RuntimeException | LinkageError e) {
            entries.close();
            return QueryResult.forFailure(
                    FailureReason.STORE_EXCEPTION,
                    "Before 4.4, Kafka Streams needs RocksDB's classes for a range query on a plain store in a table: "
                            + e + ". Use StaveStores.persistentTimestampedKeyValueStore for store " + name()
                            + ", which keeps its data");
        }
    }

    @Override
    public byte @Nullable [] get(Bytes key) {
        return storage().get(Layout.stored(key.get()), isolation);
    }

    @Override
    public void put(Bytes key, byte @Nullable [] value) {
        storage().put(Layout.stored(key.get()), value);
    }

    @Override
    public byte @Nullable [] putIfAbsent(Bytes key, byte @Nullable [] value) {
        byte[] present = get(key);
        if (present == null && value != null) {
            put(key, value);
        }
        return present;
    }

    @Override
    public void putAll(List<KeyValue<Bytes, byte[]>> entries) {
        storage().runLocked(() -> entries.forEach(entry -> put(entry.key, entry.value)));
    }

    @Override
    public byte @Nullable [] delete(Bytes key) {
        byte[] present = get(key);
        put(key, null);
        return present;
    }

    @Override
    public long approximateNumEntries() {
        return storage().size(isolation);
    }

    @Override
    public KeyValueIterator<Bytes, byte[]> all() {
        return scan(null, null, true);
    }

    @Override
    public KeyValueIterator<Bytes, byte[]> reverseAll() {
        return scan(null, null, false);
    }

    @Override
    public KeyValueIterator<Bytes, byte[]> range(@Nullable Bytes from, @Nullable Bytes to) {
        return scan(from, to, true);
    }

    @Override
    public KeyValueIterator<Bytes, byte[]> reverseRange(@Nullable Bytes from, @Nullable Bytes to) {
        return scan(from, to, false);
    }

    @Override
    public <S extends Serializer<P>, P> KeyValueIterator<Bytes, byte[]> prefixScan(P prefix, S serializer) {
        byte[] from = Layout.stored(serializer.serialize(null, Objects.requireNonNull(prefix, "prefix")));
        // The first byte of a stored key is not 0xFF, so there is a byte to increment.
        int last = from.length - 1;
        while (from[last] == (byte) 0xFF) {
            last--;
        }
        byte[] to = Arrays.copyOf(from, last + 1);
        to[last]++;
        return scan(Selection.all(from, to, true));
    }

    private KeyValueIterator<Bytes, byte[]> scan(@Nullable Bytes from, @Nullable Bytes to, boolean forward) {
        if (reversed(from, to)) {
            return scan(Selection.NOTHING);
        }
        byte[] lower = Layout.stored(from == null ? new byte[0] : from.get());
        byte[] upper = to == null ? null : Layout.stored(Arrays.copyOf(to.get(), to.get().length + 1));
        return scan(Selection.all(lower, upper, forward));
    }

    private KeyValueIterator<Bytes, byte[]> scan(Selection selection) {
        return new Scan<>(storage(), isolation, () -> selection, layout::key).start();
    }
}
