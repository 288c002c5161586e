package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads the manual's orders, and their index by customer, through a store, a snapshot and a read-only store. */
class ReadViewTest {
    private record OrderKey(String customer, long id) {}

    private static final Codec<OrderKey> ORDER_KEY =
            Codec.tuple(OrderKey::new, OrderKey::customer, Codec.STRING, OrderKey::id, Codec.LONG);
    private static final List<String> CUSTOMERS = List.of("", "ann", "ann\0", "anna");
    private static final int ORDERS = 12;

    @TempDir
    private Path directory;

    private Stave store;

    /** The value of an order is its customer. */
    private TypedStave<Long, String> orders;

    private TypedStave<OrderKey, String> byCustomer;

    @BeforeEach
    void placeOrders() {
        store = Stave.open(directory, Options.defaults().segmentLength(16 << 10));
        orders = store.space("orders").typed(Codec.LONG, Codec.STRING);
        byCustomer = store.space("orders-by-customer").typed(ORDER_KEY, Codec.STRING);
        for (int id = 0; id < ORDERS; id++) {
            save(id, CUSTOMERS.get(id % CUSTOMERS.size()));
        }
    }

    @AfterEach
    void close() {
        store.close();
    }

    private void save(long id, String customer) {
        store.transaction(tx -> {
            String old = tx.on(orders).get(id);
            if (old != null) {
                tx.on(byCustomer).delete(new OrderKey(old, id));
            }
            tx.on(orders).put(id, customer);
            tx.on(byCustomer).put(new OrderKey(customer, id), "");
            return null;
        });
    }

    private static <K> List<K> keys(TypedRange<K, ?> range) {
        try (Range.Cursor<K> keys = range.keys()) {
            return keys.stream().toList();
        }
    }

    @Test
    void oneQueryWorksOnAllViews() {
        assertInitialOrders(store);
        try (Snapshot snapshot = store.snapshot()) {
            assertInitialOrders(snapshot);
        }
        store.close();
        try (ReadOnlyStave reader = Stave.openReadOnly(directory)) {
            assertInitialOrders(reader);
        }
    }

    @Test
    void snapshotReadersIgnoreLaterWritesAndCloseWithTheSnapshot() {
        TypedReader<Long, String> before;
        try (Snapshot snapshot = store.snapshot()) {
            save(1, "bob");
            save(99, "ann");
            orders.delete(11L);
            store.merge();

            assertInitialOrders(snapshot);
            before = orders.in(snapshot);
            assertEquals("ann", before.get(1L));
            KeySpace space = store.space("orders");
            byte[] key = Codec.LONG.encode(1L);
            assertArrayEquals(Codec.STRING.encode("ann"), space.in(snapshot).get(key));
            assertEquals(
                    "ann", store.typed(Codec.BYTES, Codec.STRING).in(snapshot).get(space.key(key)));
        }
        assertThrows(SnapshotClosedException.class, () -> before.get(1L));
    }

    private static void assertInitialOrders(ReadView view) {
        TypedReader<Long, String> orders = view.space("orders").typed(Codec.LONG, Codec.STRING);
        assertEquals("ann", orders.get(1L));
        assertEquals(1L, orders.getEntry(1L).key());
        assertNull(orders.getEntry(99L));
        assertEquals(Arrays.asList("anna", null, "ann"), orders.getAll(List.of(11L, 99L, 1L)));
        assertTrue(orders.contains(11L));
        assertFalse(orders.contains(99L));
        assertEquals(List.of(11L, 10L), keys(orders.range(10L, null).descending()));

        TypedReader<OrderKey, String> index = view.space("orders-by-customer").typed(ORDER_KEY, Codec.STRING);
        assertEquals(
                List.of(new OrderKey("ann", 5), new OrderKey("ann", 9)),
                keys(index.prefix("ann", Codec.STRING).after(new OrderKey("ann", 1))));
        assertThrows(IllegalArgumentException.class, () -> view.space(""));
    }

    @Tag("long")
    @Test
    void indexQueriesNeverSeeAWrongOrderUnderConcurrentWrites() {
        AtomicBoolean stop = new AtomicBoolean();
        AtomicInteger moves = new AtomicInteger();
        AtomicInteger seeds = new AtomicInteger();
        Runnable mover = () -> {
            Random random = new Random(seeds.incrementAndGet());
            try {
                while (!stop.get()) {
                    save(random.nextInt(ORDERS), CUSTOMERS.get(random.nextInt(CUSTOMERS.size())));
                    moves.incrementAndGet();
                }
            } finally {
                stop.set(true);
            }
        };
        CompletableFuture<Void> writers = CompletableFuture.allOf(
                CompletableFuture.runAsync(mover, task -> new Thread(task).start()),
                CompletableFuture.runAsync(mover, task -> new Thread(task).start()));
        try {
            // Only rounds that overlap a write count.
            for (int raced = 0; raced < 300 && !stop.get(); ) {
                try (Snapshot snapshot = store.snapshot()) {
                    int before = moves.get();
                    assertIndexMatchesOrders(snapshot);
                    raced += moves.get() > before ? 1 : 0;
                }
            }
        } finally {
            stop.set(true);
            writers.join();
        }
    }

    private void assertIndexMatchesOrders(ReadView view) {
        List<Long> found = new ArrayList<>();
        for (String customer : CUSTOMERS) {
            for (OrderKey key : keys(byCustomer.in(view).prefix(customer, Codec.STRING))) {
                assertEquals(customer, orders.in(view).get(key.id()));
                found.add(key.id());
            }
        }
        assertEquals(
                LongStream.range(0, ORDERS).boxed().toList(),
                found.stream().sorted().toList());
    }
}
