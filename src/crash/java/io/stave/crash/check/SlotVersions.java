package io.stave.crash.check;

import java.util.HashMap;
import java.util.Map;

/**
 * Checks the versions that clients see for the keys of one slot. They must increase with each write, and each must
 * identify one value of a key.
 */
public final class SlotVersions {

    private record Version(String key, long number) {}

    private record Written(String key, long value) {}

    private final Map<Version, Long> values = new HashMap<>();
    private final Map<Written, Long> versions = new HashMap<>();
    private final Map<String, Long> ofKeys = new HashMap<>();
    private long highest;

    /** The highest version that somebody was told; to be asked before a write begins. */
    public synchronized long highest() {
        return highest;
    }

    /** The highest version that a key is known to have had; to be asked before a read begins. */
    public synchronized long highest(String key) {
        return ofKeys.getOrDefault(key, 0L);
    }

    /**
     * Judges the version that a write was given.
     *
     * @param before the highest one when it began
     */
    public synchronized void wrote(String key, long value, long version, long before) {
        if (version <= before) {
            throw new AssertionError(key + " was given version " + version + " after version " + before);
        }
        know(key, value, version);
    }

    /**
     * Judges the version that a reader was told.
     *
     * @param before the highest one of the key when the read began; 0 if it may have been an old one
     */
    public synchronized void read(String key, long value, long version, long before) {
        if (version < before) {
            throw new AssertionError(
                    KeyHistory.STALE + key + " is shown with version " + version + " after version " + before);
        }
        know(key, value, version);
    }

    private void know(String key, long value, long version) {
        Long other = values.putIfAbsent(new Version(key, version), value);
        if (other != null && other != value) {
            throw new AssertionError(key + " had version " + version + " twice, with " + other + " and " + value);
        }
        Long earlier = value == KeyHistory.ABSENT ? null : versions.putIfAbsent(new Written(key, value), version);
        if (earlier != null && earlier != version) {
            throw new AssertionError(
                    key + " was given " + value + " twice, as versions " + earlier + " and " + version);
        }
        ofKeys.merge(key, version, Math::max);
        highest = Math.max(highest, version);
    }
}
