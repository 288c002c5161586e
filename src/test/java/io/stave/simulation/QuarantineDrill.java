package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.WriteOptions;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;

/** A repair keeps each file that it replaces, also next to those of earlier repairs and interrupted attempts (I20). */
final class QuarantineDrill {

    private static final int KEYS = 4;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private QuarantineDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            QuarantineDrill drill = new QuarantineDrill(run, dice, side);

            run.ledger.make(Check.REPAIR_REPORT, drill::keepAll);
        }
    }

    private void keepAll() {
        int kind = run.inTurn(3, dice);
        boolean copies = run.either(dice);
        side.options = side.options.segmentLength(4 << 20).blobThreshold(4 << 20);
        side.open();
        side.put(0, new byte[run.either(dice) ? 100 : 1_200_000], WriteOptions.defaults());
        side.put(1, 100);
        side.close();
        Stored victim = side.newest(1);
        victim.damageIn(side.files);
        String name = victim.file();
        byte[] damaged = Disks.read(side.files, name);
        byte[] earlier = Arrays.copyOf(damaged, victim.end());
        SimulatedDirectory files = side.copy();
        SimulatedDirectory quarantine = files.subdirectory("quarantine");
        if (copies) {
            quarantine.refuseLinks();
        }
        Map<String, ByteBuffer> expected = new TreeMap<>(Map.of(name, ByteBuffer.wrap(damaged)));
        if (kind == 0) {
            run.log("an interrupted attempt has copied a part");
            quarantine.damage(name, Arrays.copyOf(earlier, earlier.length - 50));
        } else {
            run.log("earlier repairs have kept " + kind + " other files of that name");
            earlier[earlier.length - 1]++;
            quarantine.damage(name, earlier);
            expected.put(name + "." + kind, ByteBuffer.wrap(earlier));
        }
        if (kind == 2) {
            quarantine.damage(name + ".1", new byte[1]);
            expected.put(name + ".1", ByteBuffer.wrap(new byte[1]));
        }
        new Repairer(run, side).repair(files);
        Map<String, ByteBuffer> kept = Disks.contents(quarantine.afterCrash(CrashState.syncedOnly()));
        kept.keySet().removeIf(other -> !other.startsWith(name));
        assertEquals(expected, kept);
    }
}
