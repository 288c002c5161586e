package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.RecoveryProgress.Phase;
import io.stave.engine.common.Parallel;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.TransferBuffers;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.KeydirMaker;
import io.stave.engine.keydir.KeydirRestorer;
import io.stave.engine.keydir.PartImage;
import io.stave.engine.segments.SegmentTally;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Reads the keydir from the file KEYDIR of a clean close, if the MANIFEST records one, and verifies all of it. Writes
 * nothing (I10).
 */
public final class KeydirFileReader<K extends Keydir> {

    private final StoreDirectory directory;
    private final Manifest manifest;
    private final KeydirMaker<K> maker;
    private final ProgressMeter progress;
    private final int threads;

    private @Nullable String rejected;
    private boolean ofAnotherKind;

    /** Reads on {@code threads} threads at most. */
    public KeydirFileReader(
            StoreDirectory directory, Manifest manifest, KeydirMaker<K> maker, ProgressMeter progress, int threads) {
        this.directory = directory;
        this.manifest = manifest;
        this.maker = maker;
        this.progress = progress;
        this.threads = threads;
    }

    /** A keydir, and the tallies of the segments by their ids. */
    public record Restored<K extends Keydir>(K keydir, Map<Long, SegmentTally> tallies) {}

    /** Returns the keydir; null if there is no such file, or it cannot be used. */
    public @Nullable Restored<K> read() {
        if (manifest.keydir() == Manifest.NO_KEYDIR) {
            return null;
        }
        try (KeydirRestorer<K> restorer = maker.restorer()) {
            KeydirIndex index = readInto(restorer);
            // Only now that it is known to be good: otherwise the phase begins with the hints.
            progress.begin(Phase.LOAD, index.fileLength());
            progress.end();
            return new Restored<>(restorer.finish(), index.tallies());
        } catch (NoSuchFileException e) {
            rejected = "there is no such file";
        } catch (KeydirIndex.OtherFormException e) {
            ofAnotherKind = true;
            rejected = String.valueOf(e.getMessage());
        } catch (CorruptionException | FormatVersionException | IOException e) {
            rejected = String.valueOf(e.getMessage());
        }
        return null;
    }

    /** Why the file that the MANIFEST records could not be used; null if it was used, or there is none. */
    public @Nullable String rejected() {
        return rejected;
    }

    /** Whether the reason was only that the file is of another kind of keydir. */
    public boolean ofAnotherKind() {
        return ofAnotherKind;
    }

    private KeydirIndex readInto(KeydirRestorer<K> restorer) throws IOException {
        try (ReadableFile file = directory.open(KeydirFile.NAME)) {
            KeydirIndex index = readIndex(file);
            readParts(file, index, restorer);
            return index;
        }
    }

    private KeydirIndex readIndex(ReadableFile file) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(
                        KeydirIndex.length(maker.form(), manifest.segments().size()))
                .order(ByteOrder.LITTLE_ENDIAN);
        file.read(bytes, 0);
        KeydirIndex index = KeydirIndex.decode(bytes.flip(), manifest, maker);
        // Checked before memory is allocated for the keydir.
        if (file.length() != index.fileLength()) {
            throw new CorruptionException(
                    KeydirFile.NAME,
                    Math.min(file.length(), index.fileLength()),
                    index.fileLength() + " bytes",
                    file.length() + " bytes");
        }
        return index;
    }

    /** Neighbouring parts that one thread reads one after the other. */
    private record Run(int from, int until, long offset, long bytes) {}

    /**
     * Each thread reads through a small chunk that stays in the processor's cache. Reading a part at once, or directly
     * to its place, would make the kernel touch all of its memory first, which takes longer than everything else. For
     * the same reason a large part is only verified, and then used in the mapped file.
     */
    private void readParts(ReadableFile file, KeydirIndex index, KeydirRestorer<K> restorer) throws IOException {
        Parallel.forEach(SegmentLoader.THREAD, runs(index), threads, run -> {
            ByteBuffer chunk = TransferBuffers.SHARED.acquire();
            try {
                read(run, file, index, chunk, restorer);
            } finally {
                TransferBuffers.SHARED.release(chunk);
            }
        });
    }

    private void read(Run run, ReadableFile file, KeydirIndex index, ByteBuffer chunk, KeydirRestorer<K> restorer)
            throws IOException {
        long end = run.offset + run.bytes;
        long next = run.offset;
        chunk.limit(0);
        for (int i = run.from; i < run.until; i++) {
            PartImage image = index.image(i);
            ByteBuffer part = restorer.usesInPlace(image) ? null : part(restorer, i, image);
            CRC32C crc = new CRC32C();
            long offset = next - chunk.remaining();
            for (long left = image.bytes(); left > 0; ) {
                if (!chunk.hasRemaining()) {
                    fill(file, chunk.clear().limit((int) Math.min(chunk.capacity(), end - next)), next);
                    next += chunk.flip().remaining();
                }
                int length = (int) Math.min(left, chunk.remaining());
                ByteBuffer piece = chunk.slice(chunk.position(), length);
                crc.update(piece);
                if (part != null) {
                    part.put(piece.flip());
                }
                chunk.position(chunk.position() + length);
                left -= length;
            }
            verify(crc, index, i, offset);
            if (part == null) {
                use(restorer, i, image, file.map(offset, image.bytes()), index.checksum(i));
            }
        }
    }

    private static List<Run> runs(KeydirIndex index) {
        List<Run> runs = new ArrayList<>();
        long offset = index.header();
        long bytes = 0;
        int from = 0;
        for (int i = 0; i < index.parts(); i++) {
            long more = index.image(i).bytes();
            if (bytes > 0 && bytes + more > KeydirFile.CHUNK) {
                runs.add(new Run(from, i, offset, bytes));
                offset += bytes;
                bytes = 0;
                from = i;
            }
            bytes += more;
        }
        if (bytes > 0) {
            runs.add(new Run(from, index.parts(), offset, bytes));
        }
        return runs;
    }

    private void use(KeydirRestorer<K> restorer, int part, PartImage image, Mapping mapping, int checksum)
            throws IOException {
        try {
            restorer.use(part, image, mapping.buffer(), checksum, mapping::release);
        } catch (IllegalArgumentException e) {
            mapping.release();
            throw new IOException(e.getMessage(), e);
        }
    }

    /**
     * Translates the refusal of a part that verifies but cannot be used: it may come from another release of the
     * library that made it.
     */
    private ByteBuffer part(KeydirRestorer<K> restorer, int part, PartImage image) throws IOException {
        try {
            return restorer.part(part, image);
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private static void fill(ReadableFile file, ByteBuffer target, long offset) throws IOException {
        int wanted = target.remaining();
        int read = file.read(target, offset);
        if (read < wanted) {
            throw new CorruptionException(KeydirFile.NAME, offset, wanted + " bytes", read + " bytes");
        }
    }

    private static void verify(CRC32C crc, KeydirIndex index, int part, long offset) {
        int actual = (int) crc.getValue();
        if (actual != index.checksum(part)) {
            throw new CorruptionException(
                    KeydirFile.NAME,
                    offset,
                    String.format("a part with checksum %08x", index.checksum(part)),
                    String.format("one whose checksum is %08x", actual));
        }
    }
}
