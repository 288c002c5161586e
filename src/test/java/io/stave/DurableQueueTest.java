package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.DurableQueue.Lease;
import io.stave.engine.io.Fault;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class DurableQueueTest extends QueueFixture {

    /** Refuses the element "bad". */
    private static final Codec<String> PICKY = Codec.of(Codec.STRING::encode, bytes -> {
        String text = Codec.STRING.decode(bytes);
        if (text.equals("bad")) {
            throw new IOException("not an element");
        }
        return text;
    });

    private Background<Lease<String>> waiter(Duration timeout) {
        Background<Lease<String>> waiter =
                Background.run(() -> queue.lease(timeout, FOREVER)).awaitParkedOn(QueueState.class);
        assertFalse(waiter.done());
        return waiter;
    }

    @Test
    void elementsKeepTheirOrderAcrossViewsAndRestarts() {
        add("a", "b");
        space().queue(Codec.STRING).add("c");
        assertEquals("a", queue.peek());
        assertEquals("a", queue.poll());
        reopen();
        add("d");
        assertEquals(3, queue.size());
        assertEquals(List.of("b", "c", "d"), drain());
        assertNull(queue.peek());
        assertEquals(0, queue.size());
    }

    @Test
    void layoutIsAsDocumented() {
        add("a");
        assertArrayEquals(new byte[] {'a'}, store.get(new byte[] {'q', 0, (byte) 0x80, 0, 0, 0, 0, 0, 0, 1}));
        assertEquals(1, store.range(null, null).count());
    }

    @Test
    void leasedElementIsHiddenFromAllViewsUntilItIsReleased() {
        add("a", "b", "c");
        Lease<String> a = lease();
        assertEquals("b", space().queue(Codec.STRING).peek());
        assertEquals("b", queue.poll());
        assertEquals(2, queue.size());
        assertTrue(a.release());
        assertFalse(a.release());
        assertFalse(a.complete());
        assertEquals(List.of("a", "c"), drain());
    }

    @Test
    void restartDeliversWhatWasNotCompleted() {
        add("a", "b", "c");
        lease();
        Lease<String> b = lease();
        assertTrue(b.complete());
        assertFalse(b.complete());
        assertFalse(b.release());
        reopen();
        assertEquals(List.of("a", "c"), drain());
    }

    @Test
    void leaseOutlastsItsTimeoutUntilAnotherConsumerTakesTheElement() {
        add("a");
        Lease<String> late = queue.lease(INSTANT, Duration.ZERO);
        Background.await(() -> queue.peek() != null);
        assertTrue(late.complete());

        add("b");
        Lease<String> lost = queue.lease(INSTANT, Duration.ZERO);
        Lease<String> next = queue.lease(FOREVER, FOREVER);
        assertFalse(lost.complete());
        assertFalse(lost.release());
        assertEquals(1, queue.size());
        assertTrue(next.complete());
    }

    @Test
    void eachAddedOrReleasedElementWakesAConsumer() throws Exception {
        List<Background<Lease<String>>> waiters = List.of(waiter(FOREVER), waiter(FOREVER), waiter(FOREVER));
        store.runInTransaction(tx -> List.of("a", "b", "c").forEach(element -> queue.add(tx, element)));
        List<String> values = new ArrayList<>();
        for (Background<Lease<String>> waiter : waiters) {
            values.add(waiter.join().value());
        }
        assertEquals(List.of("a", "b", "c"), values.stream().sorted().toList());

        Background<Lease<String>> another = waiter(FOREVER);
        assertTrue(waiters.get(0).join().release());
        assertEquals(values.get(0), another.join().value());
    }

    @Test
    void waitingConsumersGetAnElementWhoseLeaseTimesOut() throws Exception {
        Duration brief = Duration.ofMillis(20);
        List<Background<Lease<String>>> waiters = List.of(waiter(brief), waiter(brief), waiter(brief));
        add("a");
        for (Background<Lease<String>> waiter : waiters) {
            assertEquals("a", waiter.join().value());
        }
    }

    @Test
    void waitEndsAtItsTimeoutAnInterruptOrAClose() throws Exception {
        assertNull(queue.lease(FOREVER, Duration.ofMillis(1)));
        Background<Boolean> interrupted = Background.run(
                        () -> queue.lease(FOREVER, FOREVER) == null && Thread.interrupted())
                .awaitParkedOn(QueueState.class);
        interrupted.thread().interrupt();
        assertTrue(interrupted.join());

        List<Background<Lease<String>>> waiters = List.of(waiter(FOREVER), waiter(FOREVER));
        store.close();
        waiters.forEach(waiter -> assertThrows(StoreClosedException.class, waiter::join));
        assertThrows(StoreClosedException.class, queue::poll);
        assertThrows(StoreClosedException.class, queue::peek);
        assertThrows(StoreClosedException.class, () -> queue.add("a"));
        assertThrows(StoreClosedException.class, () -> space().queue(Codec.STRING));
    }

    @Test
    void undecodableElementIsReportedOnceAndKept() {
        add("bad", "a", "bad", "b");
        queue = space().queue(PICKY);
        UnreadableElementException first = assertThrows(UnreadableElementException.class, queue::peek);
        assertArrayEquals(Codec.STRING.encode("bad"), space().get(first.key()));
        assertEquals("a", queue.poll());
        assertThrows(UnreadableElementException.class, queue::poll);
        assertEquals(List.of("b"), drain());
        assertEquals(2, queue.size());

        space().delete(first.key());
        Lease<String> second = lease();
        assertThrows(UnreadableElementException.class, second::value);
        assertTrue(second.complete());
        assertEquals(0, queue.size());
    }

    @Test
    void undecodableElementThatIsReleasedGoesAfterAllOthers() {
        add("bad", "a");
        queue = space().queue(PICKY);
        assertTrue(lease().release());
        assertEquals("a", lease().value());
        assertThrows(UnreadableElementException.class, lease()::value);
    }

    @Test
    void corruptElementDoesNotHoldUpTheNext() throws IOException {
        add("damaged", "a");
        store.merge(); // a scan needs the hint to pass a corrupt record
        String segment = store.stats().segments().get(0).fileName();
        disk.flip(segment, new String(disk.content(segment), StandardCharsets.ISO_8859_1).indexOf("damaged"));
        Exception failure = assertThrows(UnreadableElementException.class, queue::poll);
        assertInstanceOf(CorruptionException.class, failure.getCause());
        assertEquals("a", queue.poll());
        assertTrue(lease().complete());
        assertEquals(0, queue.size());
    }

    @Test
    void elementKeepsItsPlaceIfThereIsNoMemoryToDecodeIt() {
        add("a", "b");
        DurableQueue<String> starved = space().queue(Codec.of(Codec.STRING::encode, bytes -> {
            throw new InternalError("no memory");
        }));
        assertThrows(InternalError.class, starved::poll);
        assertThrows(InternalError.class, () -> starved.lease(FOREVER, Duration.ZERO));
        assertEquals(List.of("a", "b"), drain());
    }

    @Test
    void elementThatExhaustsTheCodecTwiceIsSetAside() {
        add("endless", "b");
        DurableQueue<String> recursing = space().queue(Codec.of(Codec.STRING::encode, bytes -> {
            if (bytes.length > 1) {
                throw new StackOverflowError();
            }
            return Codec.STRING.decode(bytes);
        }));
        assertThrows(StackOverflowError.class, recursing::poll);
        assertThrows(UnreadableElementException.class, recursing::poll);
        assertEquals("b", recursing.poll());
        assertEquals(1, recursing.size());
    }

    @Test
    void failedWritesChangeNothing() {
        add("a", "b");
        Lease<String> a = lease();
        List<Runnable> writes = List.of(() -> add("x"), queue::poll, a::complete);
        for (Runnable write : writes) {
            disk.failAt(1, Fault.SHORT_WRITE);
            assertThrows(StoreIOException.class, write::run);
        }
        assertTrue(a.complete());
        add("c");
        assertEquals(List.of("b", "c"), drain());
    }

    @Test
    void fullDiskCanBeDrained() {
        disk.capacity(4 << 20);
        reopen();
        String element = "x".repeat(3000);
        assertThrows(StoreFullException.class, () -> {
            while (true) {
                add(element);
            }
        });
        for (long left = queue.size(); left > 0; left--) {
            assertTrue(left % 2 == 0 ? lease().complete() : element.equals(queue.poll()));
        }
        store.merge();
        add(element);
        assertEquals(List.of(element), drain());
    }

    /** Looking each of these ids up would not end. */
    @Test
    void gapsBetweenElementsAreSkipped() {
        TypedStave<Long, String> elements = space().typed(Codec.LONG, Codec.STRING);
        elements.put(1L, "a");
        elements.put(1L << 40, "b");
        space().put(new byte[] {(byte) 0x80, 1}, new byte[0]); // between two elements
        elements.put(1L << 50, "c");
        elements.put(1L << 60, "d");
        reopen();
        assertEquals("a", lease().value());
        assertEquals("b", lease().value());
        assertEquals("c", queue.peek());
        assertEquals(List.of("c", "d"), drain());
    }

    @Test
    void droppedElementsAreGoneEvenIfTheyWereLeased() {
        add("a", "b", "c", "d");
        Lease<String> a = lease();
        assertTrue(lease().release());
        space().drop();
        assertThrows(LeaseLostException.class, () -> space().store().runInTransaction(a::complete));
        assertFalse(a.complete());
        add("e");
        assertEquals("e", queue.peek());
        assertEquals(List.of("e"), drain());
    }

    @Test
    void addDoesNotReplaceAKeyThatWasPutDirectly() {
        space().typed(Codec.LONG, Codec.STRING).put(1L, "direct");
        add("a");
        assertEquals(List.of("direct", "a"), drain());
    }

    @Test
    void invalidArgumentsAndOtherDataAreRefused() {
        assertThrows(NullPointerException.class, () -> queue.add(null));
        assertThrows(IllegalArgumentException.class, () -> queue.lease(Duration.ZERO, Duration.ZERO));
        assertThrows(IllegalArgumentException.class, () -> queue.lease(FOREVER, Duration.ofSeconds(-1)));
        for (String key : List.of("short", "8 bytes.", "\u00e9\u00e9\u00e9\u00e9")) {
            KeySpace table = store.space(key);
            table.put(Codec.STRING.encode(key), new byte[0]);
            assertThrows(IllegalArgumentException.class, () -> table.queue(Codec.STRING));
        }
    }

    @Test
    void concurrentConsumersGetEachElementOnceAndInTheOrderOfItsProducer() throws Exception {
        int each = 500;
        List<Background<Boolean>> producers = IntStream.range(0, 4)
                .mapToObj(producer -> Background.start(() -> {
                    for (int i = 0; i < each; i++) {
                        String element = producer + " " + (1000 + i);
                        if (i % 2 == 0) {
                            queue.add(element);
                        } else {
                            store.runInTransaction(tx -> queue.add(tx, element));
                        }
                    }
                }))
                .toList();
        List<Background<List<String>>> consumers = IntStream.range(0, 4)
                .mapToObj(consumer -> Background.run(() -> consume(each)))
                .toList();
        List<String> all = new ArrayList<>();
        for (Background<List<String>> consumer : consumers) {
            all.addAll(consumer.join());
            for (String producer : List.of("0", "1", "2", "3")) {
                List<String> seen = consumer.join().stream()
                        .filter(element -> element.startsWith(producer))
                        .toList();
                assertEquals(seen.stream().sorted().toList(), seen);
            }
        }
        for (Background<Boolean> producer : producers) {
            producer.join();
        }
        assertEquals(4 * each, all.stream().distinct().count());
        assertEquals(0, queue.size());
    }

    private List<String> consume(int count) {
        List<String> taken = new ArrayList<>();
        while (taken.size() < count) {
            String element = taken.size() % 3 == 0 ? queue.poll() : null;
            if (element == null) {
                Lease<String> lease = queue.lease(FOREVER, FOREVER);
                assertTrue(lease.complete());
                element = lease.value();
            }
            taken.add(element);
        }
        return taken;
    }
}
