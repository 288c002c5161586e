package io.stave.engine.repair;

import java.util.List;

/**
 * The part of a repair plan that replaces the MANIFEST.
 *
 * @param reason what is wrong with the old one
 * @param leftovers the segments that move to quarantine and are not listed
 * @param undecided the keys that an interrupted merge may have deleted. They are left absent
 * @param warnings what the files cannot rule out
 */
public record Rebuild(String reason, List<Leftover> leftovers, List<UndecidedKey> undecided, List<String> warnings) {

    /** A segment that is not part of the store, and why. */
    public record Leftover(String file, String reason) {}

    /** The newest record of a key, in a segment that is kept in quarantine. */
    @SuppressWarnings("ArrayRecordComponent") // never compared or hashed
    public record UndecidedKey(String file, long offset, long version, byte[] key) {}
}
