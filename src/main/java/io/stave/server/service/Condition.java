package io.stave.server.service;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** What must hold of a key for it to be changed. */
public final class Condition {

    /** Holds always. */
    public static final Condition NONE = new Condition(-1);

    /** Holds if there is no such key. */
    public static final Condition ABSENT = new Condition(0);

    /** Holds if there is such a key. */
    public static final Condition PRESENT = new Condition(-2);

    /** Holds unless the key has a value of another type than a string. */
    public static final Condition STRING_OR_ABSENT = new Condition(-3);

    /** Holds if the key has a string. */
    public static final Condition STRING = new Condition(-4);

    private static final List<Condition> WITHOUT_VERSION = List.of(ABSENT, NONE, PRESENT, STRING_OR_ABSENT, STRING);

    private final long version;

    private Condition(long version) {
        this.version = version;
    }

    /**
     * Holds if the key has this version.
     *
     * @param version 1 or more
     */
    public static Condition version(long version) {
        if (version < 1) {
            throw new IllegalArgumentException("a version is 1 or more: " + version);
        }
        return new Condition(version);
    }

    /** What {@link #number} gave. */
    public static Condition of(long number) {
        return number <= 0 && number > -WITHOUT_VERSION.size() ? WITHOUT_VERSION.get((int) -number) : version(number);
    }

    /** The same for those who know strings alone. */
    Condition ofStrings() {
        return this == STRING_OR_ABSENT ? NONE : this == STRING ? PRESENT : this;
    }

    /** Whether it is about more than the type of a value. */
    boolean isAboutWrites() {
        return ofStrings() != NONE;
    }

    /**
     * The version, or what stands for another condition: 0 for absent, -1 for none, -2 for present, -3 for no other
     * type than a string, -4 for a string.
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
        return this == PRESENT || version > 0 && found.version() == version;
    }
}
