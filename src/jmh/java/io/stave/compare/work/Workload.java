package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.WriteMethod;
import java.util.List;

/** A benchmark workload, run in its own process. */
public interface Workload {
    /** The initial contents of a workload's directory. */
    enum Needs {
        /** An empty directory, discarded afterwards. */
        EMPTY,
        /** The store left by {@code load} or the previous workload. It is kept and must retain all keys. */
        LOADED,
        /** The loaded store after overwrites, with as much garbage as its merges tolerate. */
        OVERWRITTEN
    }

    /** Short and unique. */
    String name();

    /** A one-line display name. */
    String title();

    /** The required initial state. */
    Needs needs();

    /** The mode that the store is opened in; only peers with matching durability take part. */
    default Mode mode() {
        return Mode.UNFORCED;
    }

    /** Whether the machine limit can be measured for this workload. */
    default boolean hasLimit() {
        return false;
    }

    /** The write methods to measure for a peer; more than one only in bulk write workloads. */
    default List<WriteMethod> ways(Peer peer) {
        return List.of(WriteMethod.PUT);
    }

    /** Why a peer with matching durability is excluded, or null. */
    default String refuses(Peer peer) {
        return null;
    }

    /** A workload to run first in a separate process that is then killed, or null. */
    default Workload killed() {
        return null;
    }

    /** Runs the workload. */
    Results run(Context context) throws Exception;
}
