package io.stave.engine.changes;

import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.QuietLog;
import java.time.Duration;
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
        return Engine.open(new SimulatedDirectory(), options, true);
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
