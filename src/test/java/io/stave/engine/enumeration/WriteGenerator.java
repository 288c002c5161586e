package io.stave.engine.enumeration;

import io.stave.Batch;
import io.stave.WriteOptions;
import io.stave.engine.model.History.Change;
import io.stave.engine.model.Keys;
import io.stave.engine.support.TestClock;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;

/** Generates writes whose values are unique and whose lengths depend on the seed. */
final class WriteGenerator {

    /** Shorter values get exactly the requested length. */
    private static final int SHORT = 8;

    private final TestClock clock;
    private final SplittableRandom random;
    private int made;
    private boolean compressible;

    WriteGenerator(TestClock clock, long seed) {
        this.clock = clock;
        this.random = new SplittableRandom(seed);
    }

    /**
     * Returns a put of {@code length} bytes, give or take an eighth, that expires after {@code ttl} milliseconds, or
     * never if that is 0.
     */
    Change put(int key, int length, int ttl) {
        if (key == ScriptedStore.FRESH) {
            throw new IllegalArgumentException("key " + key + " is reserved for RecoveryChecker");
        }
        int about = length < SHORT ? length : length - length / 8 + random.nextInt(length / 4 + 1);
        byte[] value = compressible ? Keys.text(++made, about) : Keys.value(++made, about);
        return new Change(key, value, ttl == 0 ? 0 : clock.millis() + ttl);
    }

    /** Makes all later values compressible. */
    void useCompressibleValues() {
        compressible = true;
    }

    /** Returns a delete. */
    static Change gone(int key) {
        return new Change(key, null);
    }

    static Batch batch(List<Change> changes) {
        return add(changes, new Batch());
    }

    static Batch add(List<Change> changes, Batch batch) {
        for (Change change : changes) {
            if (change.value() == null) {
                batch.delete(Keys.key(change.key()));
            } else {
                WriteOptions options = WriteOptions.defaults();
                batch.put(
                        Keys.key(change.key()),
                        value(change),
                        change.expiry() == 0 ? options : options.expiry(Instant.ofEpochMilli(change.expiry())));
            }
        }
        return batch;
    }

    static byte[] value(Change change) {
        return Objects.requireNonNull(change.value());
    }

    /** Describes a put. */
    static String show(Change change) {
        return "key " + change.key() + ", " + value(change).length + " bytes"
                + (change.expiry() == 0 ? "" : " until " + change.expiry());
    }
}
