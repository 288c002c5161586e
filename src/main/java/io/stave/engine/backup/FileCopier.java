package io.stave.engine.backup;

import io.stave.CheckpointFile;
import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.StaveException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.FileInUseException;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.IncrementalSyncFile;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.SyncInterval;
import io.stave.engine.io.WritableFile;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Links or copies sealed segments, hints, blobs and the keydir image between directories, and verifies the result. */
final class FileCopier {

    private static final int PIECE = 1 << 20;
    private static final String TEMPORARY = ".tmp";

    private final StoreDirectory source;
    private final StoreDirectory target;
    private final boolean link;
    private final Predicate<String> verify;
    private final Runnable checkCancelled;
    private ByteBuffer piece = ByteBuffer.allocate(0);
    private final SyncInterval interval = new SyncInterval();

    private int linked;
    private int copied;
    private long bytesCopied;

    /**
     * Creates a single-use copier.
     *
     * @param link whether files may be hard-linked
     * @param checkCancelled called frequently, including once per record; throws to cancel
     */
    FileCopier(StoreDirectory source, StoreDirectory target, boolean link, Runnable checkCancelled) {
        this(source, target, link, name -> true, checkCancelled);
    }

    /** Creates a copier that verifies only the files whose names {@code verify} accepts. */
    FileCopier(
            StoreDirectory source,
            StoreDirectory target,
            boolean link,
            Predicate<String> verify,
            Runnable checkCancelled) {
        this.verify = verify;
        this.source = source;
        this.target = target;
        this.link = link;
        this.checkCancelled = checkCancelled;
    }

    /**
     * Links or copies a segment, and its hint if usable. Does not fsync the directory.
     *
     * @param mustVerify whether to verify it even if the copier would not
     * @throws CorruptionException if the segment fails verification
     */
    void transfer(ListedSegment segment, boolean mustVerify) throws IOException {
        checkCancelled.run();
        String name = SegmentNames.segment(segment.id());
        linkOrCopy(name, segment.length());
        if (mustVerify || verify.test(name)) {
            verifyTarget(segment);
        }
        transferHint(segment);
    }

    void verifyTarget(ListedSegment segment) throws IOException {
        SegmentVerifier.scan(target, segment, record -> checkCancelled.run());
    }

    void verifyTarget(BlobReference blob) throws IOException {
        BlobFile.verify(target, blob, checkCancelled);
    }

    private void linkOrCopy(String name, long length) throws IOException {
        try {
            if (link && target.link(source, name)) {
                linked++;
            } else {
                copy(name, length);
                copied++;
                bytesCopied += length;
            }
        } catch (NoSuchFileException e) {
            if (source.exists(name)) {
                throw e;
            }
            throw new CorruptionException(name, 0, "a file of " + length + " bytes", "no file");
        }
    }

    /** Throws {@link CorruptionException} unless the source has this segment intact. */
    void verifySource(ListedSegment segment) throws IOException {
        SegmentVerifier.scan(source, segment, record -> checkCancelled.run());
    }

    /** Throws {@link CorruptionException} unless the source has this blob intact. */
    void verifySource(BlobReference blob) throws IOException {
        BlobFile.verify(source, blob, checkCancelled);
    }

    /** Replaces the hint of a segment that the target already has. */
    void replaceHint(ListedSegment segment) throws IOException {
        target.delete(HintFile.name(segment.id()));
        transferHint(segment);
    }

    /** Skips a missing or invalid hint. */
    private void transferHint(ListedSegment segment) throws IOException {
        String name = HintFile.name(segment.id());
        try {
            if (!(link && target.link(source, name))) {
                copy(name, Long.MAX_VALUE);
            }
        } catch (NoSuchFileException e) {
            return;
        }
        if (!verify.test(name)) {
            return;
        }
        try (HintReader hint = SegmentHint.open(target, segment)) {
            hint.read(entry -> checkCancelled.run());
            hint.filter();
        } catch (BadHintException e) {
            target.delete(name);
        }
    }

    /**
     * Gives the target the source's keydir image, or none if that fails. The tables are not read, since every open
     * verifies them.
     */
    void transferImage() throws IOException {
        List<String> tables = KeydirImage.files(source);
        try {
            for (String name : KeydirImage.files(target)) {
                if (tables.contains(name)
                        && mayKeep(name)
                        && header(source, name).equals(header(target, name))) {
                    tables.remove(name);
                } else {
                    target.delete(name);
                }
            }
            for (String name : tables) {
                if (!(link && target.link(source, name))) {
                    copy(name, Long.MAX_VALUE);
                }
            }
        } catch (ForceFailedException e) {
            throw e;
        } catch (IOException | StaveException e) {
            new StoreLog(target.path()).debug("could not copy the keydir image", e);
            KeydirImage.delete(target);
        }
    }

    private static ByteBuffer header(StoreDirectory directory, String name) throws IOException {
        try (ReadableFile file = directory.open(name)) {
            ByteBuffer header = ByteBuffer.allocate(FileHeader.LENGTH);
            file.read(header, 0);
            return header.flip();
        }
    }

    /**
     * Whether the source has another file under the name of an intact one in the target. Their checksums may be equal,
     * but not their nonces. A damaged or missing source file proves nothing.
     */
    boolean hasOther(String name, long magic, int version) throws IOException {
        try (ReadableFile file = source.open(name)) {
            return !FileHeader.read(file, magic, version).equals(header(target, name));
        } catch (CorruptionException | NoSuchFileException e) {
            return false;
        }
    }

    /**
     * Whether an existing file may be kept. It may not if it is a hard link to the store's file and links are not
     * allowed.
     */
    boolean mayKeep(String name) throws IOException {
        return link || !target.shares(source, name);
    }

    /**
     * Copies and fsyncs up to {@code maxBytes} bytes of a file. The copy is renamed into place when complete, so a
     * partial copy left by a crash is never mistaken for the file. It may replace a hard link to the store's file.
     */
    private void copy(String name, long maxBytes) throws IOException {
        String temporary = name + TEMPORARY;
        target.delete(temporary);
        copy(name, temporary, maxBytes);
        FileInUseException.retry(() -> target.rename(temporary, name));
    }

    private void copy(String name, String copy, long maxBytes) throws IOException {
        piece = piece.capacity() == 0 ? ByteBuffer.allocate(PIECE) : piece;
        try (ReadableFile from = source.open(name);
                WritableFile to = new IncrementalSyncFile(target.create(copy), interval)) {
            long length = Math.min(maxBytes, from.length());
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
     * Links or copies a blob. Does not fsync the directory.
     *
     * @throws CorruptionException if the blob fails verification
     */
    void transfer(BlobReference blob) throws IOException {
        checkCancelled.run();
        String name = blob.file();
        linkOrCopy(name, blob.fileLength());
        try {
            if (verify.test(name)) {
                verifyTarget(blob);
            }
        } catch (IOException | RuntimeException e) {
            // Do not leave a bad blob under its final name, because the next checkpoint does not verify its chunks
            // again.
            target.delete(name);
            throw e;
        }
    }

    CheckpointReport report(long version, CheckpointContent content, int kept, @Nullable Path preserved, long started)
            throws IOException {
        List<CheckpointFile> files = FileIdentities.list(target, content);
        return new CheckpointReport(
                target.path(),
                version,
                content.segments().size(),
                content.blobs().size(),
                content.bytes(),
                kept,
                linked,
                copied,
                bytesCopied,
                Duration.ofNanos(Platform.nanoTime() - started),
                files,
                preserved);
    }
}
