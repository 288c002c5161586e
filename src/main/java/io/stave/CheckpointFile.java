package io.stave;

import java.util.Objects;

/**
 * One file of a checkpoint. Checkpoints of a store share most of their files, so an uploader needs to send only those
 * whose identity it has not seen.
 *
 * <p>An identity is a hash of the file's header and stored checksums, not of all its bytes. It does not reveal damage
 * on disk, and does not protect against forged files. Each segment and blob has a random 64-bit number in its header,
 * so two that were written separately, as in forks of one checkpoint, differ whatever values they hold. Those written
 * before 0.9 lack that number, and differ only by the CRC32C of each record or chunk. That misses one accidental
 * difference in 2<sup>32</sup>, and every difference between equally long values that end with their own CRC32C. Two
 * versions of one hint, or of one table of the keydir image, are also told apart by 32-bit checksums.
 *
 * @param name the name in the checkpoint's directory. Different files can have the same name
 * @param length the length of this file in bytes. A segment or blob may have unused bytes after its content, which
 *     copies and restores omit. So files with the same identity can differ in length, and any of them restores
 * @param identity 32 hexadecimal digits that stand for the name and the content, across checkpoints, restarts and
 *     stores. Release 0.8 computed other identities for the same files
 * @since 0.8
 */
public record CheckpointFile(String name, long length, String identity) {

    /** Rejects null components. */
    public CheckpointFile {
        Objects.requireNonNull(name, "name");
        Objects.requireNonNull(identity, "identity");
    }
}
