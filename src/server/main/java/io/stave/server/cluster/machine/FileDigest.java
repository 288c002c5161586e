package io.stave.server.cluster.machine;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;

/**
 * Identifies a store file by its content. Trailing zeros are ignored, because a store preallocates files by
 * zero-filling them and truncates the unused part at the next open.
 *
 * @param length the length with trailing zeros
 * @param filled the length without them
 * @param checksum a 64-bit hash. A cryptographic one would be ten times slower, and nodes trust each other
 */
public record FileDigest(long length, long filled, long checksum) {

    private static final int BUFFER_BYTES = 1 << 20;
    private static final long MULTIPLIER = 0x9E3779B97F4A7C15L;

    /** Computes the digest of a file. */
    public static FileDigest of(Path file) throws IOException {
        Sum sum = new Sum();
        ByteBuffer piece = ByteBuffer.allocate(BUFFER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        long length = 0;
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ)) {
            for (int count = 0; count >= 0; count = channel.read(piece)) {
                length += count;
                if (!piece.hasRemaining()) {
                    sum.add(piece);
                }
            }
        }
        while (piece.position() % Long.BYTES != 0) {
            piece.put((byte) 0);
        }
        sum.add(piece);
        return new FileDigest(length, sum.filled, sum.value);
    }

    private static final class Sum {
        private long value;
        private long filled;
        private long at;

        void add(ByteBuffer piece) {
            for (piece.flip(); piece.hasRemaining(); at += Long.BYTES) {
                long word = piece.getLong();
                if (word != 0) {
                    // Mixing in the offset accounts for skipped zeros.
                    value = (value ^ word ^ at * MULTIPLIER) * MULTIPLIER;
                    value ^= value >>> Integer.SIZE;
                    filled = at + Long.BYTES - Long.numberOfLeadingZeros(word) / Byte.SIZE;
                }
            }
            piece.clear();
        }
    }

    /** Parses the output of {@link #toString}; empty if malformed. */
    public static Optional<FileDigest> parse(String text) {
        String[] parts = text.split("-", -1);
        try {
            return parts.length == 3
                    ? Optional.of(new FileDigest(
                            Long.parseLong(parts[0]), Long.parseLong(parts[1]), Long.parseUnsignedLong(parts[2], 16)))
                    : Optional.empty();
        } catch (NumberFormatException e) {
            return Optional.empty();
        }
    }

    /** A key that is equal for files that differ only in trailing zeros. */
    public String content() {
        return filled + "-" + Long.toHexString(checksum);
    }

    @Override
    public String toString() {
        return length + "-" + content();
    }
}
