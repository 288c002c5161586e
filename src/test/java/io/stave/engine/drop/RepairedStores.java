package io.stave.engine.drop;

import io.stave.Stave;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SimulatedRepair;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Fixtures for the tests that damage a store with drops, and repair it. */
abstract class RepairedStores extends DropStores {

    /** Writes the keys {@code a…}, and in the next open drops them between two puts. The drop stays unfinished. */
    Drop dropBetweenPuts() throws IOException {
        try (Stave store = open()) {
            fill(store, "a", 20, 100);
        }
        try (Stave store = open()) {
            store.dropPrefix(bytes("z")); // starts the segment
            store.put(bytes("before"), new byte[50]);
            store.dropPrefix(bytes("a"));
            store.put(bytes("behind"), new byte[50]);
        }
        return ManifestFile.read(disk).unfinishedDrops().get(1);
    }

    static void flip(SimulatedDirectory store, long segment, long offset) throws IOException {
        byte[] content = store.content(SegmentNames.segment(segment));
        content[(int) offset] ^= 1;
        store.damage(SegmentNames.segment(segment), content);
    }

    /** Returns the offset of the first occurrence of a key, or -1. */
    static int offsetOf(SimulatedDirectory store, long segment, String key) throws IOException {
        return new String(store.content(SegmentNames.segment(segment)), StandardCharsets.ISO_8859_1).indexOf(key);
    }

    static void loseHint(SimulatedDirectory store, long segment) throws IOException {
        store.delete(HintFile.name(segment));
    }

    static RepairPlan repair(SimulatedDirectory store) throws IOException {
        return SimulatedRepair.run(store, new SimulatedDirectory());
    }

    static RepairPlan rebuild(SimulatedDirectory store) throws IOException {
        store.delete(ManifestFile.NAME);
        return repair(store);
    }

    static List<String> keysAfterOpen(SimulatedDirectory store) {
        try (Stave opened = open(store, OPTIONS)) {
            return keys(opened);
        }
    }
}
