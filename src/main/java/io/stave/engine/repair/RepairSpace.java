package io.stave.engine.repair;

import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;

/** Makes room for a repair on a full disk. The files that it replaces stay in quarantine, and so free nothing. */
final class RepairSpace {

    private RepairSpace() {}

    /**
     * Deletes the reserve file, which the next open allocates again. A repair that may not fit even then leaves it,
     * since a store without any room cannot be opened and emptied.
     */
    static void borrowReserve(StoreDirectory store, RepairPlan plan) {
        try {
            long reserve = plan.isEmpty() ? 0 : length(store, StoreFiles.RESERVE);
            // The last quarter is for hints, the MANIFEST and the next open.
            if (reserve > 0 && maxSegmentAndBlobBytes(store, plan) <= store.usableBytes() + reserve / 4 * 3) {
                store.delete(StoreFiles.RESERVE);
            }
        } catch (IOException e) {
            // The repair may fit without it, and otherwise reports the full disk.
        }
    }

    private static long maxSegmentAndBlobBytes(StoreDirectory store, RepairPlan plan) throws IOException {
        long bytes = 0;
        for (Copy copy : plan.copies()) {
            try (ReadableFile content = copy.content().open()) {
                bytes += content.length();
            }
        }
        for (Damage damage : plan.damages()) {
            Generation backup = damage.backup();
            bytes += Math.min(damage.end(), length(backup == null ? store : backup.files(), damage.file()));
        }
        return bytes;
    }

    private static long length(StoreDirectory directory, String name) throws IOException {
        if (!directory.exists(name)) {
            return 0;
        }
        try (ReadableFile file = directory.open(name)) {
            return file.length();
        }
    }
}
