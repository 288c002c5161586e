package io.stave.engine.model;

import io.stave.Options;
import io.stave.Stave;
import java.io.IOException;

/** The disk under a model-tested store, and the ways in which it can crash. */
interface ModelDisk {

    Options options();

    Stave open();

    /** Whether the open store sweeps on a background thread. */
    boolean inBackground();

    /** Whether everything written to the OS survives a crash. */
    boolean keepsAppendedData();

    /** Schedules a crash after the given number of operations; returns false if unsupported. */
    boolean crashAfter(int operations);

    /** Fails the next file write after the given number of bytes; returns false if unsupported. */
    boolean failNextWrite(int bytes);

    /** Cancels a pending write failure. */
    void clearWriteFault();

    /** Crashes the machine, if it has not crashed yet, and abandons the store. The seed determines what survives. */
    void crash(Stave store, long seed) throws IOException;

    /** Kills the process and abandons the store. Everything written to the OS remains, but unsynced. */
    void kill(Stave store) throws IOException;

    /** Blocks or releases the sealer, which a merge or a close must wait for. */
    void holdSealing(boolean hold);

    /** Called after a close; may simulate a power failure, depending on the seed. */
    void closed(long seed) throws IOException;

    /** Compares recovery from the keydir image, from hints and by scanning, on copies of the closed store. */
    void compareRecoveries(long now) throws IOException;

    void close() throws IOException;
}
