package io.stave.engine.faults;

import static io.stave.engine.support.TestSettings.INLINE;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.History;
import io.stave.engine.model.ImageChecks;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.Map;
import java.util.TreeMap;

/**
 * The files and expected content of a store before a fault is injected.
 *
 * @param now the clock time
 */
record FaultImage(SimulatedDirectory files, Map<Integer, ModelValue> contents, long now) {

    static final Options OPTIONS = Options.defaults()
            .segmentLength(4096)
            .blobThreshold(265_000)
            .blobChunkLength(128 * 1024)
            .mergePolicy(MergePolicy.manual());

    /** The capacity of a nearly full disk, in bytes. */
    private static final long FULL_DISK = 32 << 10;

    /** The clock's initial time. */
    private static final long BEGINNING = 1_000_000;

    /** The state in which the store was left. */
    enum Kind {
        /** No store. */
        EMPTY,
        /** Closed, with dead records and a tombstone. */
        CLOSED,
        /** The same without hints. */
        WITHOUT_HINTS,
        /** The same with tables of the keydir image, which predate the tombstone. */
        WITH_TABLES,
        /** Not closed, and the last put is torn. */
        TORN,
        /** A merge was about to commit. */
        IN_MERGE,
        /** Closed, with many segments. */
        LARGE,
        /** Closed, on a nearly full disk, part of which RESERVE holds. */
        FULL,
        /** Closed, with values of which half expire soon, and the older values that they shadow. */
        EXPIRING
    }

    static FaultImage of(Kind kind) throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory().keepHistory();
        if (kind == Kind.FULL) {
            directory.capacity(FULL_DISK);
        }
        TreeMap<Integer, ModelValue> contents = new TreeMap<>();
        if (kind == Kind.EMPTY) {
            return new FaultImage(directory, contents, BEGINNING);
        }
        TestClock clock = new TestClock(BEGINNING);
        Stave store = Engine.open(directory, OPTIONS.clock(clock), INLINE);
        int puts = kind == Kind.LARGE ? 60 : 20;
        for (int i = 0; i < puts; i++) {
            boolean expires = kind == Kind.EXPIRING && i >= puts / 2 && i % 2 == 0;
            put(store, i % 8, Keys.value(-i, 500), expires ? clock.millis() + 100 : 0, contents);
        }
        if (kind == Kind.WITH_TABLES) {
            ImageChecks.saveTablesOf(store, 0, 1, 2);
        }
        store.delete(Keys.key(0));
        contents.remove(0);
        SimulatedDirectory left = left(directory, store, kind);
        return new FaultImage(left, contents, clock.millis());
    }

    private static void put(Stave store, int key, byte[] value, long expiry, Map<Integer, ModelValue> contents) {
        WriteOptions how = WriteOptions.defaults();
        long version = store.put(Keys.key(key), value, expiry == 0 ? how : how.expiry(Instant.ofEpochMilli(expiry)));
        contents.put(key, new ModelValue(version, value, expiry));
    }

    private static SimulatedDirectory left(SimulatedDirectory directory, Stave store, Kind kind) throws IOException {
        if (kind == Kind.TORN) {
            store.put(Keys.key(9), Keys.value(99, 700), WriteOptions.defaults().durability(Durability.OS));
            return directory.crash(CrashState.torn(directory.operations() - 1, 600));
        }
        if (kind == Kind.IN_MERGE) {
            store.merge();
            return directory.replay().killBeforeLastManifest();
        }
        store.close();
        if (kind == Kind.WITHOUT_HINTS) {
            SimulatedDirectory closed = directory.afterCrash(CrashState.everything());
            for (String name : closed.list()) {
                if (name.endsWith(".hint")) {
                    closed.delete(name);
                }
            }
            return closed.afterCrash(CrashState.everything());
        }
        return directory.afterCrash(CrashState.everything());
    }

    /** Returns the history of the expected contents. */
    History history(TestClock clock) {
        History history = new History(clock::millis);
        contents.entrySet().stream()
                .sorted(Comparator.comparingLong(entry -> entry.getValue().version()))
                .forEach(entry -> {
                    ModelValue held = entry.getValue();
                    history.applied(entry.getKey(), held.value(), held.expiry(), held.version());
                });
        history.allDurable();
        return history;
    }
}
