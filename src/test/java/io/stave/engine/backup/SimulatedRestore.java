package io.stave.engine.backup;

import io.stave.CheckpointReport;
import io.stave.engine.common.Failures;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import java.io.IOException;

/** Runs the steps of {@link Restore#run} on simulated directories. */
public final class SimulatedRestore {

    private SimulatedRestore() {}

    public static CheckpointReport run(StoreDirectory checkpoint, StoreDirectory target) {
        try {
            return Restore.copy(checkpoint, Restore.verified(checkpoint), target, Platform.nanoTime());
        } catch (IOException e) {
            throw Failures.translate("restoring", e);
        }
    }
}
