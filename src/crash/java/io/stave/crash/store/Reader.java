package io.stave.crash.store;

import io.stave.Entry;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.crash.check.Journal;
import io.stave.crash.check.Values;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * A workload thread that reads. No value may be corrupt, no key may go back to an older value, and a crash must not
 * undo anything that was read (I2). It keeps reading after the store stops writing and after the disk is cut off,
 * because that is when a prematurely visible value shows up.
 */
final class Reader implements Runnable {

    private static final int HOT_KEYS = 24;
    private static final int PAUSE_MICROS = 50;

    /** A placeholder version for a failed read. */
    private static final long UNREAD = -1;

    /** The newest value seen for a key, and whether a later read found the key absent. */
    private record Seen(long version, long count, boolean gone) {}

    private final Run run;
    private final int number;
    private final Journal journal;
    private final SplittableRandom random;
    private final Map<Integer, Seen> seen = new HashMap<>();

    Reader(Run run, int number) throws IOException {
        this.run = run;
        this.number = number;
        this.journal = Journal.create(run.settings.journals(), "reader-" + number);
        this.random = new SplittableRandom(run.settings.seed() ^ (number + 1L) << 32);
    }

    @Override
    public void run() {
        try (journal) {
            while (!run.ended()) {
                if (random.nextInt(4) == 0) {
                    lookAtFamily(random.nextInt(run.settings.writers()));
                } else {
                    look(anyKey());
                }
                run.pause(PAUSE_MICROS);
            }
        } catch (Exception | Error e) {
            if (!(run.ended() && e instanceof StoreClosedException)) {
                run.violation("reader " + number + ' ' + e);
            }
        }
    }

    /**
     * Reads the keys that are written together, in order. None may come from an older batch than the previous key (I5).
     */
    private void lookAtFamily(int writer) {
        long batch = 0;
        for (int i = 0; i < Settings.BATCH_KEYS; i++) {
            int key = writer * Values.KEY_STRIDE + Settings.BATCH_BASE + i;
            long version = look(key);
            if (version == UNREAD) {
                return;
            }
            long first = version == Stave.NO_VERSION ? 0 : version - i;
            if (first < batch) {
                run.violation("key " + key + ": a reader saw a batch from version " + batch
                        + " on, and then here one from version " + first);
            }
            batch = first;
        }
    }

    /** Returns the version that was read, or {@link #UNREAD}. */
    private long look(int key) {
        Entry entry;
        try {
            entry = read(key);
        } catch (StoreClosedException e) {
            throw e;
        } catch (StaveException | InternalError e) { // reading a mapped page of a failed disk throws InternalError
            run.error("read", e);
            return UNREAD;
        }
        Seen before = seen.get(key);
        if (entry == null) {
            if (before != null && !before.gone) {
                journal.gone(key, before.count, before.version);
                seen.put(key, new Seen(before.version, before.count, true));
            }
            return Stave.NO_VERSION;
        }
        Seen now = new Seen(entry.version(), Values.count(key, entry.value()), false);
        if (before == null || now.version > before.version) {
            journal.seen(key, now.count, now.version);
            seen.put(key, now);
        } else if (!now.equals(before)) {
            run.violation("key " + key + ": a reader saw " + before + " and later " + now);
        }
        return now.version;
    }

    private @Nullable Entry read(int key) {
        Stave store = run.store;
        byte[] name = Values.key(key);
        if (random.nextInt(4) > 0) {
            return store.getEntry(name);
        }
        return store.<@Nullable Entry>read(name, (value, version) -> {
            byte[] copy = new byte[value.remaining()];
            value.get(copy);
            return new Entry(name, copy, version);
        });
    }

    private int anyKey() {
        int range = random.nextInt(4) > 0 ? HOT_KEYS : run.settings.keys();
        return random.nextInt(run.settings.writers()) * Values.KEY_STRIDE + random.nextInt(range);
    }
}
