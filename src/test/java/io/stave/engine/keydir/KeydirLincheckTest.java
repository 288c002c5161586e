package io.stave.engine.keydir;

import io.stave.TimedStress;
import org.jetbrains.lincheck.datastructures.IntGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;
import org.jetbrains.lincheck.datastructures.StressOptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Checks that the keydir is linearizable.
 *
 * <p>Only stress mode is used. The model checker of Lincheck 3.7 rejects var handles on byte buffers, and it assumes
 * sequential consistency, which a sequence lock must not rely on.
 */
@Param(name = "key", gen = IntGen.class, conf = "0:5")
@Param(name = "place", gen = IntGen.class, conf = "0:2")
@Tag("proof")
public class KeydirLincheckTest {

    private final KeyDirectory keydir = ChosenKeydir.empty(new HeapMemory());

    /** Starts with a run of occupied slots, so that puts and removals move other entries. */
    public KeydirLincheckTest() {
        for (int i = 1; i < 6; i += 2) {
            keydir.put(high(i), i, fingerprint(i), 0, 0, 1, 0, new Location());
        }
    }

    @Operation
    public String find(@Param(name = "key") int key) {
        Location location = new Location();
        return keydir.find(high(key), key, fingerprint(key), location) ? location.toString() : "absent";
    }

    @Operation
    public String put(@Param(name = "key") int key, @Param(name = "place") int place) {
        Location previous = new Location();
        return keydir.put(high(key), key, fingerprint(key), place, place, 1 + place, place, previous)
                ? previous.toString()
                : "absent";
    }

    @Operation
    public String remove(@Param(name = "key") int key) {
        Location previous = new Location();
        return keydir.remove(high(key), key, fingerprint(key), previous) ? previous.toString() : "absent";
    }

    @Operation
    public boolean removeIf(@Param(name = "key") int key, @Param(name = "place") int place) {
        return keydir.removeIf(high(key), key, fingerprint(key), place, place, new Location());
    }

    @Operation
    public boolean replace(
            @Param(name = "key") int key, @Param(name = "place") int place, @Param(name = "place") int newPlace) {
        return keydir.replace(high(key), key, fingerprint(key), place, place, newPlace, newPlace, 1 + newPlace);
    }

    private static Key fingerprint(int key) {
        return new Fingerprints.Key(high(key), key);
    }

    /** All keys share a home slot, and pairs of them share their high word. */
    private static long high(int key) {
        return (5L << 56) + key / 2;
    }

    @Test
    void operationsAreLinearizableUnderStress() {
        TimedStress.check(
                new StressOptions()
                        .threads(3)
                        .actorsPerThread(4)
                        .actorsBefore(2)
                        .actorsAfter(2)
                        .iterations(20),
                ChosenKeydir.isCompact() ? 2_000 : 400,
                KeydirLincheckTest.class);
    }
}
