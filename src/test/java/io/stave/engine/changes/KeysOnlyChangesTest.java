package io.stave.engine.changes;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Change;
import io.stave.Changes;
import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a feed of keys skips long values, and still delivers what the full feed does. */
@ExtendWith(QuietLog.class)
class KeysOnlyChangesTest {

    private static final byte[] ALL = {};
    private static final int KEYS = 8;
    private static final int VALUE_LENGTH = 20_000;
    private static final Options OPTIONS = Options.defaults().mergePolicy(MergePolicy.manual());
    private static final WriteOptions EXPIRING = WriteOptions.defaults().timeToLive(Duration.ofDays(30));

    private long bytesRead;

    private static byte[] key(int i) {
        return ("page " + i).getBytes(ISO_8859_1);
    }

    private static List<String> describe(Changes feed) {
        List<String> all = new ArrayList<>();
        try (Changes.Cursor changes = feed.after(0)) {
            for (Change next = changes.next(Duration.ZERO); next != null; next = changes.next(Duration.ZERO)) {
                all.add(new String(next.key(), ISO_8859_1) + " " + next.version() + " " + next.deleted() + " "
                        + next.expiry());
            }
        }
        return all;
    }

    private void assertSameChangesWithoutValues(Stave store) {
        List<String> expected = describe(store.changes(ALL));
        assertTrue(bytesRead > KEYS * VALUE_LENGTH, "reads are counted");
        bytesRead = 0;
        assertEquals(expected, describe(store.changes(ALL).keysOnly()));
        assertTrue(bytesRead < VALUE_LENGTH, bytesRead + " bytes were read");
    }

    @Test
    void noValueIsReadFromTheLogOrFromSealedOrMergedSegments(@TempDir Path path) throws IOException {
        for (int open = 0; open < 2; open++) {
            GateDirectory directory = new GateDirectory(RealDirectory.open(path));
            directory.resident(false);
            directory.rule((operation, name, position, length) ->
                    bytesRead += operation == FileOp.READ && GateDirectory.segment(name) ? length : 0);
            try (Stave store = Engine.open(directory, OPTIONS, INLINE)) {
                for (int i = 0; i < KEYS; i++) {
                    store.put(
                            key(open * KEYS + i),
                            new byte[VALUE_LENGTH],
                            i % 2 == 0 ? EXPIRING : WriteOptions.defaults());
                    store.put(key(-1), new byte[i]);
                }
                store.delete(key(-1));
                assertSameChangesWithoutValues(store);
                if (open > 0) {
                    store.delete(key(3));
                    assertSameChangesWithoutValues(store);
                    store.merge();
                    assertSameChangesWithoutValues(store);
                }
            }
        }
    }

    @Test
    void damagedHeadInTheLogIsReportedOrHarmless(@TempDir Path path) throws IOException {
        try (Stave store = Stave.open(path, OPTIONS)) {
            for (int i = 0; i < 4; i++) {
                store.put(key(i), new byte[5_000]);
            }
            List<String> expected = describe(store.changes(ALL));
            Path segment = path.resolve(store.stats().segments().get(0).fileName());
            try (RandomAccessFile file = new RandomAccessFile(segment.toFile(), "rw")) {
                byte[] start = new byte[20_000];
                file.readFully(start);
                int keyAt = new String(start, ISO_8859_1).indexOf("page 2");
                for (int at = keyAt - RecordFormat.HEADER_LENGTH; at < keyAt + key(2).length; at++) {
                    for (int bit = 0; bit < Byte.SIZE; bit++) {
                        file.seek(at);
                        file.write(start[at] ^ 1 << bit);
                        try {
                            assertEquals(
                                    expected, describe(store.changes(ALL).keysOnly()), "offset " + at + ", bit " + bit);
                        } catch (CorruptionException e) {
                            assertEquals(keyAt - RecordFormat.HEADER_LENGTH, e.offset());
                        }
                    }
                    file.seek(at);
                    file.write(start[at]);
                }
            }
        }
    }

    @Test
    void hintThatIsLostBetweenWindowsIsReplacedByTheSegment(@TempDir Path path) throws IOException {
        try (Stave store = Stave.open(path, OPTIONS.durability(Durability.OS))) {
            for (int i = 0; i < KEYS; i++) {
                store.put(key(i), new byte[5_000]);
            }
        }
        try (Stave store = Stave.open(path, OPTIONS);
                Changes.Cursor changes = smallWindows(store)) {
            for (int i = 0; i < KEYS; i++) {
                assertEquals("page " + i, new String(changes.next(Duration.ZERO).key(), ISO_8859_1));
                Files.deleteIfExists(path.resolve("0000000000000001.hint"));
            }
        }
    }

    private static Changes.Cursor smallWindows(Stave store) {
        StoreChanges feed = (StoreChanges)
                StoreChanges.of(StoreInternals.changes(store), ALL).keysOnly();
        feed.follow();
        return feed.cursor(feed.start(0), 3);
    }

    /** Whenever the version advances, the keys and versions received so far are the store's state at that version. */
    @Test
    void consumerHoldsTheStateAtItsVersion() {
        for (int seed = 0; seed < 6; seed++) {
            Random random = new Random(seed);
            Map<Long, Map<String, Long>> states = new HashMap<>(Map.of(0L, Map.of()));
            Map<String, Long> state = new HashMap<>();
            Map<String, Long> received = new HashMap<>();
            try (Stave store = Engine.open(new SimulatedDirectory(), OPTIONS.segmentLength(100_000), INLINE);
                    Changes.Cursor changes = smallWindows(store)) {
                for (int round = 0; round < 8; round++) {
                    for (int i = random.nextInt(12); i >= 0; i--) {
                        write(store, random, state);
                        states.put(store.stats().lastVersion(), Map.copyOf(state));
                    }
                    if (random.nextInt(4) == 0) {
                        store.merge();
                    }
                    for (int i = round == 7 ? Integer.MAX_VALUE : random.nextInt(20); i > 0; i--) {
                        long before = changes.version();
                        Change change = changes.next(Duration.ZERO);
                        if (changes.version() != before) {
                            assertEquals(states.get(changes.version()), received, "seed " + seed);
                        }
                        if (change == null) {
                            break;
                        }
                        received.compute(
                                new String(change.key(), ISO_8859_1),
                                (key, old) -> change.deleted() ? null : change.version());
                    }
                }
                assertEquals(state, received, "seed " + seed);
            }
        }
    }

    /** Writes a batch of mostly long values, a delete, or a long run of short values. */
    private static void write(Stave store, Random random, Map<String, Long> state) {
        int kind = random.nextInt(12);
        int first = random.nextInt(20);
        if (kind < 2) {
            store.delete(key(first));
            state.remove("page " + first);
            return;
        }
        int count = kind == 2 ? 150 : 1 + random.nextInt(3);
        Batch batch = new Batch();
        for (int i = 0; i < count; i++) {
            batch.put(key(first + i), new byte[kind <= 3 ? 10 : 15_000]);
        }
        var result = store.apply(batch);
        for (int i = 0; i < count; i++) {
            state.put("page " + (first + i), result.version(i));
        }
    }
}
