package io.stave.engine.backup;

import io.stave.CheckpointFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.SavedTable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;

/**
 * Lists the files of a finished checkpoint, and identifies their content without reading any value.
 *
 * <p>A name is not enough, since ids repeat in forks and after a rollback, and hints and tables are rewritten. So an
 * identity is the SHA-256 of the name and of:
 *
 * <ul>
 *   <li>a segment's header and digest, or a blob's header and all its chunk checksums
 *   <li>the identity of a hint's segment, which determines the entries, and the checksums of its index and filter,
 *       which depend on their layout and on the secret
 *   <li>a table's header, which names an epoch, and its last block, whose checksums cover all the rest
 *   <li>the whole MANIFEST
 * </ul>
 *
 * <p>Checksums alone do not identify what the application wrote. A CRC is linear, so it is the same for all values of
 * one length that end with their own CRC, and changes can cancel out in a CRC of CRCs. The nonce in the header of a
 * segment or blob tells such files apart. For files without one, the stored checksums are hashed, not their CRC.
 */
final class FileIdentities {

    private static final int IDENTITY_BYTES = 16;
    private static final int PIECE = 64 << 10;
    private static final int TABLE_BLOCK = SavedTable.BLOCK_LENGTH;

    /** The checksum of a hint's filter, and some of its bits. */
    private static final int FILTER_TAIL = 64;

    private final MessageDigest digest;
    private final ByteBuffer piece = ByteBuffer.allocate(PIECE).order(ByteOrder.LITTLE_ENDIAN);

    /** Not thread-safe. */
    FileIdentities() {
        try {
            this.digest = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every JDK has SHA-256", e);
        }
    }

    static List<CheckpointFile> list(StoreDirectory directory, CheckpointContent content) throws IOException {
        FileIdentities identities = new FileIdentities();
        List<CheckpointFile> files = new ArrayList<>();
        Set<String> present = Set.copyOf(directory.list());
        for (ListedSegment segment : content.segments()) {
            CheckpointFile added = identities.segment(directory, segment);
            files.add(added);
            if (present.contains(HintFile.name(segment.id()))) {
                files.add(identities.hint(directory, HintFile.name(segment.id()), added));
            }
        }
        for (BlobReference blob : content.blobs()) {
            files.add(identities.blob(directory, blob));
        }
        for (String table : KeydirImage.files(directory)) {
            files.add(identities.table(directory, table));
        }
        files.add(identities.manifest(directory));
        return files;
    }

    CheckpointFile segment(StoreDirectory directory, ListedSegment segment) throws IOException {
        try (ReadableFile file = open(directory, SegmentNames.segment(segment.id()))) {
            update(file, 0, FileHeader.LENGTH);
            update(segment.digest(), segment.length());
            return identify(file);
        }
    }

    CheckpointFile hint(StoreDirectory directory, String name, CheckpointFile segment) throws IOException {
        try (ReadableFile file = open(directory, name)) {
            long length = file.length();
            digest.update(segment.identity().getBytes(StandardCharsets.UTF_8));
            update(file, 0, FileHeader.LENGTH);
            if (piece.limit() == FileHeader.LENGTH) {
                long indexEnd = HintFile.indexEnd(piece, length);
                update(file, indexEnd - Long.BYTES, indexEnd);
                update(file, length - FILTER_TAIL, length);
            }
            return identify(file);
        }
    }

    CheckpointFile blob(StoreDirectory directory, BlobReference blob) throws IOException {
        try (ReadableFile file = open(directory, blob.file())) {
            update(file, 0, FileHeader.LENGTH);
            update(file, FileHeader.LENGTH + blob.length(), blob.fileLength());
            return identify(file);
        }
    }

    private CheckpointFile table(StoreDirectory directory, String name) throws IOException {
        try (ReadableFile file = open(directory, name)) {
            long length = file.length();
            update(file, 0, TABLE_BLOCK);
            update(file, length - TABLE_BLOCK, length);
            if (piece.limit() == TABLE_BLOCK && !TableFile.coversEarlierBlocks(piece)) {
                updateWithBlockChecksums(file, length);
            }
            return identify(file);
        }
    }

    private void updateWithBlockChecksums(ReadableFile table, long length) throws IOException {
        for (long at = 0; at < length; at += PIECE) {
            table.read(piece.clear().limit((int) Math.min(PIECE, length - at)), at);
            for (int end = TABLE_BLOCK; end <= piece.position(); end += TABLE_BLOCK) {
                digest.update(piece.slice(end - Integer.BYTES, Integer.BYTES));
            }
        }
    }

    CheckpointFile manifest(StoreDirectory directory) throws IOException {
        try (ReadableFile file = open(directory, ManifestFile.NAME)) {
            update(file, 0, file.length());
            return identify(file);
        }
    }

    private ReadableFile open(StoreDirectory directory, String name) throws IOException {
        digest.reset(); // the last file may have failed
        return directory.open(name);
    }

    /** Hashes as much of a range as a possibly damaged file has. The last bytes stay in {@link #piece}. */
    private void update(ReadableFile file, long from, long to) throws IOException {
        for (long at = Math.max(0, from); at < to; at += PIECE) {
            file.read(piece.clear().limit((int) Math.min(PIECE, to - at)), at);
            digest.update(piece.flip());
        }
    }

    private void update(long... numbers) {
        piece.clear();
        for (long number : numbers) {
            piece.putLong(number);
        }
        digest.update(piece.flip());
    }

    /** The file's length is not hashed, because a copy of a segment or blob omits what follows its content. */
    private CheckpointFile identify(ReadableFile file) throws IOException {
        byte[] hash = digest.digest(file.name().getBytes(StandardCharsets.UTF_8));
        return new CheckpointFile(file.name(), file.length(), HexFormat.of().formatHex(hash, 0, IDENTITY_BYTES));
    }
}
