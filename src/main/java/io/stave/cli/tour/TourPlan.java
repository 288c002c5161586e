package io.stave.cli.tour;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/**
 * The workload of the crash-recovery demo: which files are kept, overwritten or deleted, and in what order.
 * Deterministic.
 *
 * @param segmentLength the store's segment length in bytes
 * @param files in the order of their initial puts
 * @param roles what happens to each file afterwards
 * @param changes indexes of the files to overwrite or delete, in execution order
 */
record TourPlan(long segmentLength, List<TourFile> files, List<Role> roles, List<Integer> changes) {

    /** What happens to a file after its initial put. */
    enum Role {
        /** Stored with its real contents and left unchanged. */
        KEEP,
        /** Stored as a draft, then overwritten with its real contents. */
        OVERWRITE,
        /** Stored with its real contents, then deleted. */
        DELETE
    }

    private static final long SEED = 20_260_101L;
    private static final int DELETE_ONE_IN = 10;

    private static final long MIN_SEGMENT_LENGTH = 4 << 10;
    private static final long MAX_SEGMENT_LENGTH = 1 << 30;
    private static final int MIN_SEGMENTS = 8;

    TourPlan {
        files = List.copyOf(files);
        roles = List.copyOf(roles);
        changes = List.copyOf(changes);
    }

    /** Plans to overwrite half of the files and delete a tenth, chosen at random with a fixed seed. */
    static TourPlan of(TourInput input) {
        List<TourFile> files = input.files();
        int count = files.size();
        int overwrites = (count + 1) / 2;
        int deletes = count < 2 ? 0 : Math.max(1, count / DELETE_ONE_IN);
        List<Role> roles = new ArrayList<>(Collections.nCopies(count, Role.KEEP));
        Collections.fill(roles.subList(0, overwrites), Role.OVERWRITE);
        Collections.fill(roles.subList(overwrites, overwrites + deletes), Role.DELETE);
        Random random = new Random(SEED);
        Collections.shuffle(roles, random);
        List<Integer> changes = new ArrayList<>();
        for (int file = 0; file < count; file++) {
            if (roles.get(file) != Role.KEEP) {
                changes.add(file);
            }
        }
        Collections.shuffle(changes, random);
        return new TourPlan(segmentLength(input.bytes()), files, roles, changes);
    }

    /** Returns a power of two that yields about 8 to 16 segments, enough to demonstrate a merge. */
    static long segmentLength(long inputBytes) {
        long written = inputBytes + inputBytes / 2;
        long length = Long.highestOneBit(Math.max(1, written / MIN_SEGMENTS));
        return Math.max(MIN_SEGMENT_LENGTH, Math.min(MAX_SEGMENT_LENGTH, length));
    }

    int count(Role role) {
        return Collections.frequency(roles, role);
    }

    /** Returns a file's initial put, which writes a draft if the file will be overwritten. */
    TourWrite put(int file) {
        return new TourWrite(Ack.Kind.PUT, file, files.get(file), roles.get(file) == Role.OVERWRITE);
    }

    /** Returns the planned overwrite or delete of a file. */
    TourWrite change(int file) {
        Ack.Kind kind = roles.get(file) == Role.DELETE ? Ack.Kind.DELETE : Ack.Kind.OVERWRITE;
        return new TourWrite(kind, file, files.get(file), false);
    }
}
