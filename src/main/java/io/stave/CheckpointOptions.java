package io.stave;

import org.jspecify.annotations.Nullable;

/**
 * The settings of a {@linkplain Stave#checkpoint(java.nio.file.Path, CheckpointOptions) checkpoint}. Immutable and
 * thread-safe: each setter returns a modified copy.
 *
 * @since 0.8
 */
public final class CheckpointOptions {

    private static final CheckpointOptions DEFAULTS = new CheckpointOptions(true, true);

    private final boolean verify;
    private final boolean link;

    private CheckpointOptions(boolean verify, boolean link) {
        this.verify = verify;
        this.link = link;
    }

    /** {@return the default options: files are hard-linked where possible, and verified} */
    public static CheckpointOptions defaults() {
        return DEFAULTS;
    }

    /** {@return whether the files that the checkpoint adds are read and verified; default true} */
    public boolean verify() {
        return verify;
    }

    /**
     * Sets whether the segments, hints and blobs that the checkpoint adds are read and verified. Without that, a linked
     * checkpoint reads no record, so its time does not depend on the size of the store. It is as durable, but inherits
     * any damage unnoticed. {@link Stave#restore} and {@code stave verify} check it later. An update still verifies the
     * segments that merges have written in place of those that it deletes.
     *
     * @param verify whether to verify
     * @return a copy with this setting
     */
    public CheckpointOptions verify(boolean verify) {
        return new CheckpointOptions(verify, link);
    }

    /** {@return whether files are hard-linked where the file system allows it; default true} */
    public boolean link() {
        return link;
    }

    /**
     * Sets whether files may be hard-linked. Otherwise they are copied, which also replaces the links that an earlier
     * checkpoint has left in the directory.
     *
     * @param link whether to link
     * @return a copy with this setting
     */
    public CheckpointOptions link(boolean link) {
        return new CheckpointOptions(verify, link);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof CheckpointOptions that && verify == that.verify && link == that.link;
    }

    @Override
    public int hashCode() {
        return 31 * Boolean.hashCode(verify) + Boolean.hashCode(link);
    }

    @Override
    public String toString() {
        return "CheckpointOptions[verify=" + verify + ", link=" + link + "]";
    }
}
