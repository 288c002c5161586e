package io.stave.crash.check;

import io.stave.Entry;
import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import org.agrona.collections.LongHashSet;
import org.jspecify.annotations.Nullable;

/**
 * The expected contents of a store, derived from the journals of all runs on it. For each key it holds the last
 * acknowledged write and the indeterminate ones: the write in flight when its thread died, and those acknowledged after
 * the disk was cut off.
 *
 * <p>Checking a reopened store resolves the indeterminate writes: whatever it holds then must persist.
 */
public final class History {

    /** The cut time for a crash in which the OS lost nothing, so that all acknowledgements count. */
    public static final long NO_CUT = Long.MAX_VALUE;

    private static final int REPORTED = 10;
    private static final long UNKNOWN = -1;

    /**
     * A write. Its version is 0 if it deleted an absent key, and unknown if it was not acknowledged.
     *
     * @param batch the name of its batch; empty if none
     */
    private record Write(boolean deletes, long count, int length, long version, String batch) {
        static final Write NONE = new Write(true, 0, 0, 0, "");

        public Write version(long known) {
            return new Write(deletes, count, length, known, batch);
        }

        @Override
        public String toString() {
            if (deletes && version == Stave.NO_VERSION) {
                return "nothing";
            }
            String known = version == UNKNOWN ? "" : " version " + version;
            return deletes ? "delete" + known : "put" + known + " (" + length + " bytes)";
        }

        boolean inBatch() {
            return !batch.isEmpty();
        }

        /** Whether this write accounts for the stored entry. */
        boolean explains(int key, @Nullable Entry entry) {
            if (entry == null || deletes) {
                return entry == null && deletes;
            }
            long found = Values.count(key, entry.value());
            return entry.value().length == length
                    && (found == count || found == Values.UNKNOWN)
                    && (version == UNKNOWN || version == entry.version());
        }
    }

    private static final class Key {
        Write settled = Write.NONE;

        /** Later writes that may have taken effect, in order. */
        final List<Write> open = new ArrayList<>();

        /** The write that was announced but not acknowledged. */
        @Nullable
        Write inFlight;

        /** The newest version that a reader saw before the crash, and the newest that it saw deleted. */
        long seen;

        long gone;

        /** The last acknowledged write, even if its acknowledgement proves nothing. */
        Write lastAcknowledged = Write.NONE;
    }

    private final TreeMap<Integer, Key> keys = new TreeMap<>();

    /** For each batch being checked, what its keys prove: applied (true) or not (false). */
    private final TreeMap<String, Set<Boolean>> batches = new TreeMap<>();

    private final LongHashSet versions = new LongHashSet(0);
    private final List<String> violations = new ArrayList<>();

    /** The highest acknowledged version so far, and before the current epoch. */
    private long highest;

    private long floor;

    private long acknowledged;

    /** Keys whose last acknowledged write is missing; empty until a store has been checked against all journals. */
    private OptionalLong lost = OptionalLong.empty();

    private long opened;
    private long openFound;
    private long batchesOpen;
    private long batchesFound;

    /**
     * Reads the journals of the next epoch.
     *
     * @param cut the monotonic time of the power cut. Later acknowledgements prove nothing: the kernel reports success
     *     for an fsync that its own shutdown interrupts, which a machine without power cannot do
     */
    public void absorb(Path journals, long cut) throws IOException {
        floor = highest;
        lost = OptionalLong.empty();
        for (String[] line : Journal.read(journals)) {
            Key key = keys.computeIfAbsent(Integer.valueOf(line[1]), number -> new Key());
            long count = Long.parseLong(line[2]);
            boolean counts = line.length < 4 || Long.parseLong(line[3]) < cut;
            switch (line[0]) {
                case "put" -> announce(line, key, new Write(false, count, Integer.parseInt(line[3]), UNKNOWN, ""));
                case "delete" -> announce(line, key, new Write(true, count, 0, UNKNOWN, ""));
                case "batchput" ->
                    announce(line, key, new Write(false, count, Integer.parseInt(line[3]), UNKNOWN, batch(line)));
                case "batchdelete" -> announce(line, key, new Write(true, count, 0, UNKNOWN, batch(line)));
                case "ack" -> acknowledge(line, key, counts);
                case "not" -> refuse(line, key, counts);
                case "seen" -> key.seen = counts ? Math.max(key.seen, Long.parseLong(line[4])) : key.seen;
                case "gone" -> key.gone = counts ? Math.max(key.gone, Long.parseLong(line[4])) : key.gone;
                default -> throw new IllegalArgumentException(String.join(" ", line));
            }
        }
    }

