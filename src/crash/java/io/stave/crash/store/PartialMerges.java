package io.stave.crash.store;

import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.crash.check.Journal;
import io.stave.crash.check.Values;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Merges that must keep tombstones (I6). A full merge removes deleted values together with their tombstones, so it
 * would hide a tombstone that is dropped too early. These merges spare one segment, which holds deleted values.
 */
public final class PartialMerges {

    private static final String PROPERTY = "stave.crash.partialMerges";

    /** JVM option that makes the workload of a new store use partial merges. */
    public static final String OPTION = "-D" + PROPERTY + "=true";

    private static final int FIRST_KEY = 998 * Values.KEY_STRIDE;
    private static final int DELETED_KEYS = 8;

    /** Fills most of a segment with live data, so that background merges spare it too. */
    private static final int BALLAST_LENGTH = 1900;

    private static final int BALLAST_KEYS = 16;

    private final Stave store;
    private final Set<Long> spared = new HashSet<>();

    private PartialMerges(Stave store) {
        this.store = store;
    }

    /** Returns the workload's merge operation, after preparing the store for it. */
    static Runnable orFull(Stave store, Path journals) throws IOException {
        if (!Boolean.getBoolean(PROPERTY)) {
            return store::merge;
        }
        PartialMerges merges = new PartialMerges(store);
        try (Journal journal = Journal.create(journals, "partial-merges")) {
            merges.prepare(journal);
        }
        return merges::merge;
    }

    private void prepare(Journal journal) {
        for (int i = 0; i < DELETED_KEYS + BALLAST_KEYS; i++) {
            put(journal, FIRST_KEY + i, i < DELETED_KEYS ? Values.HEADER_LENGTH : BALLAST_LENGTH);
        }
        mergeActiveSegment(journal, FIRST_KEY - 1);
        store.stats().segments().stream()
                .filter(segment -> segment.liveBytes() > 0)
                .forEach(segment -> spared.add(segment.id()));
        for (int i = 0; i < DELETED_KEYS; i++) {
            delete(journal, FIRST_KEY + i);
        }
        mergeActiveSegment(journal, FIRST_KEY - 2);
    }

    /** Only segments with garbage are merged. */
    private void mergeActiveSegment(Journal journal, int garbageKey) {
        put(journal, garbageKey, BALLAST_LENGTH);
        delete(journal, garbageKey);
        merge();
    }

    private void put(Journal journal, int key, int length) {
        journal.put(key, 1, length);
        journal.ack(key, 1, store.put(Values.key(key), Values.value(key, 1, length)));
    }

    private void delete(Journal journal, int key) {
        journal.delete(key, 2);
        journal.ack(key, 2, store.delete(Values.key(key)));
    }

    private void merge() {
        Set<Long> chosen = segments();
        chosen.removeAll(spared);
        try {
            store.merge(chosen);
        } catch (IllegalArgumentException e) {
            if (segments().containsAll(chosen)) {
                throw e;
            }
            // A background merge has replaced one of them.
        }
    }

    private Set<Long> segments() {
        return store.stats().segments().stream().map(SegmentStats::id).collect(Collectors.toCollection(HashSet::new));
    }
}
