package io.stave.engine.io;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Checks each call to a simulated directory: whether it is open, whether it has crashed, and whether the call is set to
 * fail. Guarded by the directory's lock.
 */
final class CallGate {
    private final FaultPlan faults = new FaultPlan();
    private int deathAt = Integer.MAX_VALUE;
    private boolean dead;
    private boolean closed;

    FaultPlan faults() {
        return faults;
    }

    void close() {
        closed = true;
    }

    void die() {
        dead = true;
    }

    /** Crashes before the operation with this index. */
    void dieAt(int index) {
        deathAt = index;
    }

    boolean isDead() {
        return dead;
    }

    /** Checks a non-modifying directory call. */
    void call(Fault.Call call, String name) throws IOException {
        ensureOpen();
        fail(faults.next(call), name);
    }

    /** Checks a modifying directory call: throws now, or returns the fault to throw after the call. */
    @Nullable
    Fault change(int index, Fault.Call call, String name) throws IOException {
        ensureOpen();
        return changeOfOpenFile(index, call, name);
    }

    /** As above, for a file, which may stay open after the directory is closed. */
    @Nullable
    Fault changeOfOpenFile(int index, Fault.Call call, String name) throws IOException {
        ensureAlive(index, name);
        Fault fault = faults.next(call);
        if (fault != null && !fault.failsAfterEffect()) {
            fail(fault, name);
        }
        return fault;
    }

    static void checkName(String name) {
        if (name.isEmpty() || name.equals(".") || name.equals("..") || name.contains("/") || name.contains("\\")) {
            throw new IllegalArgumentException("not a plain file name: '" + name + "'");
        }
    }

    void ensureOpen() throws IOException {
        if (closed) {
            throw new IOException(SimulatedDirectory.PATH + ": the directory was closed");
        }
    }

    /** Throws if the disk crashes at or before the operation with this index. */
    void ensureAlive(int index, String name) throws IOException {
        dead |= index >= deathAt;
        if (dead) {
            throw new IOException(SimulatedDirectory.PATH.resolve(name) + ": crashed");
        }
    }

    void fail(@Nullable Fault fault, String name) throws IOException {
        if (fault == null) {
            return;
        }
        String file = SimulatedDirectory.PATH.resolve(name).toString();
        throw faults.thrown(
                fault.noSpace()
                        ? new NoSpaceException(file, fault.reason())
                        : new IOException(file + ": " + fault.reason()));
    }
}