    private static String batch(String[] line) {
        return Integer.parseInt(line[1]) / Values.KEY_STRIDE + ":" + line[2];
    }

    /** Records a key's evidence that a batch was or was not applied. */
    private void prove(Write write, boolean applied) {
        if (write.inBatch()) {
            batches.computeIfAbsent(write.batch, name -> new HashSet<>()).add(applied);
        }
    }

    private static void announce(String[] line, Key key, Write write) {
        if (key.inFlight != null) {
            throw new IllegalStateException(String.join(" ", line) + " follows " + key.inFlight);
        }
        key.inFlight = write;
    }

    private static Write end(String[] line, Key key) {
        Write write = key.inFlight;
        if (write == null || write.count != Long.parseLong(line[2])) {
            throw new IllegalStateException(String.join(" ", line) + " ends " + write);
        }
        key.inFlight = null;
        return write;
    }

    private void refuse(String[] line, Key key, boolean counts) {
        Write write = end(line, key);
        if (counts) {
            prove(write, false);
        } else {
            key.open.add(write);
        }
    }

    private void acknowledge(String[] line, Key key, boolean counts) {
        Write write = end(line, key);
        long version = Long.parseLong(line[4]);
        if (version == Stave.NO_VERSION) {
            if (!write.deletes || !key.lastAcknowledged.deletes) {
                violate("key " + line[1] + ": " + write + " returned no version although the key held "
                        + key.lastAcknowledged);
            }
            return;
        }
        if (version <= key.lastAcknowledged.version) {
            violate("key " + line[1] + ": version " + version + " follows version " + key.lastAcknowledged.version);
        }
        issued(version, "key " + line[1] + ", " + write);
        key.lastAcknowledged = write.version(version);
        if (counts) {
            acknowledged++;
            key.settled = key.lastAcknowledged;
            prove(write, true);
        } else {
            key.open.add(key.lastAcknowledged);
        }
    }

    /** Records an assigned version, which must be new and above all versions of earlier epochs (I3). */
    void issued(long version, String to) {
        if (version <= floor) {
            violate("version " + version + " was assigned to " + to + " after a reopen, but " + floor
                    + " was already in use");
        }
        if (!versions.add(version)) {
            violate("version " + version + " was assigned twice, the second time to " + to);
        }
        highest = Math.max(highest, version);
    }

    /**
     * Compares the store with its expected contents.
     *
     * @throws AssertionError if an acknowledged or observed write is missing, or the store holds data that was never
     *     written
     */
    void verify(Stave store, String when) {
        long present = 0;
        lost = OptionalLong.of(0);
        for (Map.Entry<Integer, Key> each : keys.entrySet()) {
            int number = each.getKey();
            Key key = each.getValue();
            try {
                settle(number, key, store.getEntry(Values.key(number)));
            } catch (RuntimeException e) {
                lose(key, "key " + number + ": " + e);
            }
            present += key.settled.deletes ? 0 : 1;
        }
        batches.forEach((name, proofs) -> {
            if (proofs.size() > 1) {
                violate("batch " + name + " was applied only in part");
            }
        });
        batches.clear();
        if (violations.isEmpty() && store.stats().keys() != present) {
            violate("the store holds " + store.stats().keys() + " keys instead of " + present);
        }
        report(when);
    }

