package io.stave.engine.format.manifest;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.FileInUseException;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.keydir.Fingerprint;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Reads and atomically replaces the MANIFEST file. */
public final class ManifestFile {

    public static final String NAME = "MANIFEST";

    /** The name under which the next MANIFEST is written. A crash may leave it behind. */
    public static final String TEMPORARY_NAME = "MANIFEST.tmp";

    private static final String PURPOSE =
            " to rebuild the MANIFEST from the segments. If you have backups, add --from=BACKUPS, since a segment may be"
                    + " lost too. Do not replace the MANIFEST with an older copy.";

    /** The remedy for a missing, damaged or stale MANIFEST. */
    public static final String ADVICE = "Run 'stave repair' on the directory" + PURPOSE;

    private ManifestFile() {}

    /** Returns {@link #ADVICE} with a complete command, given the directory as a shell argument. */
    public static String advice(String directory) {
        return "Run 'stave repair " + directory + "'" + PURPOSE;
    }

    /**
     * Reads the MANIFEST without modifying anything.
     *
     * @throws java.nio.file.NoSuchFileException if it is missing
     * @throws CorruptionException if it is corrupt
     * @throws FormatVersionException if a newer release wrote it
     */
    public static Manifest read(StoreDirectory directory) throws IOException {
        try {
            return read(directory, NAME);
        } catch (CorruptionException e) {
            throw withAdvice(e);
        }
    }

    static CorruptionException withAdvice(CorruptionException e) {
        return new CorruptionException(NAME, e.offset(), e.expected(), e.actual(), ADVICE);
    }

    /** Reads a manifest that is stored under any name. */
    public static Manifest read(StoreDirectory directory, String name) throws IOException {
        try (ReadableFile file = directory.open(name)) {
            return ManifestFormat.decode(readBytes(file, name), name);
        }
    }

    /** Returns the content of a MANIFEST's file. */
    public static ByteBuffer encode(Manifest manifest) {
        return ManifestFormat.encode(manifest);
    }

    static ByteBuffer readBytes(ReadableFile file, String name) throws IOException {
        // Verify the header and the file length before allocating a buffer.
        ByteBuffer header = FileHeader.read(file, ManifestFormat.MAGIC, ManifestFormat.VERSION);
        int count = ManifestFormat.count(header);
        int origins = ManifestFormat.origins(header);
        long announced = ManifestFormat.length(FileHeader.version(header), count, origins);
        long length = file.length();
        if (!ManifestFormat.hasLength(FileHeader.version(header), announced, length)
                || !ManifestFormat.withinLimits(count, origins)) {
            throw new CorruptionException(
                    name,
                    Math.min(length, announced),
                    announced + " bytes for " + Integer.toUnsignedString(count) + " segments",
                    length + " bytes");
        }
        ByteBuffer bytes = ByteBuffer.allocate((int) length).order(ByteOrder.LITTLE_ENDIAN);
        file.read(bytes, 0);
        return bytes.flip();
    }

    /**
     * Whether {@code manifest} is the one on disk. Copies of a store reach the same generations with other contents.
     *
     * @throws java.nio.file.NoSuchFileException if the file is missing
     * @throws CorruptionException if it is corrupt or belongs to another store
     * @throws FormatVersionException if a newer release wrote it
     */
    public static boolean isCurrent(StoreDirectory directory, Manifest manifest) throws IOException {
        try (ReadableFile file = directory.open(NAME)) {
            ByteBuffer header = FileHeader.read(file, ManifestFormat.MAGIC, ManifestFormat.VERSION);
            long generation = FileHeader.id(header);
            FileHeader.verifyIdentity(header, NAME, manifest.storeId(), generation);
            // By their encodings, because comparing records leaks the class loader on Java 17.
            return generation == manifest.generation()
                    && ManifestFormat.encode(ManifestFormat.decode(readBytes(file, NAME), NAME))
                            .equals(ManifestFormat.encode(manifest));
        }
    }

    /** Returns a hash of everything in a manifest, which is keyed with its secret. */
    @SuppressWarnings("ByteBufferBackingArray") // a whole heap buffer
    public static long fingerprint(Manifest manifest) {
        ByteBuffer encoded = ManifestFormat.encode(manifest);
        Fingerprint fingerprint = new Fingerprint();
        manifest.secret().hash().hash(encoded.array(), 0, encoded.limit(), fingerprint);
        return fingerprint.high;
    }

    /**
     * Returns the generation of the MANIFEST on disk. Reads only the header.
     *
     * @throws java.nio.file.NoSuchFileException if the file is missing
     * @throws CorruptionException if the header is corrupt
     * @throws FormatVersionException if a newer release wrote it
     */
    public static long generation(StoreDirectory directory) throws IOException {
        try (ReadableFile file = directory.open(NAME)) {
            return FileHeader.id(FileHeader.read(file, ManifestFormat.MAGIC, ManifestFormat.VERSION));
        }
    }

    /**
     * Returns the size of a MANIFEST with this many stamped segments, some of them compressed or none, and no origins.
     */
    public static long length(int segments, boolean compressed) {
        return ManifestFormat.length(
                compressed ? ManifestFormat.COMPRESSED_VERSION : ManifestFormat.UNCOMPRESSED_VERSION,
                segments,
                segments);
    }

    /**
     * Installs a manifest: writes a temporary file, syncs it, renames it over the current one and syncs the directory.
     * The new manifest is durable on return. After a failure, a crash may leave either one.
     *
     * @throws ForceFailedException if it is unknown which manifest is in place. The store must stop writing and keep
     *     every file that either one lists (I8)
     * @throws IOException if the old manifest is definitely still in place
     */
    public static void install(StoreDirectory directory, Manifest manifest) throws IOException {
        install(directory, manifest, NAME);
    }

    /** Installs a manifest under any name. */
    public static void install(StoreDirectory directory, Manifest manifest, String name) throws IOException {
        String temporary = name + ".tmp";
        ByteBuffer bytes = ManifestFormat.encode(manifest);
        assert ManifestFormat.decode(bytes.duplicate().order(ByteOrder.LITTLE_ENDIAN), name)
                .equals(manifest);
        directory.delete(temporary);
        try (WritableFile file = directory.create(temporary)) {
            file.write(bytes, 0);
            file.force();
        } catch (NoSpaceException e) {
            deleteTemporary(directory, temporary, e);
            throw e;
        }
        rename(directory, temporary, name);
        directory.forceNames();
    }

    /** Deletes the partial temporary file, to free space on a full disk. */
    private static void deleteTemporary(StoreDirectory directory, String temporary, NoSpaceException cause) {
        try {
            directory.delete(temporary);
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
    }

    /** A failed rename may still have taken effect, unless the disk was full or the file was in use. */
    private static void rename(StoreDirectory directory, String temporary, String name) throws IOException {
        try {
            FileInUseException.retry(() -> directory.rename(temporary, name));
        } catch (NoSpaceException | FileInUseException e) {
            throw e;
        } catch (IOException e) {
            throw new ForceFailedException(name, e);
        }
    }

    /** The length that this many drops add to the file, given the total length of their records. */
    public static long lengthOfDrops(int count, long recordBytes) {
        return (long) count * ManifestFormat.DROP_PLACE_LENGTH + recordBytes;
    }
}
