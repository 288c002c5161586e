package io.stave.simulation;

import io.stave.Entry;
import io.stave.Stave;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What some reads have returned. It is compared with the model once the concurrent writes have their versions. */
final class Observation {

    /**
     * A key that was present.
     *
     * @param bytes null if the read returns no value
     * @param version {@link Stave#NO_VERSION} if the read returns neither version nor expiry
     */
    record Found(byte @Nullable [] bytes, long version, long expiry) {
        static final Found KEY = new Found(null, Stave.NO_VERSION, Value.NO_EXPIRY);

        static @Nullable Found of(@Nullable Entry entry) {
            return entry == null ? null : new Found(entry.value(), entry.version(), Value.expiry(entry.expiry()));
        }

        static @Nullable Found of(byte @Nullable [] bytes) {
            return bytes == null ? null : new Found(bytes, Stave.NO_VERSION, Value.NO_EXPIRY);
        }

        boolean matches(Value value) {
            return (bytes == null || Arrays.equals(bytes, value.bytes))
                    && (version == Stave.NO_VERSION || (value.hasVersion(version) && expiry == value.expiry));
        }

        @Override
        public String toString() {
            return Value.describe(bytes, version, expiry);
        }
    }

    /** Returns a description of the contradiction, or null. */
    private interface Claim {
        @Nullable
        String refute(Window window);
    }

    private final List<Claim> claims = new ArrayList<>();
    private final BitSet keys = new BitSet();
    private String call;
    private long newestVersion;

    Observation(String call) {
        this.call = call;
    }

    void calledBy(String more) {
        call += ": " + more;
    }

    void key(int key, @Nullable Found found) {
        keys.set(key);
        newestVersion = Math.max(newestVersion, found == null ? 0 : found.version);
        claims.add(window -> (found == null ? window.mayBeAbsent(key) : window.mayHold(key, found::matches))
                ? null
                : "key " + key + " is " + (found == null ? "absent" : found) + ", expected " + window.describe(key));
    }

    /** A condition on a key's version has held, or has failed. */
    void condition(int key, long version, boolean held) {
        keys.set(key);
        boolean onAbsence = version == Stave.NO_VERSION;
        claims.add(window -> (onAbsence == held && window.mayBeAbsent(key))
                        || window.mayHold(key, value -> value.hasVersion(version) == held)
                ? null
                : "version " + version + " of key " + key + (held ? " matched " : " missed ") + window.describe(key));
    }

    void count(int first, int end, long count) {
        keys.set(first, Math.max(first, end));
        claims.add(window -> window.minCount(first, end) <= count && count <= window.maxCount(first, end)
                ? null
                : "the count is " + count + ", expected " + window.minCount(first, end) + " to "
                        + window.maxCount(first, end));
    }

    @Override
    public String toString() {
        return call;
    }

    BitSet keys() {
        return keys;
    }

    long newestVersion() {
        return newestVersion;
    }

    boolean fits(Window window) {
        return claims.stream().allMatch(claim -> claim.refute(window) == null);
    }

    void check(Window window) {
        for (Claim claim : claims) {
            String contradiction = claim.refute(window);
            if (contradiction != null) {
                throw new AssertionError(call + ": " + contradiction);
            }
        }
    }
}
