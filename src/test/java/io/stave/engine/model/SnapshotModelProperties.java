package io.stave.engine.model;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.ChosenKeydir;
import io.stave.engine.support.Silence;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;
import net.jqwik.api.Tag;

/**
 * Property tests: every open snapshot returns exactly the entries as of its creation, despite writes, merges and rolls.
 */
@Tag("proof")
class SnapshotModelProperties {

    private static final Options OPTIONS = ChosenKeydir.in(
            Options.defaults().segmentLength(4096).durability(Durability.OS).mergePolicy(MergePolicy.manual()));

    static {
        Silence.enable();
    }

    @Property(shrinking = ShrinkingMode.OFF)
    void snapshotContentsNeverChange(@ForAll long seed) throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        TestClock clock = new TestClock(1000);
        try (Stave store = Engine.open(directory, OPTIONS.clock(clock), true)) {
            new SnapshotModel(store, clock, true, seed).run(200);
            store.merge();
            store.put(new byte[] {1}, new byte[0]); // goes to the preallocated segment, if there is one
            long segments = directory.list().stream()
                    .filter(name -> name.endsWith(".seg"))
                    .count();
            assertEquals(store.stats().segments().size(), segments, "files pinned by closed snapshots are deleted");
        }
        assertEquals(List.of(), directory.leaks());
    }

    @Property(shrinking = ShrinkingMode.OFF)
    void snapshotContentsNeverChangeWithBackgroundThreads(@ForAll long seed) {
        SimulatedDirectory directory = new SimulatedDirectory();
        TestClock clock = new TestClock(1000);
        try (Stave store = Engine.open(directory, OPTIONS.clock(clock), false)) {
            new SnapshotModel(store, clock, false, seed).run(300);
        }
        assertEquals(List.of(), directory.leaks());
    }
}
