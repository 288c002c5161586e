package io.stave.backup.repository;

import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * A file that is hashed while its records are checked, so that it is read once and the hash is that of the checked
 * bytes. Not thread-safe.
 */
final class HashedFile implements ReadableFile {

    static final int BLOCK_BYTES = 64 << 10;

    /** Supplies the bytes. */
    interface Source {
        /** Fills the first {@code count} bytes of a block. */
        void read(long position, byte[] block, int count) throws IOException;
    }

    private final String name;
    private final long length;
    private final Source source;
    private final MessageDigest sha256 = Checksums.digest("SHA-256");
    private final CRC32C crc = new CRC32C();

    // A direct-mapped cache: the blocks, and their positions in the file.
    private final byte[][] blocks;
    private final long[] positions;

    private long hashed;

    /** Keeps the last {@code cachedBlocks} blocks, since a scan reads a batch twice if it exceeds 1 MiB. */
    HashedFile(String name, long length, int cachedBlocks, Source source) {
        this.name = name;
        this.length = length;
        this.source = source;
        this.blocks = new byte[cachedBlocks][0];
        this.positions = new long[cachedBlocks];
        Arrays.fill(positions, -1);
    }

    static HashedFile of(ReadableFile file) throws IOException {
        return new HashedFile(file.name(), file.length(), 1, (at, block, count) -> {
            if (file.read(ByteBuffer.wrap(block, 0, count), at) < count) {
                throw new EOFException(file.name() + " became shorter while it was read");
            }
        });
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        long at = position;
        while (target.hasRemaining() && at < length) {
            int offset = (int) (at % BLOCK_BYTES);
            int count = (int) Math.min(Math.min(BLOCK_BYTES - offset, target.remaining()), length - at);
            target.put(block(at - offset), offset, count);
            at += count;
        }
        return (int) (at - position);
    }

    private byte[] block(long position) throws IOException {
        int slot = (int) (position / BLOCK_BYTES % blocks.length);
        int count = (int) Math.min(BLOCK_BYTES, length - position);
        if (positions[slot] != position) {
            if (blocks[slot].length == 0) {
                blocks[slot] = new byte[(int) Math.min(BLOCK_BYTES, length)];
            }
            source.read(position, blocks[slot], count);
            positions[slot] = position;
        }
        if (position == hashed) {
            sha256.update(blocks[slot], 0, count);
            crc.update(blocks[slot], 0, count);
            hashed += count;
        }
        return blocks[slot];
    }

    /** Reads what the check has left unread, and returns the SHA-256 in hexadecimal. Call it once. */
    String finish() throws IOException {
        while (hashed < length) {
            byte[] unused = block(hashed);
        }
        return Checksums.hex(sha256.digest());
    }

    /** The file's CRC32C, after {@link #finish}. */
    long crc() {
        return crc.getValue();
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public long length() {
        return length;
    }

    @Override
    public Mapping map(long position, long count) {
        throw new UnsupportedOperationException("a mapping would bypass the hash");
    }

    /** The source belongs to the caller, and stays open. */
    @Override
    public void close() {}
}
