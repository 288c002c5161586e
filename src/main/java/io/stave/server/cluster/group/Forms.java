package io.stave.server.cluster.group;

import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.Fields;

/**
 * Which forms all nodes can read, so that none is sent what its release does not know. Each release knows those up to a
 * number.
 */
public final class Forms {

    /** Hand-offs, and what entries of the log note for them. */
    public static final int HAND_OFFS = 1;

    /** Expiries that leaders count from when they append a write. 2 were members that do not vote; all know them. */
    public static final int LIFETIMES = 3;

    /** Hashes, and conditions about the type of a value. */
    public static final int HASHES = 4;

    /** Marks in the data, behind which deletes are noted for those who follow the changes. */
    public static final int CHANGES = 5;

    /** Divisions whose new shard inherits the epoch and the time of day. */
    public static final int INHERITANCE = 6;

    /** Hand-offs that say which version their node knew, and whether their time is sure. */
    public static final int KNOWN_VERSIONS = 7;

    /** Log entries that count a repeatedly updated value once, and transactions that contain scripts. */
    public static final int REDIS_TRANSACTIONS = 8;

    /** What this release knows. For the next new form, add a number above, and ask {@link #has} before it is used. */
    public static final int LATEST = REDIS_TRANSACTIONS;

    /**
     * What the first release knows. Its leaders write down what all others say in the field {@link #FIRST_FIELD}, and
     * do not ask themselves. So nobody may say more there.
     */
    public static final int FIRST = 2;

    private static final String FIRST_FIELD = "forms";
    private static final String FIELD = "reads";

    private volatile int agreed;

    /** Encodes the highest feature version that a node supports as fields of a message; no fields for 0. */
    public static Struct encode(int supported) {
        return supported == 0 ? Fields.of() : Fields.of(FIRST_FIELD, Math.min(FIRST, supported), FIELD, supported);
    }

    /** Reads {@link #encode}; 0 if the message names no feature version. */
    public static int decode(Struct said) {
        return (int) Math.max(Math.min(FIRST, Fields.number(said, FIRST_FIELD)), Fields.number(said, FIELD));
    }

    /** Whether all nodes know what has this number. */
    public boolean has(int form) {
        return agreed >= form;
    }

    /** {@return why a member with this release and feature version cannot participate; empty if it can} */
    public String refusal(String release, int supported) {
        int needed = agreed;
        return supported >= needed
                ? ""
                : "is refused: " + (release.isEmpty() ? "its release" : "release " + release)
                        + " supports feature version " + supported + ", but the cluster has been upgraded to " + needed
                        + "; start it with the release of the other nodes";
    }

    /** Whether a node of the first release has been a member, and may still be one. */
    boolean mayHaveFirstRelease() {
        return agreed == FIRST;
    }

    /** Says up to which number all nodes know them. */
    public void agreed(int number) {
        agreed = number;
    }
}
