package io.stave;

import java.util.Objects;

/**
 * Thrown when a file was written by a newer release of Stave, in a format that this release cannot read. The file is
 * left unchanged.
 *
 * @since 0.1
 */
public final class FormatVersionException extends StaveException {
    private static final long serialVersionUID = 1L;

    private final String file;
    private final int found;
    private final int supported;

    /**
     * Creates the exception.
     *
     * @param file name of the file within the store's directory
     * @param found the format version of the file
     * @param supported the highest format version that this release can read
     */
    public FormatVersionException(String file, int found, int supported) {
        super(
                file + " has format version " + Integer.toUnsignedString(found)
                        + ", and this release reads versions up to " + supported
                        + ". Nothing was changed; open the store with the release that wrote it, or a newer one.",
                null);
        this.file = Objects.requireNonNull(file, "file");
        this.found = found;
        this.supported = supported;
    }

    /** {@return the name of the file within the store's directory} */
    public String file() {
        return file;
    }

    /** {@return the format version of the file, as an unsigned number} */
    public int found() {
        return found;
    }

    /** {@return the highest format version that this release can read} */
    public int supported() {
        return supported;
    }
}
