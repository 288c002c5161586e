package io.stave.server.cluster.simulation;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.server.cluster.simulation.RaftStorage.Entry;
import java.util.function.Consumer;

/** The services that a {@link SimulatedRaft} needs from its node. */
interface RaftHost {

    /** The monotonic clock. */
    long nanos();

    /** The true time, which only the checkers may use. */
    long trueTime();

    /** Schedules an action that runs only if the node is still up. */
    void after(long nanos, Runnable action);

    /** Sends a message to this group's replica on another node. It may be lost. */
    void send(PeerId to, Consumer<SimulatedRaft> message);

    /** A random duration for an operation that is usually fast. */
    long delay();

    /** The amount added to this node's election timeout. */
    long electionJitter();

    /** The id by which the layers above Raft know a member. */
    PeerId name(PeerId member);

    /** Whether the disk has failed, so that applying an entry may fail. */
    boolean hasFailed();

    /** Copies the data as it is on disk. */
    SimulatedDirectory copy();

    /** Replaces the data with a copy. */
    void exchange(SimulatedDirectory copy);

    /** Called when an entry is committed. */
    void committed(long index, Entry entry);

    /** Called when all entries up to {@code index} are applied to the store. */
    void applied(long index);
}
