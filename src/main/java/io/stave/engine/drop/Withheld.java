package io.stave.engine.drop;

/**
 * The puts that a purge has left in the keydir because a snapshot sees them.
 *
 * @param bytes their total length, without those that an older drop counts
 * @param blobBytes the same for their blobs
 */
record Withheld(long keys, long bytes, long blobBytes, long newestSequence) {
    static final Withheld NONE = new Withheld(0, 0, 0, 0);

    Withheld plus(Withheld other) {
        return new Withheld(
                keys + other.keys,
                bytes + other.bytes,
                blobBytes + other.blobBytes,
                Math.max(newestSequence, other.newestSequence));
    }
}
