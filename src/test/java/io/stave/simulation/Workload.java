package io.stave.simulation;

import io.stave.engine.model.Keys;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Chooses the keys and values of writes. */
final class Workload {

    private final Simulation run;
    private final Configuration configuration;

    /** The key and hash of each value so far. */
    private final Set<List<Integer>> written = new HashSet<>();

    private int head;
    private int tail;
    private int step;

    Workload(Simulation run) {
        this.run = run;
        this.configuration = run.configuration;
    }

    /** A step that is repeated writes other values of the same lengths. */
    void beginStep(int index) {
        step = index;
    }

    int key(Dice dice) {
        return switch (configuration.access()) {
            case UNIFORM -> run.anyKey(dice);
            case HOT -> dice.upTo(run.keys.count()) - 1;
            case SEQUENTIAL -> dice.oneIn(10) ? run.anyKey(dice) : tail++ % run.keys.count();
        };
    }

    /** Prefers a key that is present. */
    int presentKey(Dice dice) {
        int key = key(dice);
        for (int i = 0; i < 20 && run.history.current()[key] == null; i++) {
            key = run.anyKey(dice);
        }
        return key;
    }

    Effect.Put put(Dice dice) {
        return put(key(dice), dice);
    }

    Effect.Put put(int key, Dice dice) {
        return put(key, bytes(dice), expiry(dice));
    }

    Effect.Put put(int key, byte[] bytes, long expiry) {
        written.add(List.of(key, Arrays.hashCode(bytes)));
        return new Effect.Put(key, bytes, expiry);
    }

    Effect.Delete delete(Dice dice) {
        boolean inOrder = configuration.access() == Configuration.Access.SEQUENTIAL && head < tail;
        return new Effect.Delete(inOrder ? head++ % run.keys.count() : key(dice));
    }

    Effect.Drop drop(Dice dice) {
        int key = configuration.access() == Configuration.Access.SEQUENTIAL && dice.oneIn(2)
                ? Math.max(0, tail - 1) % run.keys.count()
                : key(dice);
        return new Effect.Drop(dice.oneIn(20) ? run.keys.spaceOf(key) : run.keys.around(key, dice));
    }

    Effect any(Dice dice) {
        int choice = dice.below(10);
        return choice < 6 ? put(dice) : choice == 6 && run.includes(Operation.DROP) ? drop(dice) : delete(dice);
    }

    byte[] bytes(Dice dice) {
        int number = dice.below(1 << 30) + Math.abs(step);
        int typical = configuration.valueLength();
        int length = dice.oneIn(10) ? dice.upTo(4 * typical) - 1 : typical / 2 + dice.below(typical);
        return switch (configuration.content()) {
            case RANDOM -> Keys.value(number, length);
            case COMPRESSIBLE -> Keys.text(number, length);
            case SIMILAR ->
                ByteBuffer.allocate(typical).putInt(typical / 8, number).array();
        };
    }

    long expiry(Dice dice) {
        return dice.below(100) < configuration.expiringPercent()
                ? run.millis() + dice.upTo(dice.oneIn(4) ? 100_000_000 : 20_000) - 3
                : Value.NO_EXPIRY;
    }

    boolean wasWritten(int key, byte[] bytes) {
        return written.contains(List.of(key, Arrays.hashCode(bytes)));
    }
}
