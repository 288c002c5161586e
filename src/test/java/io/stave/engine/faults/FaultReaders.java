package io.stave.engine.faults;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Entry;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Snapshot.Cursor;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.TestClock;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot and a read-only store that are open during a fault. Each must keep returning the same data or report an
 * error.
 */
final class FaultReaders {

    /** A scan that has failed this often will make no more progress. */
    private static final int MAX_FAILURES = 2;

    private final SimulatedDirectory directory;
    private final TestClock clock;

    /** Runs an action that an injected fault may fail, and returns whether it succeeded. */
    private final Predicate<Runnable> attempt;

    private @Nullable Snapshot snapshot;
    private Map<Integer, ModelValue> moment = Map.of();

    private @Nullable ReadOnlyStave reader;
    private Map<Integer, ModelValue> shown = Map.of();

    /** The successive states of the store. */
    private final List<Map<Integer, ModelValue>> states = new ArrayList<>();

    FaultReaders(SimulatedDirectory directory, TestClock clock, Predicate<Runnable> attempt) {
        this.directory = directory;
        this.clock = clock;
        this.attempt = attempt;
    }

    /** Records the store's current contents. */
    void recordState(Map<Integer, ModelValue> contents) {
        states.add(contents);
    }

    void snapshot(Stave store, Map<Integer, ModelValue> contents) {
        moment = contents;
        boolean unused = attempt.test(() -> snapshot = store.snapshot());
    }

    /**
     * A scan must return the snapshot's full contents. After a failure it resumes on the next call, unless the fault is
     * permanent.
     */
    void walkSnapshot() {
        Snapshot walked = snapshot;
        if (walked == null) {
            return;
        }
        Map<Integer, ModelValue> found = new TreeMap<>();
        int failures = 0;
        try (Cursor<Entry> cursor = walked.entriesInDiskOrder()) {
            for (boolean more = true; more; ) {
                try {
                    more = cursor.hasNext();
                    if (more) {
                        Entry entry = cursor.next();
                        ModelValue before = found.put(number(entry.key()), held(entry));
                        assertEquals(null, before, "returned twice");
                    }
                } catch (StoreIOException e) {
                    assertTrue(directory.failures() > 0, () -> "failed without an injected fault: " + e);
                    if (++failures == MAX_FAILURES) {
                        return;
                    }
                }
            }
        }
        assertEquals(moment, found);
    }

    void closeSnapshot() {
        Snapshot open = snapshot;
        if (open != null) {
            open.close();
            snapshot = null;
        }
    }

    void openReader() {
        boolean opened = attempt.test(() -> {
            ReadOnlyStave now =
                    ReadOnlyEngine.open(new SimulatedProcess(directory), FaultImage.OPTIONS.clock(clock), INLINE);
            reader = now;
            shown = contents(now);
        });
        assertTrue(!opened || states.contains(shown), () -> "the read-only store contains " + shown);
    }

    /** A refresh must advance the reader or, if it fails, leave it unchanged. */
    void refresh(Map<Integer, ModelValue> contents) {
        ReadOnlyStave open = reader;
        if (open == null) {
            return;
        }
        boolean refreshed = attempt.test(open::refresh);
        Map<Integer, ModelValue> now = contents(open);
        if (refreshed) {
            assertTrue(states.lastIndexOf(now) >= states.indexOf(shown), () -> "the read-only store contains " + now);
            shown = now;
        } else {
            assertEquals(shown, now);
        }
    }

    void closeReader() {
        ReadOnlyStave open = reader;
        if (open != null) {
            boolean unused = attempt.test(open::close);
            reader = null;
        }
    }

    void close() {
        closeSnapshot();
        closeReader();
    }

    private static Map<Integer, ModelValue> contents(ReadOnlyStave reader) {
        Map<Integer, ModelValue> contents = new TreeMap<>();
        for (int i = 0; i < Keys.COUNT; i++) {
            Entry entry = reader.getEntry(Keys.key(i));
            if (entry != null) {
                contents.put(i, held(entry));
            }
        }
        return contents;
    }

    private static ModelValue held(Entry entry) {
        Instant expiry = entry.expiry();
        return new ModelValue(entry.version(), entry.value(), expiry == null ? 0 : expiry.toEpochMilli());
    }

    private static int number(byte[] key) {
        int i = 0;
        while (!Arrays.equals(key, Keys.key(i))) {
            i++;
        }
        return i;
    }
}
