package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Settings;
import io.stave.compare.peer.Store;
import io.stave.compare.peer.WriteMethod;
import java.nio.file.Path;

/**
 * The parameters of a workload in its child process.
 *
 * @param peer the store under test
 * @param way the bulk write method
 * @param directory the store's directory
 * @param keyCount the number of keys loaded, or to be loaded
 * @param valueBytes the length of every value
 * @param seconds the duration of timed workloads
 * @param seed the seed for values and the order of operations
 * @param memoryBytes the memory limit of the measured processes, or 0 for none
 */
public record Context(
        Peer peer,
        WriteMethod way,
        Path directory,
        long keyCount,
        int valueBytes,
        double seconds,
        long seed,
        long memoryBytes) {
    /** The same with another number of keys. */
    Context withKeys(long count) {
        return new Context(peer, way, directory, count, valueBytes, seconds, seed, memoryBytes);
    }

    /** The same in another directory. */
    Context in(Path elsewhere) {
        return new Context(peer, way, elsewhere, keyCount, valueBytes, seconds, seed, memoryBytes);
    }

    Values values() {
        return new Values(seed, valueBytes);
    }

    Store open(Mode mode, boolean crashed) throws Exception {
        return peer.open(directory, new Settings(mode, keyCount, Keys.BYTES, valueBytes, crashed, memoryBytes));
    }

    /** Bytes of keys and values of the loaded store. */
    double liveBytes() {
        return (double) keyCount * (Keys.BYTES + valueBytes);
    }
}
