package io.stave.engine.keydir;

/**
 * The kinds of keydirs that can be stored in a file.
 *
 * @since 0.1
 */
public enum KeydirForm {
    /** The tables of a {@link CompactKeydir}. */
    COMPACT("STAVEKEY", 1 << Table.STRIPE_BITS, 3 * Integer.BYTES),

    /** The maps of the Chronicle keydir. */
    CHRONICLE("STAVECHR", 32, 2 * Integer.BYTES + 4 * Long.BYTES);

    private final String magic;
    private final int parts;
    private final int descriptionLength;

    KeydirForm(String magic, int parts, int descriptionLength) {
        this.magic = magic;
        this.parts = parts;
        this.descriptionLength = descriptionLength;
    }

    /**
     * The magic of files with such a keydir.
     *
     * @return eight ASCII characters
     */
    public String magic() {
        return magic;
    }

    /**
     * Whether it stores whole keys, so that two of them may have the same fingerprint.
     *
     * @return false if it identifies keys by their fingerprints
     */
    public boolean holdsKeys() {
        return this == CHRONICLE;
    }

    /**
     * The number of parts; the fingerprint decides to which one a key belongs.
     *
     * @return their number
     */
    public int parts() {
        return parts;
    }

    /**
     * The length of the description of a part.
     *
     * @return bytes
     */
    public int descriptionLength() {
        return descriptionLength;
    }
}
