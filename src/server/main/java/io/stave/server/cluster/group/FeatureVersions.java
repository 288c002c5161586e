package io.stave.server.cluster.group;

import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.Fields;

/**
 * The highest feature version that every node supports. New log entry and message formats are gated on it, so that no
 * node receives what its release cannot read. Each release supports all versions up to its {@link #LATEST}.
 */
public final class FeatureVersions {

    /** Hand-offs, and the log entry flags that support them. */
    public static final int HAND_OFFS = 1;

    /** TTLs that start when the leader appends the write. Version 2 added learners, which every release supports. */
    public static final int LIFETIMES = 3;

    /** Hashes, and conditions on a value's type. */
    public static final int HASHES = 4;

    /** Marks in the data after which deletes are recorded for change feeds. */
    public static final int CHANGES = 5;

    /** Splits in which the new shard inherits the epoch and the wall-clock offset. */
    public static final int INHERITANCE = 6;

    /** Hand-offs that carry the version their node knew, and whether their timestamp is reliable. */
    public static final int KNOWN_VERSIONS = 7;

    /** Log entries that count a repeatedly updated value once, and transactions that contain scripts. */
    public static final int REDIS_TRANSACTIONS = 8;

    /** Compressed segments, which reach other nodes in Raft snapshots. */
    public static final int COMPRESSION = 9;

    /** Log entries that clear a namespace with a drop. */
    public static final int DROPS = 10;

    /**
     * The highest version this release supports. To add a feature, add a constant above and check {@link #has} before
     * using it.
     */
    public static final int LATEST = DROPS;

    /**
     * The highest version the first release supports. Its leaders record what the other nodes report in
     * {@link #FIRST_FIELD} without checking their own support, so no node may report more in that field.
     */
    public static final int FIRST = 2;

    private static final String FIRST_FIELD = "forms";
    private static final String FIELD = "reads";

    private volatile int agreed;

    /** Encodes the highest feature version that a node supports as fields of a message; no fields for 0. */
    public static Struct encode(int supported) {
        return supported == 0 ? Fields.of() : Fields.of(FIRST_FIELD, Math.min(FIRST, supported), FIELD, supported);
    }

    /** The inverse of {@link #encode}; 0 if the message has no feature version. */
    public static int decode(Struct said) {
        return (int) Math.max(Math.min(FIRST, Fields.number(said, FIRST_FIELD)), Fields.number(said, FIELD));
    }

    /** Whether every node supports this feature version. */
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

    /** Sets the version that every node supports. */
    public void agreed(int number) {
        agreed = number;
    }
}
