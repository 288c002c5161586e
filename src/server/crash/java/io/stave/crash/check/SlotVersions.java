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

    /** Returns the highest version reported to any client. Call it before starting a write. */
    public synchronized long highest() {
        return highest;
    }

    /** Returns the highest version that a key is known to have had. Call it before starting a read. */
    public synchronized long highest(String key) {
        return ofKeys.getOrDefault(key, 0L);
    }

    /**
     * Checks the version assigned to a write.
     *
     * @param before the highest version when the write began
     */
    public synchronized void wrote(String key, long value, long version, long before) {
        if (version <= before) {
            throw new AssertionError(key + " was assigned version " + version + " after version " + before);
        }
        know(key, value, version);
    }

    /**
     * Checks the version returned by a read.
     *
     * @param before the key's highest version when the read began; 0 if the read may be stale
     */
    public synchronized void read(String key, long value, long version, long before) {
        if (version < before) {
            throw new AssertionError(
                    KeyHistory.STALE + key + " was read at version " + version + " after version " + before);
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
                    key + " was assigned " + value + " twice, as versions " + earlier + " and " + version);
        }
        ofKeys.merge(key, version, Math::max);
        highest = Math.max(highest, version);
    }
}
