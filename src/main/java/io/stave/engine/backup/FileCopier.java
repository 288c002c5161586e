package io.stave.engine.backup;

import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileInUseException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.recovery.SealedFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Links or copies sealed segments with their hints, and blobs, from one directory to another, and verifies the result.
 */
final class FileCopier {

    private static final int PIECE = 1 << 20;
    private static final String TEMPORARY = ".tmp";

    private final StoreDirectory source;
    private final StoreDirectory target;
    private final boolean link;
    private final Runnable checkCancelled;
    private final ByteBuffer piece = ByteBuffer.allocate(PIECE);

    private int linked;
    private int copied;
    private long bytesCopied;

    /**
     * Creates one for a single use.
     *
     * @param link whether the two directories may share files
     * @param checkCancelled called often, at each record too; throws to end the work
     */
    FileCopier(StoreDirectory source, StoreDirectory target, boolean link, Runnable checkCancelled) {
        this.source = source;
        this.target = target;
        this.link = link;
        this.checkCancelled = checkCancelled;
    }

    /**
     * Links or copies a segment, and its hint if that can be used. The names are not forced.
     *
     * @throws CorruptionException if it does not verify
     */
    void bring(ListedSegment segment) throws IOException {
        checkCancelled.run();
        String name = SegmentNames.segment(segment.id());
        if (link && target.link(source, name)) {
            linked++;
        } else {
            copy(name, segment.length());
            copied++;
            bytesCopied += segment.length();
        }
        try (ReadableFile file = target.open(name)) {
            SealedFiles.scan(file, segment, record -> checkCancelled.run());
        }
        bringHint(segment);
    }

    /** Leaves out a hint that is missing or wrong. */
    private void bringHint(ListedSegment segment) throws IOException {
        String name = HintFile.name(segment.id());
        try {
            if (!(link && target.link(source, name))) {
                copy(name, Long.MAX_VALUE);
            }
        } catch (NoSuchFileException e) {
            return;
        }
        try (HintReader hint =
                HintReader.open(target, segment.storeId(), segment.id(), segment.length(), segment.digest())) {
            hint.read(entry -> checkCancelled.run());
            hint.filter();
        } catch (BadHintException e) {
            boolean unused = target.delete(name);
        }
    }

    /**
     * Whether a file that is there already need not be brought: not if it is the store's own, and the two are to share
     * none.
     */
    boolean mayKeep(String name) throws IOException {
        return link || !target.shares(source, name);
    }

    /**
     * Copies and forces the first {@code most} bytes of a file, or all. The copy gets its name when it is complete, so
     * that one that a crash has cut off is never taken for the file. It may replace a file that is shared with the
     * store.
     */
    private void copy(String name, long most) throws IOException {
        String temporary = name + TEMPORARY;
        boolean unused = target.delete(temporary);
        copy(name, temporary, most);
        FileInUseException.retry(() -> target.rename(temporary, name));
    }

    private void copy(String name, String copy, long most) throws IOException {
        try (ReadableFile from = source.open(name);
                WritableFile to = target.create(copy)) {
            long length = Math.min(most, from.length());
            for (long at = 0; at < length; at += piece.limit()) {
                checkCancelled.run();
                piece.clear().limit((int) Math.min(PIECE, length - at));
                from.read(piece, at);
                if (piece.hasRemaining()) {
                    throw new CorruptionException(
                            name, at + piece.position(), length + " bytes", "a file that became shorter");
                }
                to.write(piece.flip(), at);
            }
            to.force();
        }
    }

    /**
     * Links or copies a blob. The names are not forced.
     *
     * @throws CorruptionException if it does not verify
     */
    void bring(BlobReference blob) throws IOException {
        checkCancelled.run();
        String name = blob.file();
        if (link && target.link(source, name)) {
            linked++;
        } else {
            copy(name, blob.fileLength());
            copied++;
            bytesCopied += blob.fileLength();
        }
        try {
            verify(target, blob, checkCancelled);
        } catch (IOException | RuntimeException e) {
            // Verified before it gets its name, because the next checkpoint does not verify its chunks again.
            boolean unused = target.delete(name);
            throw e;
        }
    }

    /** Reads and verifies a whole blob; {@code checkCancelled} is called for each chunk. */
    static void verify(StoreDirectory directory, BlobReference blob, Runnable checkCancelled) throws IOException {
        try (BlobFile file = BlobFile.open(directory, blob)) {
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

    /** What was done. */
    CheckpointReport report(Path directory, long version, CheckpointContent content, int kept, Duration duration) {
        return new CheckpointReport(
                directory,
                version,
                content.segments().size(),
                content.blobs().size(),
                content.bytes(),
                kept,
                linked,
                copied,
                bytesCopied,
                duration);
    }
}
