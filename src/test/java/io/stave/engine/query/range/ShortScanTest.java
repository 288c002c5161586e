package io.stave.engine.query.range;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.management.ThreadMXBean;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestIndex;
import java.io.File;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Short scans and snapshot gets on real files: their cost, and hints that are damaged while they are mapped. */
@ExtendWith(QuietLog.class)
class ShortScanTest {

    private static final int KEYS = 10_000;
    private static final List<byte[]> ENCODED = IntStream.rangeClosed(0, KEYS)
            .mapToObj(i -> ("user-" + (1_000_000 + i)).getBytes(StandardCharsets.US_ASCII))
            .toList();
    private static final Options OPTIONS =
            Options.defaults().segmentLength(32 << 10).durability(Durability.OS).mergePolicy(MergePolicy.manual());

    @TempDir
    Path path;

    private final Random random = new Random(1);
    private GateDirectory directory;
    private Stave store;

    @BeforeEach
    void fill() throws IOException {
        directory = new GateDirectory(RealDirectory.open(path));
        store = Engine.open(directory, OPTIONS, TestIndex.none(true));
        for (int i = 0; i < KEYS; i++) {
            store.put(key(i * 7919 % KEYS), new byte[20]);
        }
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static byte[] key(int i) {
        return ENCODED.get(i);
    }

    private void assertScan(int from, int to) {
        try (Range.Cursor<Entry> entries = store.range(key(from), key(to)).entries()) {
            for (int i = from; i < to; i++) {
                assertArrayEquals(key(i), entries.next().key());
            }
            assertFalse(entries.hasNext());
        }
    }

    private void scanFive() {
        int from = random.nextInt(KEYS - 5);
        assertScan(from, from + 5);
    }

    /** Every hint spans all keys. Newer ones may be opened during a test. */
    private int readsOfFirstHint() {
        return directory.count(FileOp.READ, HintFile.name(1)::equals);
    }

    @Test
    void cachedScanReadsNoFileAndAllocatesNothingPerSegment() {
        directory.resident(true);
        scanFive();
        int reads = readsOfFirstHint();
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        long[] costs = new long[200];
        for (int i = 0; i < costs.length; i++) {
            store.put(key(random.nextInt(KEYS)), new byte[1]);
            long before = threads.getCurrentThreadAllocatedBytes();
            scanFive();
            costs[i] = threads.getCurrentThreadAllocatedBytes() - before;
        }
        Arrays.sort(costs);
        assertTrue(costs[costs.length / 2] < 4096, costs[costs.length / 2] + " bytes");
        assertEquals(reads, readsOfFirstHint());
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void coldScanReadsSlicesFromTheFile() {
        directory.resident(false);
        assertScan(0, KEYS);
        List<Long> lengths = new ArrayList<>();
        GateDirectory.Rule rule = directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.READ && name.endsWith(HintFile.SUFFIX)) {
                lengths.add((long) length);
            }
        });
        scanFive();
        directory.remove(rule);
        assertTrue(lengths.size() >= hints().length && Collections.max(lengths) < 600, lengths::toString);
    }

    @Test
    void snapshotGetUsesNoHint() {
        try (Snapshot snapshot = store.snapshot()) {
            store.put(key(1), new byte[1]);
            store.delete(key(2));
            store.put(key(KEYS), new byte[1]);
            for (int round = 0; round < 2; round++) {
                int reads = readsOfFirstHint();
                for (byte[] value : snapshot.getAll(List.of(key(0), key(1), key(2)))) {
                    assertArrayEquals(new byte[20], value);
                }
                assertNull(snapshot.get(key(KEYS)));
                assertEquals(reads, readsOfFirstHint());
                store.merge();
            }
        }
    }

    private File[] hints() {
        return path.toFile().listFiles((parent, name) -> name.endsWith(HintFile.SUFFIX));
    }

    @Test
    void hintDamagedAfterVerificationHidesNoKey() throws IOException {
        assertScan(0, KEYS);
        for (File hint : hints()) {
            int key =
                    Files.readString(hint.toPath(), StandardCharsets.ISO_8859_1).indexOf("user-", 5000);
            try (RandomAccessFile file = new RandomAccessFile(hint, "rw")) {
                file.seek(key);
                file.write('a');
            }
        }
        assertScan(0, KEYS);
    }

    /** Scans first until the copy is compiled, since only compiled code reports a failed page late. */
    @Tag("long")
    @Test
    @EnabledOnOs(OS.LINUX)
    void hintTruncatedWhileMappedHidesNoKey() throws IOException {
        for (File hint : hints()) {
            for (int i = 0; i < 500; i++) {
                scanFive();
            }
            try (RandomAccessFile file = new RandomAccessFile(hint, "rw")) {
                file.setLength(4096L * random.nextInt(3));
            }
        }
        assertScan(0, KEYS);
    }
}
