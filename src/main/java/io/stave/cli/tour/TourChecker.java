package io.stave.cli.tour;

import io.stave.Entry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Verifies the store during the crash-recovery demo: compares it, byte for byte, with the acknowledged writes and the
 * source files. Tolerates source files that change meanwhile.
 */
final class TourChecker {

    /** Reads the source files. */
    interface SourceFiles {
        byte[] read(TourFile file) throws IOException;
    }

    /**
     * The result of one check.
     *
     * @param moment a label for the stage of the tour
     * @param acknowledged files that must be present, because their last acknowledged write was a put
     * @param found how many of those have the right contents and version
     * @param deleted files that must be absent, because their delete was acknowledged
     * @param absent how many of those are absent
     * @param inFlight files with an unacknowledged write, for which both the old and the new state are valid
     * @param changedOnDisk files that were stored correctly but whose source has changed since
     * @param losses files in an invalid state
     */
    record CheckResult(
            String moment,
            int acknowledged,
            int found,
            int deleted,
            int absent,
            int inFlight,
            int changedOnDisk,
            List<Loss> losses) {}

    /**
     * A file in an invalid state.
     *
     * @param name the file name, or a label if no single file is at fault
     * @param what a description of the problem
     */
    record Loss(String name, String what) {}

    private final TourPlan plan;
    private final AckLog log;
    private final Function<byte[], @Nullable Entry> store;
    private final SourceFiles disk;
    private final List<Loss> losses = new ArrayList<>();
    private int acknowledged;
    private int found;
    private int deleted;
    private int absent;
    private int inFlight;
    private int changedOnDisk;
    private int present;

    /** Creates a single-use checker. {@code store} returns a key's entry, or null if it is absent. */
    TourChecker(TourPlan plan, AckLog log, Function<byte[], @Nullable Entry> store, SourceFiles disk) {
        this.plan = plan;
        this.log = log;
        this.store = store;
        this.disk = disk;
    }

    /**
     * Checks every file in the plan.
     *
     * @param moment a label for this check
     * @param keys the key count that the store reports
     * @param progress receives the number of files checked
     */
    CheckResult run(String moment, long keys, IntConsumer progress) {
        for (int file = 0; file < plan.files().size(); file++) {
            checkFile(file);
            progress.accept(file + 1);
        }
        // Check the count only if nothing else is wrong, so that a missing file is not reported twice.
        if (losses.isEmpty() && keys != present) {
            losses.add(new Loss("the key count", "is " + keys + ", but " + present + " keys were found"));
        }
        return new CheckResult(moment, acknowledged, found, deleted, absent, inFlight, changedOnDisk, losses);
    }

    private void checkFile(int file) {
        Entry entry = store.apply(plan.files().get(file).key());
        if (entry != null) {
            present++;
        }
        Ack ack = log.last(file);
        if (ack == null) {
            changedOnDisk++; // the source vanished before it was put
            if (entry != null) {
                recordLoss(file, "is present, though it was never put");
            }
        } else if (log.inFlight(file)) {
            inFlight++;
            if (!isAsAcknowledged(file, ack, entry) && !isAsChanged(file, ack, entry)) {
                recordLoss(file, ack, entry);
            }
        } else if (ack.kind() == Ack.Kind.DELETE) {
            deleted++;
            if (entry == null) {
                absent++;
            } else {
                recordLoss(file, "has reappeared, though its delete was acknowledged");
            }
        } else {
            acknowledged++;
            if (isAsAcknowledged(file, ack, entry)) {
                found++;
            } else {
                recordLoss(file, ack, entry);
            }
        }
    }

    /** Returns whether the entry matches the last acknowledged write. */
    private boolean isAsAcknowledged(int file, Ack ack, @Nullable Entry entry) {
        if (entry == null || entry.version() != ack.version()) {
            return false;
        }
        if (Arrays.equals(entry.value(), expected(file, ack.kind()))) {
            return true;
        }
        boolean changed = TourFile.checksum(entry.value()) == ack.checksum();
        changedOnDisk += changed ? 1 : 0;
        return changed;
    }

    /** Returns whether the in-flight write took effect without being acknowledged. */
    private boolean isAsChanged(int file, Ack ack, @Nullable Entry entry) {
        if (plan.roles().get(file) == TourPlan.Role.DELETE) {
            return entry == null;
        }
        if (entry == null || entry.version() <= ack.version()) {
            return false;
        }
        byte[] now = expected(file, Ack.Kind.OVERWRITE);
        if (Arrays.equals(entry.value(), now)) {
            return true;
        }
        // Without an ack there is no checksum to compare with. Accept the value if the source has changed since the
        // draft was written.
        boolean changed = now == null || TourFile.checksum(TourFile.draft(now)) != ack.checksum();
        changedOnDisk += changed ? 1 : 0;
        return changed;
    }

    /** Returns the expected value according to the source file, or null if that is no longer readable. */
    private byte @Nullable [] expected(int file, Ack.Kind kind) {
        try {
            byte[] bytes = disk.read(plan.files().get(file));
            boolean draft = kind == Ack.Kind.PUT && plan.roles().get(file) == TourPlan.Role.OVERWRITE;
            return draft ? TourFile.draft(bytes) : bytes;
        } catch (IOException e) {
            return null;
        }
    }

    private void recordLoss(int file, Ack ack, @Nullable Entry entry) {
        if (entry == null) {
            String verb = ack.kind() == Ack.Kind.OVERWRITE ? "overwrite" : "put";
            recordLoss(file, "is missing, though its " + verb + " was acknowledged");
        } else if (entry.version() < ack.version()) {
            recordLoss(file, "is at version " + entry.version() + ", though " + ack.version() + " was acknowledged");
        } else if (entry.version() > ack.version()) {
            recordLoss(file, "is at version " + entry.version() + ", but the last write was " + ack.version());
        } else {
            recordLoss(file, difference(entry.value(), expected(file, ack.kind())));
        }
    }

    private void recordLoss(int file, String what) {
        losses.add(new Loss(plan.files().get(file).name(), what));
    }

    private static String difference(byte[] value, byte @Nullable [] expected) {
        if (expected == null) {
            return "holds a value that was never put";
        }
        return value.length != expected.length
                ? "holds " + value.length + " bytes instead of " + expected.length
                : "differs at byte " + Arrays.mismatch(value, expected);
    }
}
