package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Snapshot;
import io.stave.simulation.KeyUniverse.Span;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** The snapshots and cursors that stay open across steps. */
final class Views {

    private static final int MAX_OPEN = 5;

    private record Held(Snapshot snapshot, Window window) {}

    /** {@code snapshot} is null for a cursor of the store, which may show any state since it was opened. */
    private record Cursor(Reads.Scan scan, @Nullable Held snapshot, long version, long millis) {}

    private final Simulation run;
    private final List<Held> snapshots = new ArrayList<>();
    private final List<Cursor> cursors = new ArrayList<>();

    Views(Simulation run) {
        this.run = run;
    }

    /** The versions of the open snapshots. */
    LongStream versions() {
        return snapshots.stream().mapToLong(held -> held.snapshot.version());
    }

    void openOrCloseSnapshot(Dice dice) {
        if (dice.below(MAX_OPEN) < snapshots.size()) {
            close(dice.among(snapshots));
            return;
        }
        Snapshot snapshot = run.store().snapshot();
        long time = snapshot.time().toEpochMilli();
        snapshots.add(new Held(snapshot, Window.of(run.history.current(), time, time)));
        run.log("open snapshot " + snapshot.version());
        assertTrue(snapshot.version() >= run.history.lastVersion(), "a snapshot lacks an acknowledged write");
    }

    void readSnapshot(Dice dice) {
        if (snapshots.isEmpty()) {
            return;
        }
        Held held = dice.among(snapshots);
        String name = "snapshot " + held.snapshot.version();
        int key = run.anyKey(dice);
        Observation seen = switch (dice.below(4)) {
            case 0 -> run.reads.all(name, held.snapshot);
            case 1 -> run.reads.inDiskOrder(held.snapshot, key, dice);
            default -> run.reads.any(name, held.snapshot, key, dice);
        };
        run.log(seen.toString());
        run.compare(Check.SNAPSHOT, seen, held.window);
        run.reachIf(held.snapshot.pinnedBytes() > 0 && held.snapshot.undoBytes() > 0, Milestone.SNAPSHOT_PINS_FILES);
    }

    /** Opens a cursor, or continues an open one. */
    void useCursor(Dice dice) {
        if (dice.below(3) >= cursors.size()) {
            Held held = snapshots.isEmpty() || dice.oneIn(2) ? null : dice.among(snapshots);
            Span span = dice.of(run.keys.all(), run.keys.around(run.anyKey(dice), dice));
            long millis = run.millis();
            Reads.Scan scan = run.reads.scan(held == null ? run.store() : held.snapshot, span, dice);
            cursors.add(new Cursor(scan, held, run.history.lastVersion(), millis));
        }
        Cursor cursor = dice.among(cursors);
        Observation seen =
                new Observation("continue the " + cursor.scan + (cursor.snapshot == null ? "" : " of a snapshot"));
        run.log(seen.toString());
        boolean more = false;
        try {
            if (dice.oneIn(4)) {
                int key = run.anyKey(dice);
                run.log("seek " + key);
                cursor.scan.seek(key, run.keys.key(key), dice);
            }
            more = cursor.scan.advance(dice.upTo(run.keys.count() / 2), seen);
        } finally {
            if (!more) {
                cursors.remove(cursor);
                cursor.scan.close();
            }
        }
        run.compare(
                Check.CURSOR,
                seen,
                cursor.snapshot == null
                        ? new Window(run.history.since(cursor.version), cursor.millis, run.millis())
                        : cursor.snapshot.window);
    }

    private void close(Held held) {
        run.log("close snapshot " + held.snapshot.version());
        cursors.removeIf(cursor -> cursor.snapshot == held);
        snapshots.remove(held);
        held.snapshot.close();
    }

    void closeCursors() {
        cursors.forEach(cursor -> cursor.scan.close());
        cursors.clear();
    }

    void closeAll() {
        closeCursors();
        List.copyOf(snapshots).forEach(this::close);
    }
}
