package io.stave.simulation;

import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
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

    private final Simulation run;
    private final Dice dice;
    private final List<Integer> keys = new ArrayList<>();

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
        ByteBuffer value = ByteBuffer.allocate(VALUE_LENGTH);
        Dice same = new Dice(copy);
        while (value.hasRemaining()) {
            value.put((byte) same.below(256)); // incompressible, so that it is stored as it is
        }
        return value.array();
    }

    private Stave open(SimulatedDirectory files) {
        Options options = Configuration.plainOptions().mergePolicy(MergePolicy.manual());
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
        return Disks.list(files, ".seg").stream()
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
