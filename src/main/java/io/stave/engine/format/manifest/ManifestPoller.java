package io.stave.engine.format.manifest;

import io.stave.CorruptionException;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Follows the MANIFEST of one store, at a constant cost while it is unchanged. It compares the header and the file's
 * checksum, because a rollback or a sibling copy can have the same generation with other contents. Not thread-safe.
 */
public final class ManifestPoller {

    private final StoreDirectory directory;
    private @Nullable Version last;

    private record Version(ByteBuffer header, ByteBuffer checksum, Manifest manifest) {}

    public ManifestPoller(StoreDirectory directory) {
        this.directory = directory;
    }

    /**
     * Returns the current MANIFEST, which is the same object for as long as the file is unchanged. Throws like
     * {@link ManifestFile#read(StoreDirectory)}, and if the directory has come to hold another store.
     */
    public Manifest read() throws IOException {
        try (ReadableFile file = directory.open(ManifestFile.NAME)) {
            ByteBuffer header = read(file, 0, FileHeader.LENGTH);
            ByteBuffer checksum = read(file, Math.max(0, file.length() - Integer.BYTES), Integer.BYTES);
            Version known = last;
            if (known != null && known.header.equals(header) && known.checksum.equals(checksum)) {
                return known.manifest;
            }
            Manifest manifest = decode(file);
            if (known != null) {
                FileHeader.verifyIdentity(header, ManifestFile.NAME, known.manifest.storeId(), manifest.generation());
            }
            last = new Version(header, checksum, manifest);
            return manifest;
        }
    }

    private static Manifest decode(ReadableFile file) throws IOException {
        try {
            return ManifestFormat.decode(ManifestFile.readBytes(file, ManifestFile.NAME), ManifestFile.NAME);
        } catch (CorruptionException e) {
            throw ManifestFile.withAdvice(e);
        }
    }

    private static ByteBuffer read(ReadableFile file, long position, int length) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        file.read(bytes, position);
        return bytes.flip();
    }
}
