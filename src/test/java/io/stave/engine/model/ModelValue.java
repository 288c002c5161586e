package io.stave.engine.model;

import java.util.Arrays;

/**
 * The value of a key in the model.
 *
 * @param version its version, or 0 if the writer crashed before the acknowledgement
 * @param expiry the expiry in epoch milliseconds, or 0 for none
 */
public record ModelValue(long version, byte[] value, long expiry) {

    /** Creates a value that never expires. */
    public ModelValue(long version, byte[] value) {
        this(version, value, 0);
    }

    public boolean expired(long now) {
        return expiry != 0 && expiry <= now;
    }

    /** Whether {@code shown} can be this value; an unacknowledged write may have any version. */
    boolean matches(ModelValue shown) {
        return (version == 0 || version == shown.version)
                && expiry == shown.expiry
                && Arrays.equals(value, shown.value);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof ModelValue that
                && version == that.version
                && expiry == that.expiry
                && Arrays.equals(value, that.value);
    }

    @Override
    public int hashCode() {
        return 31 * (31 * Long.hashCode(version) + Long.hashCode(expiry)) + Arrays.hashCode(value);
    }

    @Override
    public String toString() {
        return "version " + version + ", " + (expiry == 0 ? "" : "until " + expiry + ", ") + Keys.show(value);
    }
}
