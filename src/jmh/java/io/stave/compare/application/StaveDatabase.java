package io.stave.compare.application;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.KeySpace;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.Transaction;
import io.stave.TransactionConflictException;
import io.stave.TransactionHandle;
import io.stave.TransactionTable;
import io.stave.TypedEntry;
import io.stave.TypedStave;
import io.stave.WriteOptions;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;

/** The application on Stave with default options, using the key spaces, transactions and index of the manual. */
final class StaveDatabase implements Database {
    private record IndexKey(long customer, long id) {}

    private static final Codec<IndexKey> INDEX_KEYS =
            Codec.tuple(IndexKey::new, IndexKey::customer, Codec.LONG, IndexKey::id, Codec.LONG);
    private static final WriteOptions NO_FSYNC = WriteOptions.defaults().durability(Durability.OS);

    private final Stave store;
    private final boolean handles;
    private final KeySpace orderSpace;
    private final KeySpace indexSpace;
    private final TypedStave<Long, Long> counters;
    private final TypedStave<String, Long> sequences;
    private final TypedStave<Long, byte[]> jobs;
    private final TypedStave<Long, byte[]> orders;
    private final TypedStave<IndexKey, String> byCustomer;

    StaveDatabase(Path directory) {
        this(Stave.open(directory), false);
    }

    private StaveDatabase(Stave store, boolean handles) {
        this.store = store;
        this.handles = handles;
        orderSpace = store.space("orders");
        indexSpace = store.space("by-customer");
        counters = store.space("counters").typed(Codec.LONG, Codec.LONG);
        sequences = store.space("sequences").typed(Codec.STRING, Codec.LONG);
        jobs = store.space("jobs").typed(Codec.LONG, Codec.BYTES);
        orders = orderSpace.typed(Codec.LONG, Codec.BYTES);
        byCustomer = indexSpace.typed(INDEX_KEYS, Codec.STRING);
    }

    @Override
    public Database withHandles() {
        return new StaveDatabase(store, true);
    }

    private <R> R transaction(Function<Transaction, R> function, WriteOptions options) {
        if (!handles) {
            return store.transaction(function, options);
        }
        while (true) {
            try (TransactionHandle tx = store.begin()) {
                R result = function.apply(tx);
                tx.commit(Objects.requireNonNullElse(options.durability(), store.durability()));
                return result;
            } catch (TransactionConflictException e) {
                // Another thread has chosen the same key.
            }
        }
    }

    @Override
    public long increment(long counter) {
        return transaction(tx -> tx.on(counters).increment(counter, 1), WriteOptions.defaults());
    }

    @Override
    public long counter(long counter) {
        Long value = counters.get(counter);
        return value == null ? 0 : value;
    }

    @Override
    public long addJob(byte[] payload) {
        return store.transaction(tx -> {
            long id = tx.on(sequences).increment("jobs", 1);
            tx.on(jobs).put(id, payload);
            return id;
        });
    }

    @Override
    public Job takeJob() {
        return store.transaction(tx -> {
            TransactionTable<Long, byte[]> queue = tx.on(jobs);
            TypedEntry<Long, byte[]> head = queue.range(null, null).first();
            if (head == null) {
                return null;
            }
            queue.delete(head.key());
            return new Job(head.key(), head.value());
        });
    }

    @Override
    public void save(List<Order> changed) {
        transaction(
                tx -> {
                    TransactionTable<Long, byte[]> table = tx.on(orders);
                    TransactionTable<IndexKey, String> index = tx.on(byCustomer);
                    for (Order order : changed) {
                        byte[] old = table.get(order.id());
                        if (old != null) {
                            index.delete(new IndexKey(customerOf(old), order.id()));
                        }
                        table.put(order.id(), encode(order));
                        index.put(new IndexKey(order.customer(), order.id()), "");
                    }
                    return changed;
                },
                NO_FSYNC);
    }

    @Override
    public List<Order> page(long customer) {
        try (Snapshot snapshot = store.snapshot();
                Range.Cursor<IndexKey> newestFirst = byCustomer
                        .in(snapshot)
                        .prefix(customer, Codec.LONG)
                        .descending()
                        .keys()) {
            List<Long> ids =
                    newestFirst.stream().limit(PAGE_SIZE).map(IndexKey::id).toList();
            List<byte[]> values = orders.in(snapshot).getAll(ids);
            List<Order> page = new ArrayList<>(PAGE_SIZE);
            for (int i = 0; i < ids.size(); i++) {
                page.add(decode(ids.get(i), values.get(i)));
            }
            return page;
        }
    }

    @Override
    public long countOrders() {
        return orders.size();
    }

    @Override
    public void deleteOrders() {
        store.apply(new Batch().drop(indexSpace).drop(orderSpace));
    }

    @Override
    public void close() {
        store.close();
    }

    private static byte[] encode(Order order) {
        return ByteBuffer.allocate(Long.BYTES + order.details().length)
                .putLong(order.customer())
                .put(order.details())
                .array();
    }

    private static Order decode(long id, byte[] value) {
        return new Order(id, customerOf(value), Arrays.copyOfRange(value, Long.BYTES, value.length));
    }

    private static long customerOf(byte[] value) {
        return ByteBuffer.wrap(value).getLong();
    }
}
