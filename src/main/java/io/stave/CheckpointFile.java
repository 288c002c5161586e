package io.stave;

import java.util.Objects;

/**
 * One file of a checkpoint. Checkpoints of a store share most of their files, so an uploader needs to send only those
 * whose identity it has not seen.
 *
 * @param name the name in the checkpoint's directory. Different files can have the same name
 * @param length the length in bytes
 * @param identity 32 hexadecimal digits that stand for the name and the content, across checkpoints, restarts and
 *     stores. It is derived from ids and stored checksums, so it does not reveal damage on disk
 * @since 0.8
 */
public record CheckpointFile(String name, long length, String identity) {

    /** Rejects null components. */
    public CheckpointFile {
        Objects.requireNonNull(name, "name");
        Objects.requireNonNull(identity, "identity");
    }
}
