package io.stave.engine.io;

import java.util.List;
import java.util.Map;

/**
 * Steps through the recorded operations of a directory, and can simulate any crash at each point. It does not affect
 * the original directory.
 *
 * <pre>{@code
 * for (Replay replay = recorded.replay(); ; replay.step()) {
 *     SimulatedDirectory after = replay.afterCrash(state); // the operations before replay.point() are complete
 *     ...
 *     if (!replay.hasNext()) break;
 * }
 * }</pre>
 */
public final class Replay {
    private final List<Operation> history;
    private final SimulatedDisk disk;
    private final long capacity;

    /** Uses a disk of constant capacity. */
    Replay(Map<String, FileBytes> start, List<Operation> history, long capacity) {
        this.capacity = capacity;
        this.history = history;
        this.disk = new SimulatedDisk(start);
        disk.keepHistory(); // the operations belong to the directory, so their bytes must be kept
    }

    /** Returns the index of the next operation. */
    public int point() {
        return disk.log().size();
    }

    public boolean hasNext() {
        return point() < history.size();
    }

    /** Returns the next operation without applying it. */
    public Operation next() {
        return history.get(point());
    }

    /** Applies the next operation. */
    public void step() {
        disk.apply(next());
    }

    /** Applies operations up to the given point. */
    public void to(int point) {
        while (point() < point) {
            step();
        }
    }

    /** Returns the operations that a crash at this point may lose, in order. */
    public List<Operation> unsynced() {
        return List.copyOf(disk.unsynced());
    }

    /** Returns the directory after a kill just before the last MANIFEST was installed. */
    public SimulatedDirectory killBeforeLastManifest() {
        to(history.stream()
                .filter(operation -> operation.kind() == Operation.Kind.RENAME
                        && operation.target().equals("MANIFEST"))
                .mapToInt(Operation::index)
                .max()
                .orElseThrow());
        return afterCrash(CrashState.everything());
    }

    /** Returns the directory after a crash at this point. */
    public SimulatedDirectory afterCrash(CrashState state) {
        SimulatedDirectory after = new SimulatedDirectory(disk.after(state));
        after.capacity(capacity);
        return after;
    }
}
