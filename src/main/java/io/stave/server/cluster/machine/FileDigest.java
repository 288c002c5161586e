package io.stave.server.cluster.machine;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;

/**
 * What tells a file of a store from all others, whatever their names are. The zeros at its end do not count: a store
 * writes some ahead, and cuts them off when it is opened the next time.
 *
 * @param length with these zeros
 * @param filled without them
 * @param checksum of 64 bits. A cryptographic one would take ten times as long, and nodes do not attack each other
 */
public record FileDigest(long length, long filled, long checksum) {

    private static final int PIECE = 1 << 20;
    private static final long MULTIPLIER = 0x9E3779B97F4A7C15L;

    /** Reads a file. */
    public static FileDigest of(Path file) throws IOException {
        Sum sum = new Sum();
        ByteBuffer piece = ByteBuffer.allocate(PIECE).order(ByteOrder.LITTLE_ENDIAN);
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
                    // The place stands for the zeros before it.
                    value = (value ^ word ^ at * MULTIPLIER) * MULTIPLIER;
                    value ^= value >>> Integer.SIZE;
                    filled = at + Long.BYTES - Long.numberOfLeadingZeros(word) / Byte.SIZE;
                }
            }
            piece.clear();
        }
    }

    /** Reads what {@link #toString} has written; nothing if it is something else. */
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

    /** The same for all files that only differ in the zeros at their ends. */
    public String content() {
        return filled + "-" + Long.toHexString(checksum);
    }

    @Override
    public String toString() {
        return length + "-" + content();
    }
}
