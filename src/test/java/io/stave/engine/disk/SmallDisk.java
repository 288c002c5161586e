package io.stave.engine.disk;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.io.SimulatedDirectory;
import java.nio.ByteBuffer;

/** Fills small simulated volumes with numbered keys. */
final class SmallDisk {

    static final Options AUTOMATIC = Options.defaults().durability(Durability.OS);
    static final Options MANUAL = AUTOMATIC.mergePolicy(MergePolicy.manual());
    static final byte[] VALUE = new byte[10_000];

    private SmallDisk() {}

    static SimulatedDirectory of(long capacity) {
        SimulatedDirectory disk = new SimulatedDirectory();
        disk.capacity(capacity);
        return disk;
    }

    static byte[] key(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }

    static Batch batch(int from, int count) {
        Batch batch = new Batch();
        for (int i = 0; i < count; i++) {
            batch.put(key(from + i), VALUE);
        }
        return batch;
    }

    /** Applies batches until one is refused, and returns the first key that was not written. */
    static int fill(Stave store, int from, int perBatch) {
        for (int next = from; ; next += perBatch) {
            try {
                store.apply(batch(next, perBatch));
            } catch (StoreFullException e) {
                return next;
            }
        }
    }
}
