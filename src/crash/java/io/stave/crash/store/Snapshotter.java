package io.stave.crash.store;

import io.stave.Entry;
import io.stave.Snapshot;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.crash.check.Journal;
import io.stave.crash.check.Values;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SplittableRandom;

/**
 * A workload thread that takes snapshots and iterates over each twice while others write and merge. Both passes must be
 * identical, with each key once, nothing newer than the snapshot, and no partial batch. A crash must not undo anything
 * that it read (I2).
 */
final class Snapshotter implements Runnable {

    /** One entry in this many is written to the journal. */
    private static final int SAMPLED = 16;

    private static final int PAUSE_MICROS = 2_000;

    private final Run run;
    private final Journal journal;
    private final SplittableRandom random;

    Snapshotter(Run run) throws IOException {
        this.run = run;
        this.journal = Journal.create(run.settings.journals(), "snapshots");
        this.random = new SplittableRandom(run.settings.seed() ^ 1L << 16);
    }

    @Override
    public void run() {
        try (journal) {
            while (!run.ended()) {
                look();
                run.pause(PAUSE_MICROS);
            }
        } catch (StoreFailedException e) {
            run.stopped(e);
        } catch (Exception | Error e) {
            if (!(run.ended() && e instanceof StoreClosedException)) {
                run.violation("snapshots " + e);
            }
        }
    }

    private void look() {
        try (Snapshot snapshot = run.store.snapshot()) {
            Map<Integer, Long> first = walk(snapshot);
            checkFamilies(snapshot, first);
            run.pause(random.nextInt(PAUSE_MICROS));
            Map<Integer, Long> second = walk(snapshot);
            if (!first.equals(second)) {
                first.entrySet().removeAll(second.entrySet());
                run.violation("the snapshot of version " + snapshot.version() + " showed " + first
                        + " in the first walk, and not in the second");
            }
        } catch (StoreFailedException | StoreClosedException e) {
            throw e;
        } catch (StaveException e) {
            run.error("snapshot", e);
        }
    }

    /** Returns the versions of all keys. */
    private Map<Integer, Long> walk(Snapshot snapshot) {
        Map<Integer, Long> versions = new LinkedHashMap<>();
        try (Snapshot.Cursor<Entry> entries = snapshot.entriesInDiskOrder()) {
            while (entries.hasNext()) {
                Entry entry = entries.next();
                int key = number(entry.key());
                long count = Values.count(key, entry.value());
                if (versions.put(key, entry.version()) != null) {
                    run.violation("the snapshot of version " + snapshot.version() + " showed key " + key + " twice");
                }
                if (entry.version() > snapshot.version()) {
                    run.violation("the snapshot of version " + snapshot.version() + " showed version " + entry.version()
                            + " of key " + key);
                }
                if (random.nextInt(SAMPLED) == 0) {
                    journal.seen(key, count, entry.version());
                }
            }
        }
        return versions;
    }

    private static int number(byte[] key) {
        String text = new String(key, StandardCharsets.US_ASCII);
        int dots = text.indexOf('.');
        return Integer.parseInt(dots < 0 ? text : text.substring(0, dots));
    }

    /** Keys that are written together must have consecutive versions or all be absent (I5). */
    private void checkFamilies(Snapshot snapshot, Map<Integer, Long> versions) {
        for (int writer = 0; writer < run.settings.writers(); writer++) {
            int first = writer * Values.KEY_STRIDE + Settings.BATCH_BASE;
            Long start = versions.get(first);
            for (int i = 1; i < Settings.BATCH_KEYS; i++) {
                Long version = versions.get(first + i);
                boolean together = start == null ? version == null : version != null && version == start + i;
                if (!together) {
                    run.violation("the snapshot of version " + snapshot.version() + " showed version " + start
                            + " of key " + first + " and version " + version + " of key " + (first + i)
                            + ", which are written together");
                }
            }
        }
    }
}
