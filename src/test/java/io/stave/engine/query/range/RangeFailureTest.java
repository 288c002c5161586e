package io.stave.engine.query.range;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Silence;
import io.stave.internal.Bounds;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.channels.ClosedChannelException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests ordered scans during merges and read errors. */
class RangeFailureTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).durability(Durability.OS).mergePolicy(MergePolicy.manual());
    private static final int KEYS = 300;

    private final SimulatedDirectory disk = new SimulatedDirectory();

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    private static String key(int i) {
        return String.format("key %03d", i);
    }

    /** Writes live keys interleaved with deleted ones. */
    private static List<String> fill(Stave store) {
        List<String> staying = new ArrayList<>();
        for (int i = 0; i < KEYS; i++) {
            store.put(key(i).getBytes(), new byte[40]);
            if (i % 2 == 0) {
                staying.add(key(i));
            }
        }
        return staying;
    }

    private static List<String> evenKeys(Range range) {
        List<String> keys = new ArrayList<>();
        try (Range.Cursor<byte[]> cursor = range.keys()) {
            while (cursor.hasNext()) {
                String key = new String(cursor.next());
                if (key.charAt(key.length() - 1) % 2 == 0) {
                    keys.add(key);
                }
            }
        }
        return keys;
    }

    /** The simulated disk poisons released memory, which exposes any use after free. */
    @Test
    void rangeScanReturnsEachLiveKeyOnceDuringMerges() throws Exception {
        try (Stave store = Engine.open(disk, OPTIONS, THREADED)) {
            List<String> staying = fill(store);
            AtomicBoolean ended = new AtomicBoolean();
            ExecutorService threads = Executors.newFixedThreadPool(2);
            List<Future<Integer>> readers = new ArrayList<>();
            for (int thread = 0; thread < 2; thread++) {
                readers.add(threads.submit(() -> {
                    int walks = 0;
                    for (boolean last = false; !last; walks++) {
                        last = ended.get();
                        assertEquals(staying, evenKeys(store.range(null, null)));
                    }
                    return walks;
                }));
            }
            for (int round = 0; round < 30; round++) {
                for (int i = 0; i < KEYS; i++) {
                    if (i % 2 == 0) {
                        store.put(key(i).getBytes(), new byte[40]);
                    } else if (round % 2 == 0) {
                        store.delete(key(i).getBytes());
                    } else {
                        store.put(key(i).getBytes(), new byte[4]);
                    }
                }
                store.merge();
            }
            ended.set(true);
            for (Future<Integer> reader : readers) {
                assertTrue(reader.get() > 0);
            }
            threads.shutdown();
        }
        assertEquals(List.of(), disk.leaks());
    }

    /** A scan falls back from an unreadable hint to the segment, and throws if that is unreadable too. */
    @Test
    void readErrorNeverMakesRangeScanSkipAKey() {
        int failed = 0;
        for (int n = 1; n <= 60; n++) {
            SimulatedDirectory each = new SimulatedDirectory();
            try (Stave store = Engine.open(each, OPTIONS, INLINE)) {
                List<String> staying = fill(store);
                try (Snapshot snapshot = store.snapshot()) {
                    store.merge();
                    each.failAt(n, Fault.EIO);
                    for (Range range : List.of(store.range(null, null), snapshot.range(null, null))) {
                        try {
                            assertEquals(staying, evenKeys(range), "failure " + n);
                        } catch (StoreIOException e) {
                            failed++;
                        }
                    }
                    each.heal();
                    assertEquals(staying, evenKeys(store.range(null, null)), "after failure " + n);
                    assertEquals(staying, evenKeys(snapshot.range(null, null)), "after failure " + n);
                }
            }
            assertEquals(List.of(), each.leaks());
        }
        assertTrue(failed < 60, "the scan falls back to the segment if a hint is unreadable");
    }

    @Test
    void scanWhoseFileAConcurrentCloseHasTakenReportsTheClose() {
        AtomicBoolean closed = new AtomicBoolean();
        InvocationHandler closesDuringARead = (proxy, method, arguments) -> {
            if (closed.get()) {
                throw new StoreClosedException();
            } else if (method.getName().equals("open")) {
                closed.set(true);
                throw new ClosedChannelException();
            }
            return null;
        };
        RangeSource source = (RangeSource) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {RangeSource.class}, closesDuringARead);
        try (RangeCursor<byte[]> cursor =
                new RangeCursor<>(source, new Bounds(new byte[0], null, false), CandidateKeys::key)) {
            assertThrows(StoreClosedException.class, cursor::hasNext);
        }
    }
}
