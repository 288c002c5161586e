package io.stave;

import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Ranges, conditional writes, updates and changes of typed views and key spaces. */
class TypedStaveTest {

    private static final Instant EXPIRY = Instant.parse("2999-01-01T00:00:00Z");
    private static final WriteOptions EXPIRING = WriteOptions.defaults().expiry(EXPIRY);
    private static final Duration WAIT = Duration.ofSeconds(30);

    private final Stave store = Engine.open(new SimulatedDirectory(), Options.defaults(), THREADED);
    private final KeySpace space = store.space("m");
    private final TypedStave<String, Long> stock = space.typed(Codec.STRING, Codec.LONG);

    @BeforeEach
    void fillNeighboringSpaces() {
        Stream.of("l", "mm", "n").forEach(name -> store.space(name).put(new byte[] {'a'}, new byte[0]));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static <K> List<K> keys(TypedRange<K, ?> range) {
        try (Range.Cursor<K> keys = range.keys()) {
            return keys.stream().toList();
        }
    }

    @Test
    void firstReturnsUpToTheLimitInTheOrderOfTheRange() {
        assertNull(stock.range(null, null).first());
        Stream.of("a", "b", "c").forEach(key -> stock.put(key, 1L));

        assertEquals(stock.getEntry("c"), stock.range(null, null).descending().first());
        assertEquals(List.of(stock.getEntry("a")), stock.range(null, null).first(1));
        assertEquals(2, stock.range("b", null).first(Integer.MAX_VALUE).size());
        assertEquals(List.of(), stock.range(null, null).first(0));
        assertThrows(IllegalArgumentException.class, () -> stock.prefix("").first(-1));
    }

    @Test
    void countersExpiryAndPrefixDeletesStayWithinTheView() {
        assertEquals(2, stock.increment("tea/green", 2, EXPIRING));
        assertEquals(5, stock.increment("tea/green", 3));
        assertEquals(EXPIRY, stock.getEntry("tea/green").expiry());
        assertEquals(
                stock.setExpiry("tea/green", null), stock.getEntry("tea/green").version());
        assertNull(stock.getEntry("tea/green").expiry());
        assertEquals(Stave.NO_VERSION, stock.setExpiry("absent", EXPIRY));
        assertThrows(
                UnsupportedOperationException.class,
                () -> space.typed(Codec.STRING, Codec.DOUBLE).increment("price", 1));

        stock.put("jam", 1L);
        assertEquals(2, stock.size());
        assertEquals(1, stock.deletePrefix("tea/"));
        assertEquals(1, stock.deletePrefix(""));
        assertEquals(1, store.space("mm").size());
    }

    private record Job(String queue, int due, long id) {}

    private TypedStave<Job, String> jobs() {
        TypedStave<Job, String> jobs = space.typed(
                Codec.tuple(Job::new, Job::queue, Codec.STRING, Job::due, Codec.INTEGER, Job::id, Codec.LONG),
                Codec.STRING);
        for (String queue : List.of("a", "ab", "b")) {
            for (int due : List.of(-1, 0, Integer.MAX_VALUE)) {
                Stream.of(Long.MIN_VALUE, 0L, Long.MAX_VALUE).forEach(id -> jobs.put(new Job(queue, due, id), ""));
            }
        }
        return jobs;
    }

    @Test
    void betweenBoundsTheComponentAfterThePrefix() {
        TypedStave<Job, String> jobs = jobs();
        List<Job> all = keys(jobs.range(null, null));
        TypedRange<Job, String> queue = jobs.prefix("a", Codec.STRING);

        assertEquals(all.subList(0, 3), keys(queue.between(null, 0, Codec.INTEGER)));
        assertEquals(all.subList(3, 9), keys(queue.between(0, null, Codec.INTEGER)));
        assertEquals(List.of(), keys(queue.between(0, 0, Codec.INTEGER)));
        assertEquals(all.subList(9, 18), keys(jobs.range(null, null).between("ab", "b", Codec.STRING)));
        assertEquals(
                all.subList(7, 9),
                keys(jobs.prefix("a", Codec.STRING, Integer.MAX_VALUE, Codec.INTEGER)
                        .between(0L, null, Codec.LONG)));
        assertEquals(
                List.of(all.get(4), all.get(3)),
                keys(queue.descending().after(all.get(5)).between(0, Integer.MAX_VALUE, Codec.INTEGER)));
        assertEquals(all.subList(5, 9), keys(queue.after(all.get(4)).between(-1, null, Codec.INTEGER)));

        assertThrows(IllegalArgumentException.class, () -> queue.between(0L, null, Codec.LONG));
        assertThrows(IllegalArgumentException.class, () -> stock.prefix("a").between("a", "b", Codec.STRING));
    }

    @Test
    void prefixDeletesMatchWholeComponents() {
        TypedStave<Job, String> jobs = jobs();
        assertEquals(9, jobs.deletePrefix("a", Codec.STRING));
        assertEquals(3, jobs.deletePrefix("b", Codec.STRING, 0, Codec.INTEGER));
        assertThrows(IllegalArgumentException.class, () -> jobs.deletePrefix(0, Codec.INTEGER));
        assertEquals(15, jobs.size());
    }

    @Test
    void rangesFollowNumericOrderInBothDirections() {
        TypedStave<Long, String> events = space.typed(Codec.LONG, Codec.STRING);
        Stream.of(300L, -1L, 0L, Long.MIN_VALUE, 9L).forEach(key -> events.put(key, "event"));

        assertEquals(List.of(Long.MIN_VALUE, -1L, 0L, 9L, 300L), keys(events.range(null, null)));
        assertEquals(List.of(-1L, 0L, 9L), keys(events.range(-1L, 300L)));
        assertEquals(List.of(0L, -1L), keys(events.range(-5L, null).descending().after(9L)));
        assertEquals(List.of(), keys(events.range(9L, 0L)));
        assertEquals(List.of(9L), keys(events.prefix(9L)));
    }

    @Test
    void rangesUseEncodedByteOrderIfCodecDoesNotPreserveOrder() {
        Codec<Integer> decimal = Codec.of(
                number -> Codec.STRING.encode(number.toString()), bytes -> Integer.valueOf(Codec.STRING.decode(bytes)));
        TypedStave<Integer, Long> typed = space.typed(decimal, Codec.LONG);
        Stream.of(9, 10, 1).forEach(key -> typed.put(key, 0L));

        assertEquals(List.of(1, 10, 9), keys(typed.range(null, null)));
    }

    @Test
    void prefixReturnsEntriesWithVersionAndExpiry() {
        long version = stock.put("apple", 1L, EXPIRING);
        stock.put("banana", 2L);

        try (Range.Cursor<TypedEntry<String, Long>> entries = stock.prefix("ap").entries()) {
            assertEquals(new TypedEntry<>("apple", 1L, version, EXPIRY), entries.next());
            assertFalse(entries.hasNext());
        }
        assertEquals(List.of("apple", "banana"), keys(stock.prefix("")));
        assertFalse(stock.getEntry("apple").toString().contains("apple"));
    }

    @Test
    void prefixSelectsCompositeKeysByTheirFirstComponent() {
        record Order(int customer, byte number) {}
        Codec<Order> codec = Codec.of(
                order -> ByteBuffer.allocate(5)
                        .put(Codec.INTEGER.encode(order.customer()))
                        .put(order.number())
                        .array(),
                bytes -> new Order(ByteBuffer.wrap(bytes).getInt() ^ Integer.MIN_VALUE, bytes[4]));
        TypedStave<Order, Long> orders = space.typed(codec, Codec.LONG);
        List<Order> all = List.of(new Order(254, (byte) 1), new Order(255, (byte) 1), new Order(256, (byte) 0));
        all.forEach(order -> orders.put(order, 0L));

        assertEquals(List.of(all.get(1)), keys(orders.prefix(255, Codec.INTEGER)));
    }

    @Test
    void cursorsContinueAfterAValueThatCannotBeDecoded() {
        space.put(Codec.STRING.encode("a"), new byte[3]);
        stock.put("b", 2L);

        assertEquals(List.of("a", "b"), keys(stock.range(null, null)));
        try (Range.Cursor<TypedEntry<String, Long>> entries =
                        stock.range(null, null).entries();
                TypedChanges.Cursor<String, Long> changes = stock.changes().after(0)) {
            assertThrows(IllegalArgumentException.class, entries::next);
            assertEquals("b", entries.next().key());
            assertThrows(IllegalArgumentException.class, () -> changes.next(WAIT));
            assertEquals("b", changes.next(WAIT).key());
        }
    }

    @Test
    void conditionalWritesApplyOnlyAtTheExpectedVersion() {
        assertNull(stock.getEntry("a"));
        long first = stock.compareAndSet("a", Stave.NO_VERSION, 1L);
        assertEquals(Stave.NO_VERSION, stock.compareAndSet("a", Stave.NO_VERSION, 2L));
        long second = stock.compareAndSet("a", first, 3L, EXPIRING);
        assertEquals(Stave.NO_VERSION, stock.delete("a", first));
        assertEquals(new TypedEntry<>("a", 3L, second, EXPIRY), stock.getEntry("a"));
        assertTrue(stock.delete("a", second) > second);
        assertNull(stock.get("a"));
    }

    @Test
    void updatesAndIncrementsKeepTheExpiryUnlessGivenOptions() {
        byte[] key = Codec.STRING.encode("a");
        assertEquals(1L, stock.update("a", count -> count == null ? 1 : count + 1, EXPIRING));
        assertEquals(2L, stock.update("a", count -> count + 1));
        assertEquals(5, space.increment(key, 3));
        assertArrayEquals(Codec.LONG.encode(5L), space.update(key, value -> value));
        assertEquals(EXPIRY, stock.getEntry("a").expiry());

        assertEquals(6, space.increment(key, 1, WriteOptions.defaults()));
        assertNull(stock.getEntry("a").expiry());
        assertNull(stock.update("a", count -> null));
        assertEquals(0, space.size());
    }

    @Test
    void changesAreDecodedAndResumeFromAToken() {
        long put = stock.put("a", 1L, EXPIRING);
        String token;
        try (TypedChanges.Cursor<String, Long> changes = stock.changes().after(0)) {
            assertEquals(new TypedChange<>("a", put, false, 1L, EXPIRY), changes.next(WAIT));
            assertNull(changes.next(Duration.ZERO));
            assertEquals(put, changes.version());
            token = changes.token();
        }
        long deleted = stock.delete("a");
        try (TypedChanges.Cursor<String, Long> changes = stock.changes().resume(token)) {
            assertEquals(new TypedChange<>("a", deleted, true, null, null), changes.next(WAIT));
        }
    }

    @Test
    void typedChangeFeedCanBeFiltered() {
        stock.put("a", 1L);
        stock.put("b1", 2L);
        stock.delete("b1");
        long put = stock.put("b2", 3L);
        try (TypedChanges.Cursor<String, Long> changes =
                stock.changes("b").putsOnly().keysOnly().after(put - 2)) {
            assertEquals(new TypedChange<>("b2", put, false, null, null), changes.next(WAIT));
        }
        try (Changes.Cursor changes = space.changes(new byte[] {'a'}).after(0)) {
            assertArrayEquals(new byte[] {'a'}, changes.next(WAIT).key());
            assertNull(changes.next(Duration.ZERO));
        }
    }

    @Test
    void putIfAbsentWritesOnlyOnce() {
        assertFalse(stock.contains("a"));
        long version = stock.putIfAbsent("a", 1L, EXPIRING);
        assertEquals(Stave.NO_VERSION, stock.putIfAbsent("a", 2L));
        assertTrue(stock.contains("a"));
        assertEquals(new TypedEntry<>("a", 1L, version, EXPIRY), stock.getEntry("a"));
    }

    @Test
    void keySpaceComparesAndSets() {
        byte[] key = {'a'};
        long first = space.compareAndSet(key, Stave.NO_VERSION, Codec.LONG.encode(1L));
        long second = space.compareAndSet(key, first, Codec.LONG.encode(2L), EXPIRING);
        assertEquals(Stave.NO_VERSION, space.compareAndSet(key, first, Codec.LONG.encode(3L)));
        assertEquals(new TypedEntry<>("a", 2L, second, EXPIRY), stock.getEntry("a"));
    }

    @Test
    void batchRejectsTheKeySpacesOfAnotherStore(@TempDir Path elsewhere) {
        try (Stave other = Stave.open(elsewhere)) {
            Batch batch = new Batch().put(stock, "a", 1L);
            assertThrows(IllegalArgumentException.class, () -> other.apply(batch));
            assertThrows(IllegalArgumentException.class, () -> batch.delete(other.space("s"), new byte[1]));
            assertTrue(other.apply(batch.clear().delete(other.space("s"), new byte[1]))
                    .applied());
        }
    }

    @Test
    void prefixOfTwoComponentsNeedsATupleCodec() {
        assertThrows(IllegalArgumentException.class, () -> stock.prefix("a", Codec.STRING, "b", Codec.STRING));
    }

    @Test
    void batchAcceptsKeySpacesAndTypedViews() {
        byte[] key = {'a'};
        long version = stock.put("old", 1L);
        Batch batch = new Batch()
                .require(stock, "old", version)
                .delete(stock, "old")
                .put(stock, "b", 2L)
                .put(stock, "c", 3L, EXPIRING)
                .put(space, key, Codec.LONG.encode(1L))
                .delete(store.space("l"), key);

        assertTrue(store.apply(batch).applied());
        assertEquals(Map.of("a", 1L, "b", 2L, "c", 3L), stock.asMap());
        assertEquals(EXPIRY, stock.getEntry("c").expiry());
        assertFalse(store.space("l").contains(key));
        assertFalse(store.apply(batch).applied());
        assertFalse(
                store.apply(new Batch().require(space, key, Stave.NO_VERSION)).applied());
    }
}
