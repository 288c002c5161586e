package io.stave.server.service;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** A precondition on a key for a write. */
public final class Condition {

    /** Always holds. */
    public static final Condition NONE = new Condition(-1);

    /** Holds if the key does not exist. */
    public static final Condition ABSENT = new Condition(0);

    /** Holds if the key exists. */
    public static final Condition PRESENT = new Condition(-2);

    /** Holds unless the key holds a type other than string. */
    public static final Condition STRING_OR_ABSENT = new Condition(-3);

    /** Holds if the key holds a string. */
    public static final Condition STRING = new Condition(-4);

    private static final List<Condition> WITHOUT_VERSION = List.of(ABSENT, NONE, PRESENT, STRING_OR_ABSENT, STRING);

    private final long version;

    private Condition(long version) {
        this.version = version;
    }

    /**
     * Holds if the key has this version.
     *
     * @param version at least 1
     */
    public static Condition version(long version) {
        if (version < 1) {
            throw new IllegalArgumentException("version must be at least 1: " + version);
        }
        return new Condition(version);
    }

    /** Decodes the result of {@link #number}. */
    public static Condition of(long number) {
        return number <= 0 && number > -WITHOUT_VERSION.size() ? WITHOUT_VERSION.get((int) -number) : version(number);
    }

    /** The equivalent condition for older nodes, which support only strings. */
    Condition forStringOnlyNodes() {
        return this == STRING_OR_ABSENT ? NONE : this == STRING ? PRESENT : this;
    }

    /** Whether the condition checks more than the value's type. */
    boolean dependsOnPriorWrites() {
        return forStringOnlyNodes() != NONE;
    }

    /**
     * Encodes the condition: a positive version, 0 for absent, -1 for none, -2 for present, -3 for string or absent, -4
     * for string.
     */
    public long number() {
        return version;
    }

    public boolean holds(@Nullable Value found) {
        if (this == NONE) {
            return true;
        }
        if (found == null) {
            return this == ABSENT || this == STRING_OR_ABSENT;
        }
        if (this == STRING || this == STRING_OR_ABSENT) {
            return found.type() == Value.Type.STRING;
        }
        return this == PRESENT || (version > 0 && found.version() == version);
    }
}
