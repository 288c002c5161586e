package io.stave.engine.changes;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests store changes that race with a follower's search for changes. */
@ExtendWith(QuietLog.class)
class ChangesRaceTest {

    private static final Runnable NOTHING = () -> {};

    private final AtomicReference<Runnable> meanwhile = new AtomicReference<>(NOTHING);

    private Changes.Cursor follow(Stave store, long version) {
        StoreChanges.Store changes =
                StoreInternals.changes(store, () -> meanwhile.getAndSet(NOTHING).run());
        StoreChanges feed = StoreChanges.of(changes, new byte[0]);
        return feed.cursor(feed.start(version), ChangeSearch.MAX_WINDOW);
    }

    private static Stave open() {
        Options options = Options.defaults()
                .segmentLength(4096)
                .mergePolicy(MergePolicy.manual())
                .keepChanges(Duration.ZERO);
        return Engine.open(new SimulatedDirectory(), options, INLINE);
    }

    @Test
    void cursorAfterTheVersionOfAWriteInFlightWaitsForIt() throws Exception {
        GateDirectory disk = new GateDirectory(new SimulatedDirectory());
        try (Stave store = Engine.open(disk, Options.defaults(), INLINE)) {
            store.put("a".getBytes(), new byte[1]);
            GateDirectory.Gate fsync = disk.hold(FileOp.FORCE, GateDirectory::segment);
            FutureTask<Void> follow = new FutureTask<>(
                    () -> {
                        try (Changes.Cursor changes =
                                store.changes(new byte[0]).after(store.stats().lastVersion())) {
                            assertTrue(store.contains("b".getBytes()));
                            long next = store.put("c".getBytes(), new byte[1]);
                            assertEquals(next, changes.next(Duration.ZERO).version());
                        }
                    },
                    null);
            try {
                new Thread(() -> store.put("b".getBytes(), new byte[1])).start();
                fsync.awaitArrivals(1);
                Thread follower = new Thread(follow);
                follower.start();
                while (follower.isAlive() && follower.getState() != Thread.State.WAITING) {
                    Thread.onSpinWait();
                }
            } finally {
                disk.open(fsync);
            }
            follow.get();
        }
    }

    @Test
    void cursorCanStartAfterTheVersionOfAFailedWrite() {
        GateDirectory disk = new GateDirectory(new SimulatedDirectory());
        try (Stave store = Engine.open(disk, Options.defaults(), INLINE)) {
            long written = store.put("a".getBytes(), new byte[1]);
            GateDirectory.Rule full =
                    disk.fail(FileOp.WRITE, GateDirectory::segment, new IOException("No space left on device"));
            assertThrows(StoreIOException.class, () -> store.put("b".getBytes(), new byte[1]));
            disk.remove(full);
            assertEquals(written + 1, store.stats().lastVersion());
            try (Changes.Cursor changes = store.changes(new byte[0]).after(written + 1)) {
                long next = store.delete("a".getBytes());
                assertEquals(next, changes.next(Duration.ZERO).version());
            }
        }
    }

    @Test
    void changeCursorThrowsIfConcurrentMergeDropsATombstone() {
        try (Stave store = open()) {
            long version = store.put("a".getBytes(), new byte[1]);
            try (Changes.Cursor changes = follow(store, version)) {
                store.delete("a".getBytes());
                // Called twice: for the time of the follower, then for the segments.
                meanwhile.set(() -> meanwhile.set(store::merge));
                assertThrows(ChangesLostException.class, () -> changes.next(Duration.ZERO));
            }
        }
    }
}
