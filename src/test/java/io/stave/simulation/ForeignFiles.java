package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.simulation.Observation.Found;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * An operator mends a store with the files of a copy that has diverged from it (I21). Both have written records of the
 * same keys, versions and lengths. All of it happens on copies, so the run continues with the store as it was.
 */
final class ForeignFiles {

    private static final int VALUE_LENGTH = 100;
    private static final int BLOB_LENGTH = 600;

    private final Simulation run;
    private final Dice dice;
    private final List<Integer> keys = new ArrayList<>();
    private boolean blobs;

    ForeignFiles(Simulation run, Dice dice) {
        this.run = run;
        this.dice = dice;
    }

    void copyIn() {
        if (!run.repairs.quiesce(false)) {
            return;
        }
        for (int key = run.anyKey(dice), i = dice.upTo(4); i > 0 && key < run.keys.count(); i--) {
            keys.add(key++);
        }
        SimulatedDirectory own = run.host.copy();
        SimulatedDirectory other = run.host.copy();
        switch (dice.below(5)) {
            case 2 -> misplaceSegment(own);
            case 0 -> repairFromCheckpoint(own, other);
            case 1 -> updateCheckpoint(own, other);
            default -> copySegment(own, other);
        }
    }

    /** The damaged value, which may be a blob, has a twin in the other copy's checkpoint. */
    private void repairFromCheckpoint(SimulatedDirectory own, SimulatedDirectory other) {
        blobs = dice.oneIn(2);
        String file = diverge(own, 1, false);
        diverge(other, 2, false);
        SimulatedDirectory checkpoint = checkpoint(other, new SimulatedDirectory());
        run.log("damage " + file + ", and repair it from the checkpoint of a diverged copy");
        own.flip(file, Disks.indexOf(own, file, value(1)) + dice.below(VALUE_LENGTH));
        if (dice.oneIn(2)) {
            Disks.delete(own, "MANIFEST");
        }
        run.ledger.make(Check.FOREIGN_FILE, () -> {
            try {
                SimulatedRepair.run(
                        run.host.access(own),
                        run.host.access(new SimulatedDirectory()),
                        List.of(new Generation("other", run.host.access(checkpoint))),
                        plan -> {});
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            readOwnValues(own);
        });
    }

    /** A store that was rolled back must not replace the checkpoint with the writes that it has lost. */
    private void updateCheckpoint(SimulatedDirectory own, SimulatedDirectory other) {
        run.log("update the checkpoint of a diverged copy");
        diverge(other, 2, false);
        if (dice.oneIn(2)) {
            diverge(other, 2, true);
        }
        SimulatedDirectory checkpoint = checkpoint(other, new SimulatedDirectory());
        for (int i = dice.below(3); i > 0; i--) {
            diverge(own, 1, false);
        }
        if (dice.oneIn(2)) {
            diverge(own, 1, true);
        }
        List<String> before = Disks.list(checkpoint, ".seg");
        run.ledger.make(Check.FOREIGN_FILE, () -> {
            String refusal = assertThrows(IllegalArgumentException.class, () -> checkpoint(own, checkpoint))
                    .getMessage();
            assertTrue(refusal.contains("rolled back"), refusal);
            assertEquals(before, Disks.list(checkpoint, ".seg"));
        });
    }

    /** Only the operator can undo a rename, or a segment of another store, so a repair must change nothing. */
    private void misplaceSegment(SimulatedDirectory own) {
        String segment = diverge(own, 1, false);
        byte[] content = Disks.read(own, segment);
        if (dice.oneIn(2)) {
            run.log("rename " + segment);
            Disks.delete(own, segment);
            own.damage(SegmentNames.segment(SegmentNames.parse(segment).orElseThrow() + 1_000_000), content);
        } else {
            run.log("replace " + segment + " with a segment of another store");
            SimulatedDirectory other = new SimulatedDirectory();
            own.damage(segment, Disks.read(other, diverge(other, 2, false)));
        }
        List<String> before = Disks.list(own, ".seg");
        run.ledger.make(Check.FOREIGN_FILE, () -> {
            assertThrows(CorruptionException.class, () -> open(own).close());
            assertThrows(
                    CorruptionException.class,
                    () -> SimulatedRepair.run(run.host.access(own), run.host.access(new SimulatedDirectory())));
            assertEquals(before, Disks.list(own, ".seg"));
        });
    }

    private SimulatedDirectory checkpoint(SimulatedDirectory files, SimulatedDirectory into) {
        try (Stave store = open(files)) {
            StoreInternals.checkpoint(store, run.host.access(into));
        }
        return into;
    }

    private void copySegment(SimulatedDirectory own, SimulatedDirectory other) {
        String segment = diverge(own, 1, false);
        if (!segment.equals(diverge(other, 2, false))) {
            run.ledger.skip(Check.FOREIGN_FILE, "different names");
            return;
        }
        boolean asSpare = dice.oneIn(2);
        run.log("copy " + segment + " of a diverged copy " + (asSpare ? "next to a damaged merge of it" : "over it"));
        if (asSpare) {
            String output = diverge(own, 0, true);
            if (output.isEmpty()) {
                run.ledger.skip(Check.FOREIGN_FILE, "compressed values");
                return;
            }
            own.flip(output, Disks.indexOf(own, output, value(1)) + dice.below(VALUE_LENGTH));
        }
        own.damage(segment, Disks.read(other, segment));
        run.ledger.make(Check.FOREIGN_FILE, () -> {
            readOwnValues(own.afterCrash(CrashState.everything()));
            try {
                SimulatedRepair.run(run.host.access(own), run.host.access(new SimulatedDirectory()));
            } catch (CorruptionException e) {
                return; // it has refused the file
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            readOwnValues(own);
        });
    }

    private byte[] value(int copy) {
        ByteBuffer value = ByteBuffer.allocate(blobs ? BLOB_LENGTH : VALUE_LENGTH);
        Dice same = new Dice(copy);
        while (value.hasRemaining()) {
            value.put((byte) same.below(256)); // incompressible, so that it is stored as it is
        }
        return value.array();
    }

    private Stave open(SimulatedDirectory files) {
        Options options =
                Configuration.plainOptions().mergePolicy(MergePolicy.manual()).blobThreshold(BLOB_LENGTH - 1);
        return Engine.open(run.host.access(files), options, run.host.settings());
    }

    /** Writes the values of a copy twice, or merges them. Returns the segment that shows them, or nothing. */
    private String diverge(SimulatedDirectory files, int copy, boolean merges) {
        try (Stave store = open(files)) {
            if (merges) {
                store.merge();
            } else {
                store.put(run.keys.key(keys.get(0)), new byte[1]); // garbage, for the merge
                keys.forEach(key -> store.put(run.keys.key(key), value(copy)));
            }
        }
        return Disks.list(files, blobs ? ".blob" : ".seg").stream()
                .filter(name -> Disks.indexOf(files, name, value(merges ? 1 : copy)) >= 0)
                .reduce((older, newer) -> newer)
                .orElse("");
    }

    /** Refusing the store or a key is right too. */
    private void readOwnValues(SimulatedDirectory files) {
        try (Stave store = open(files)) {
            for (boolean merged : new boolean[] {false, true}) {
                for (int key : keys) {
                    readOwnValue(store, key);
                }
                if (!merged) {
                    store.merge();
                }
            }
        } catch (CorruptionException e) {
            run.log("refused: " + e.getMessage());
        }
    }

    private void readOwnValue(Stave store, int key) {
        try {
            Found found = Found.of(run.lie.apply(store).get(run.keys.key(key)));
            if (found != null && !Arrays.equals(found.bytes(), value(1))) {
                throw new AssertionError("key " + key + " has the value of another copy");
            }
        } catch (CorruptionException e) {
            run.log("key " + key + " is damaged");
        }
    }
}
