package io.stave.engine.backup;

import io.stave.CheckpointFile;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;

/**
 * Lists the files of a finished checkpoint, and identifies their content without reading it all.
 *
 * <p>A name is not enough, since ids repeat after a rollback, and hints and tables are rewritten. A segment is
 * identified by its store and its digest. Every other file begins with a header that names its store, and ends with a
 * checksum that depends on all of its content.
 */
final class FileIdentities {

    /** Covers a header, or the last block of a table. */
    private static final int SAMPLE_BYTES = 512;

    private static final int IDENTITY_BYTES = 16;

    private final StoreDirectory directory;
    private final MessageDigest digest;
    private final ByteBuffer sample = ByteBuffer.allocate(SAMPLE_BYTES);
    private final List<CheckpointFile> files = new ArrayList<>();

    private FileIdentities(StoreDirectory directory) {
        this.directory = directory;
        try {
            this.digest = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every JDK has SHA-256", e);
        }
    }

    static List<CheckpointFile> list(StoreDirectory directory, CheckpointContent content) throws IOException {
        FileIdentities identities = new FileIdentities(directory);
        Set<String> present = Set.copyOf(directory.list());
        for (ListedSegment segment : content.segments()) {
            identities.addSegment(segment);
            if (present.contains(HintFile.name(segment.id()))) {
                identities.addSampled(HintFile.name(segment.id()));
            }
        }
        for (var blob : content.blobs()) {
            identities.addSampled(blob.file());
        }
        for (String table : KeydirImage.files(directory)) {
            identities.addSampled(table);
        }
        identities.addSampled(ManifestFile.NAME);
        return identities.files;
    }

    private void addSegment(ListedSegment segment) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            update(segment.storeId().high(), segment.storeId().low(), segment.digest(), segment.length());
            add(file.name(), file.length());
        }
    }

    private void addSampled(String name) throws IOException {
        try (ReadableFile file = directory.open(name)) {
            long length = file.length();
            for (long position : new long[] {0, Math.max(0, length - SAMPLE_BYTES)}) {
                file.read(sample.clear(), position);
                digest.update(sample.flip());
            }
            add(name, length);
        }
    }

    private void update(long... numbers) {
        sample.clear();
        for (long number : numbers) {
            sample.putLong(number);
        }
        digest.update(sample.flip());
    }

    private void add(String name, long length) {
        update(length);
        byte[] hash = digest.digest(name.getBytes(StandardCharsets.UTF_8));
        files.add(new CheckpointFile(name, length, HexFormat.of().formatHex(hash, 0, IDENTITY_BYTES)));
    }
}
