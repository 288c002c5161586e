package io.stave.server.cluster.simulation;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.server.cluster.simulation.RaftStorage.Entry;
import java.util.function.Consumer;

/** The services that a {@link SimulatedRaft} needs from its node. */
interface RaftHost {

    /** The monotonic clock. */
    long nanos();

    /** The time that no node knows, for those who judge. */
    long trueTime();

    /** Does something later, if the node is still up then. */
    void after(long nanos, Runnable action);

    /** Brings something to the same group on another node, or not. */
    void send(PeerId to, Consumer<SimulatedRaft> message);

    /** How long something takes that is as a rule quick. */
    long delay();

    /** By how much longer this one waits for a leader than others may. */
    long patience();

    /** By what name those above the engine know a member. */
    PeerId name(PeerId member);

    /** Whether the disk has failed, so that the data may not take an entry. */
    boolean hasFailed();

    /** A copy of the data as it is on the disk. */
    SimulatedDirectory copy();

    /** Puts a copy in the place of the data. */
    void exchange(SimulatedDirectory copy);

    /** An entry is in the log for good. */
    void committed(long index, Entry entry);

    /** So much is applied, and in the store. */
    void applied(long index);
}
