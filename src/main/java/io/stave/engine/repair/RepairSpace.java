package io.stave.engine.repair;

import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.segments.Quarantine;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** Handles a full disk during a repair. The files that it replaces stay in quarantine, and so free nothing. */
final class RepairSpace {

    /** For the MANIFEST and the next open. Hints are written only if they fit. */
    private static final long MAX_MARGIN = 4 << 20;

    /** An open deletes a file of this name. */
    private static final String TRIAL_FILE = SegmentNames.segment(0) + ".tmp";

    private static final int TRIAL_CHUNK = 1 << 20;

    private RepairSpace() {}

    /**
     * Deletes the reserve file, which the next open allocates again. A repair that may not fit even then leaves it,
     * since a store without any room cannot be opened and emptied.
     */
    static void borrowReserve(StoreDirectory store, RepairPlan plan) {
        try {
            if (!plan.isEmpty() && store.exists(StoreFiles.RESERVE) && fitsWithReserve(store, plan)) {
                store.delete(StoreFiles.RESERVE);
            }
        } catch (IOException e) {
            // The repair may fit without it, and otherwise reports the full disk.
        }
    }

    /**
     * Returns how many bytes must be freed for the files that the repair writes, after it has taken the reserve.
     * Without hard links, the copies in quarantine need more.
     */
    static long missingBytes(StoreDirectory store, RepairPlan plan) throws IOException {
        Need need = need(store, plan);
        return Math.max(0, need.bytes + need.margin - store.usableBytes());
    }

    /** What a repair writes in addition to the length of the reserve. */
    private record Need(long bytes, long margin) {}

    private static Need need(StoreDirectory store, RepairPlan plan) throws IOException {
        long written = maxSegmentAndBlobBytes(store, plan);
        long reserve = length(store, StoreFiles.RESERVE);
        return new Need(written - reserve, Math.min(MAX_MARGIN, Math.max(written, reserve) / 4));
    }

    private static boolean fitsWithReserve(StoreDirectory store, RepairPlan plan) throws IOException {
        Need need = need(store, plan);
        // Half of the margin allows for an operator who has freed a rounded figure.
        long trial = need.bytes + need.margin / 2;
        return trial <= store.usableBytes() || (trial <= store.freeBytes() && canWrite(store, trial));
    }

    /** No file system reports whether this process may use the blocks that are reserved for root, so this tries it. */
    private static boolean canWrite(StoreDirectory store, long bytes) throws IOException {
        byte[] incompressible = new byte[TRIAL_CHUNK];
        new Random(0).nextBytes(incompressible);
        store.delete(TRIAL_FILE);
        try (WritableFile file = store.create(TRIAL_FILE)) {
            for (long at = 0; at < bytes; at += TRIAL_CHUNK) {
                file.write(ByteBuffer.wrap(incompressible, 0, (int) Math.min(TRIAL_CHUNK, bytes - at)), at);
            }
            file.force();
            return true;
        } catch (NoSpaceException e) {
            return false;
        } finally {
            store.delete(TRIAL_FILE);
        }
    }

    /**
     * Returns the space of a repair that has run out of it before its commit, so that the store can still be emptied.
     *
     * @param written files that no MANIFEST lists
     */
    static void giveBack(
            StoreDirectory store,
            @Nullable StoreDirectory quarantine,
            RepairPlan plan,
            List<String> written,
            NoSpaceException failure) {
        try {
            for (String name : written) {
                store.delete(name);
            }
            if (quarantine != null) {
                new Quarantine(store, quarantine).release(filesInUse(plan));
            }
        } catch (IOException e) {
            failure.addSuppressed(e);
        }
    }

    /**
     * The files in quarantine that the store goes on using. An open may delete the others, such as unlisted segments.
     */
    private static List<String> filesInUse(RepairPlan plan) {
        List<String> names = new ArrayList<>();
        plan.copies().forEach(copy -> names.add(copy.file()));
        for (Damage damage : plan.ownDamages()) {
            names.add(damage.file());
            names.add(HintFile.name(damage.segment().id()));
        }
        return names;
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
