package io.stave.engine.format.blob;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.WritableByteChannel;
import java.nio.file.NoSuchFileException;

/** A blob file that is open for reading. It remains readable after the file is deleted. Thread-safe. */
public final class BlobFile implements Closeable {

    /** {@code STAVEBLB}. */
    public static final long MAGIC = FileHeader.magic("STAVEBLB");

    /** The format version that is written, and the highest that can be read. */
    public static final int VERSION = 1;

    /** The offset in the header of the id of the epoch that created the file, or of 0. It follows the nonce. */
    public static final int EPOCH_OFFSET = FileHeader.FIELDS_OFFSET + 8;

    private final BlobReference reference;
    private final ReadableFile file;
    private final BlobTable table;

    private BlobFile(BlobReference reference, ReadableFile file, BlobTable table) {
        this.reference = reference;
        this.file = file;
        this.table = table;
    }

    /**
     * Opens the referenced blob and verifies its header and checksum table.
     *
     * @throws NoSuchFileException if the file is missing
     * @throws CorruptionException if the file does not match the reference
     * @throws FormatVersionException if a newer release wrote it
     */
    public static BlobFile open(StoreDirectory directory, BlobReference reference) throws IOException {
        return open(directory.open(reference.file()), reference);
    }

    /** The same for a file that is already open. The result owns it, and a failure closes it. */
    public static BlobFile open(ReadableFile file, BlobReference reference) throws IOException {
        try {
            return new BlobFile(reference, file, table(file, reference));
        } catch (IOException | RuntimeException | Error e) {
            file.close();
            throw e;
        }
    }

    /** Reads and verifies a whole blob, calling {@code checkCancelled} for each chunk. */
    public static void verify(StoreDirectory directory, BlobReference blob, Runnable checkCancelled)
            throws IOException {
        try (BlobFile file = open(directory, blob)) {
            ByteBuffer chunk = ByteBuffer.allocate(blob.chunks() == 0 ? 0 : blob.chunkLength(0));
            for (int i = 0; i < blob.chunks(); i++) {
                checkCancelled.run();
                chunk.clear();
                file.read(i, chunk);
            }
        } catch (NoSuchFileException e) {
            throw new CorruptionException(blob.file(), 0, "a blob of " + blob.length() + " bytes", "no file");
        }
    }

    private static BlobTable table(ReadableFile file, BlobReference reference) throws IOException {
        ByteBuffer header = FileHeader.read(file, MAGIC, VERSION);
        FileHeader.verifyIdentity(header, file.name(), FileHeader.storeId(header), reference.id());
        // A longer file is valid, since an upload's last chunk may have been replaced by a shorter one.
        if (file.length() < reference.fileLength()) {
            throw damaged(file, file.length(), reference.fileLength() + " bytes", file.length() + " bytes");
        }
        int chunks = reference.chunks();
        BlobTable table = new BlobTable(FileHeader.storeId(header), reference.id(), chunks);
        long at = reference.offset(reference.length());
        ByteBuffer bytes = ByteBuffer.allocate((int) BlobTable.length(chunks)).order(ByteOrder.LITTLE_ENDIAN);
        file.read(bytes, at);
        bytes.flip();
        int checksum = table.checksum(bytes, at);
        if (checksum != reference.tableChecksum()) {
            throw damaged(
                    file,
                    at,
                    String.format("a table with checksum %08x", reference.tableChecksum()),
                    String.format("one whose checksum is %08x", checksum));
        }
        table.decode(bytes, chunks);
        return table;
    }

    public BlobReference reference() {
        return reference;
    }

    /**
     * Reads and verifies one chunk.
     *
     * @param target receives the chunk, advancing its position. Must not be a file mapping (I9)
     * @throws CorruptionException if the chunk is corrupt
     */
    public void read(int index, ByteBuffer target) throws IOException {
        int length = reference.chunkLength(index);
        long offset = reference.offset((long) index * reference.chunkLength());
        int from = target.position();
        ByteBuffer chunk = target.duplicate().limit(from + length);
        int read = file.read(chunk, offset);
        if (read < length) {
            throw damaged(file, offset + read, length + " bytes at " + offset, read + " bytes");
        }
        int checksum = table.checksum(chunk.flip().position(from), offset);
        if (checksum != table.get(index)) {
            throw damaged(
                    file,
                    offset,
                    String.format("a chunk with checksum %08x", table.get(index)),
                    String.format("one whose checksum is %08x", checksum));
        }
        target.position(from + length);
    }

    /** Transfers part of the value without verifying it. See {@link ReadableFile#transferTo}. */
    public long transferTo(long position, long count, WritableByteChannel target) throws IOException {
        long left = Math.max(0, reference.length() - position);
        return file.transferTo(reference.offset(position), Math.min(count, left), target);
    }

    private static CorruptionException damaged(ReadableFile file, long offset, String expected, String actual) {
        return new CorruptionException(
                file.name(),
                offset,
                expected,
                actual,
                "Only the key of this value is affected, and 'stave verify' names it. Put the value again,"
                        + " or take it from your backups with 'stave repair --from'.");
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
