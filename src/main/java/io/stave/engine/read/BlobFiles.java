package io.stave.engine.read;

import io.stave.CorruptionException;
import io.stave.StoreIOException;
import io.stave.ValueTooLargeException;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;

/** Opens blob files and reads whole blobs. */
public final class BlobFiles {

    /** The maximum array length that every JVM supports. */
    private static final int MAX_ARRAY = Integer.MAX_VALUE - 8;

    private final StoreDirectory directory;
    private final EventDispatcher events;
    private final boolean ofOtherProcess;

    /**
     * Creates an opener for the blobs in a store directory.
     *
     * @param ofOtherProcess whether another process writes the store, and may delete a blob before it is opened here
     */
    public BlobFiles(StoreDirectory directory, EventDispatcher events, boolean ofOtherProcess) {
        this.directory = directory;
        this.events = events;
        this.ofOtherProcess = ofOtherProcess;
    }

    /**
     * Opens the blob that a record's value refers to.
     *
     * @throws CorruptionException if the blob is corrupt or missing, or the value is not a valid reference
     * @throws StoreIOException if the blob cannot be read
     */
    public BlobFile open(byte[] value) {
        return open(reference(value));
    }

    /**
     * Decodes a record's value as a blob reference.
     *
     * @throws CorruptionException if it is not a valid reference
     */
    public BlobReference reference(byte[] value) {
        return BlobReference.decode(value, directory.path().toString(), 0);
    }

    /** Opens a blob, throwing the same exceptions as {@link #open(byte[])}. */
    public BlobFile open(BlobReference reference) {
        try {
            return BlobFile.open(directory, reference);
        } catch (NoSuchFileException e) {
            if (ofOtherProcess) {
                throw new StoreIOException(
                        reference.file() + " is gone: the value was replaced or deleted since this store was opened or"
                                + " refreshed. Refresh it and read again. If that does not help, run 'stave verify'",
                        e);
            }
            throw new CorruptionException(
                    reference.file(),
                    0,
                    "a blob of " + reference.length() + " bytes",
                    "no file",
                    "Only the key of this value is affected, and 'stave verify' names it. Put the value again,"
                            + " or take it from your backups with 'stave repair --from'.");
        } catch (IOException e) {
            throw unreadable(reference.file(), e);
        }
    }

    /**
     * Reads a whole blob and closes it.
     *
     * @throws ValueTooLargeException if it is too long for an array
     */
    public byte[] readAll(BlobFile blob) {
        BlobReference reference = blob.reference();
        try (blob) {
            if (reference.length() > MAX_ARRAY) {
                throw new ValueTooLargeException(reference.length());
            }
            byte[] value = new byte[(int) reference.length()];
            ByteBuffer target = ByteBuffer.wrap(value);
            for (int i = 0; i < reference.chunks(); i++) {
                blob.read(i, target);
            }
            return value;
        } catch (CorruptionException e) {
            throw events.corruption(e);
        } catch (IOException e) {
            throw unreadable(reference.file(), e);
        }
    }

    static void close(BlobFile blob) {
        try {
            blob.close();
        } catch (IOException e) {
            throw unreadable(blob.reference().file(), e);
        }
    }

    static StoreIOException unreadable(String file, IOException e) {
        return new StoreIOException(file + " cannot be read: " + e.getMessage(), e);
    }
}