    private void settle(int number, Key key, @Nullable Entry entry) {
        if (key.inFlight != null) {
            key.open.add(key.inFlight);
        }
        Write found = explain(number, key, entry);
        long version = entry == null ? Stave.NO_VERSION : entry.version();
        if (found == null) {
            lose(key, "key " + number + ": expected " + expected(key) + ", found " + describe(entry));
            return;
        }
        boolean older = entry != null ? version < key.seen : found.version != UNKNOWN && found.version < key.seen;
        if (older) {
            violate("key " + number + ": a reader saw version " + key.seen + " (expected " + expected(key)
                    + "), which the crash rolled back; found " + describe(entry));
        }
        if (entry != null && version <= key.gone) {
            violate("key " + number + ": a reader saw version " + key.gone + " deleted, but the crash resurrected "
                    + describe(entry));
        }
        proveBatches(number, key, entry);
        if (!key.open.isEmpty()) {
            opened++;
            openFound += found == key.settled ? 0 : 1;
        }
        if (found.version == UNKNOWN) {
            found = found.version(version);
            if (entry != null) {
                issued(version, "key " + number + ", " + found);
            }
        }
        key.settled = found;
        key.lastAcknowledged = found;
        key.open.clear();
        key.inFlight = null;
        key.seen = 0;
        key.gone = 0;
    }

    /** Returns the newest write that can account for the stored entry. */
    private @Nullable Write explain(int number, Key key, @Nullable Entry entry) {
        for (int i = key.open.size() - 1; i >= 0; i--) {
            if (explains(number, key, key.open.get(i), entry)) {
                return key.open.get(i);
            }
        }
        return key.settled.explains(number, entry) ? key.settled : null;
    }

    private boolean explains(int number, Key key, Write open, @Nullable Entry entry) {
        boolean late = open.version != UNKNOWN
                || entry == null
                || entry.version() > Math.max(key.lastAcknowledged.version, floor);
        return late && open.explains(number, entry);
    }

    /**
     * A key is evidence about a batch if its value can only stem from before the batch, or only from the batch or
     * later.
     */
    private void proveBatches(int number, Key key, @Nullable Entry entry) {
        for (int i = 0; i < key.open.size(); i++) {
            if (key.open.get(i).inBatch()) {
                boolean before = key.settled.explains(number, entry)
                        || key.open.subList(0, i).stream().anyMatch(write -> explains(number, key, write, entry));
                boolean since = key.open.subList(i, key.open.size()).stream()
                        .anyMatch(write -> explains(number, key, write, entry));
                if (before != since) {
                    prove(key.open.get(i), since);
                    batchesOpen++;
                    batchesFound += since ? 1 : 0;
                }
            }
        }
    }

    private static String describe(@Nullable Entry entry) {
        return entry == null ? "nothing" : "version " + entry.version() + " (" + entry.value().length + " bytes)";
    }

    private static String expected(Key key) {
        return key.settled + (key.open.isEmpty() ? "" : " or in-flight " + key.open);
    }

    /** Records a key that holds the wrong data. That is a lost write unless no write to it was ever acknowledged. */
    private void lose(Key key, String text) {
        lost = OptionalLong.of(lost.orElse(0) + (key.settled == Write.NONE ? 0 : 1));
        violate(text);
    }

    private void violate(String text) {
        violations.add(text);
    }

    private void report(String when) {
        if (!violations.isEmpty()) {
            throw new AssertionError(when + ": " + violations.size() + " violations:\n  "
                    + String.join("\n  ", violations.subList(0, Math.min(REPORTED, violations.size()))));
        }
    }

    /** The number of keys whose last acknowledged write is missing; empty if the store has not been checked. */
    public OptionalLong lost() {
        return lost;
    }

    /** The number of acknowledged writes so far. */
    public long acknowledged() {
        return acknowledged;
    }

    @Override
    public String toString() {
        return acknowledged + " acknowledged writes of " + keys.size() + " keys, " + opened
                + " keys with writes in flight at the crash (" + openFound + " survived; in batches " + batchesFound
                + " of " + batchesOpen + ")";
    }
}
