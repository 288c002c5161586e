package io.stave.engine.io;

import io.stave.engine.lock.Platform;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The file system interface of a store, covering one flat directory.
 *
 * <p>Data and directory entries become durable separately, and only on request: a file's content and length with
 * {@link WritableFile#force()}, and creates, renames and deletes with {@link #forceNames()}. Until then, power loss may
 * keep or undo each change independently and in any order. A renamed file that was not synced may be empty, and a
 * deleted file may reappear.
 *
 * <p>Names are plain file names; anything else throws {@link IllegalArgumentException}. All methods are thread-safe. An
 * interrupt does not affect a call, and the flag is preserved (I13). Every {@link IOException} names the file, and a
 * full disk is a {@link NoSpaceException}.
 */
public interface StoreDirectory extends Closeable {

    /**
     * The maximum length of a {@linkplain ReadableFile#map mapping} or an {@linkplain #allocate allocation}, in bytes.
     */
    int MAX_MAPPING = Integer.MAX_VALUE;

    /** Returns the directory's path, for messages. */
    Path path();

    /**
     * Returns an opaque id that is unique on this machine, survives a move and differs for a copy. Null if the platform
     * has none.
     */
    default @Nullable String identity() {
        return null;
    }

    /**
     * Returns a random number for the header of a new segment or blob. Copies of a store reuse the same file ids, and
     * checksums cannot tell all contents apart. A {@code SecureRandom} would slow down the first write.
     */
    default long newNonce() {
        return Platform.randomLong();
    }

    /** Returns the sorted names of all entries. */
    List<String> list() throws IOException;

    /** Whether a file or directory with this name exists. */
    boolean exists(String name) throws IOException;

    /**
     * Creates an empty file, which the caller must close. The directory entry is durable after {@link #forceNames()}.
     *
     * @throws java.nio.file.FileAlreadyExistsException if the name exists
     */
    WritableFile create(String name) throws IOException;

    /**
     * Reopens a file from {@link #create} for writing, without truncating it. The caller must close it.
     *
     * @throws java.nio.file.NoSuchFileException if the file does not exist
     */
    WritableFile reopen(String name) throws IOException;

    /**
     * Hard-links a file from another directory into this one under the same name. The link is durable after
     * {@link #forceNames()}. The content is not synced.
     *
     * @return false if a hard link is not possible, in which case the file must be copied
     * @throws java.nio.file.NoSuchFileException if the source file does not exist
     * @throws java.nio.file.FileAlreadyExistsException if the name exists in this directory
     */
    boolean link(StoreDirectory source, String name) throws IOException;

    /** Opens a subdirectory, which is durably created if it is missing. The caller must close it. */
    StoreDirectory subdirectory(String name) throws IOException;

    /** Whether {@code name} is the same file in both directories, as far as the file system can tell. */
    default boolean shares(StoreDirectory other, String name) throws IOException {
        return false;
    }

    /**
     * Whether the file has another hard link, so that deleting it frees no space. False if it is missing or the
     * platform does not report links.
     */
    default boolean isLinked(String name) {
        return false;
    }

    /**
     * Opens a file for reading. The caller must close it.
     *
     * @throws java.nio.file.NoSuchFileException if the file does not exist
     */
    ReadableFile open(String name) throws IOException;

    /** Like {@link #open}, but reads bypass the page cache where the platform allows. */
    default ReadableFile openUncached(String name) throws IOException {
        return open(name);
    }

    /**
     * Truncates and syncs a file. The file must not be mapped, because reading a mapping past the end of its file is
     * unrecoverable (I9).
     *
     * @throws java.nio.file.NoSuchFileException if the file does not exist
     * @throws FileInUseException on Windows, if the file is mapped; it was neither truncated nor synced
     * @throws ForceFailedException if the file was truncated but the fsync failed
     * @throws IOException if the file is shorter than {@code length} or cannot be truncated
     */
    void truncate(String name, long length) throws IOException;

    /** Like {@link #truncate}, for a file that is valid with either length. It need not sync. */
    default void trim(String name, long length) throws IOException {
        truncate(name, length);
    }

    /**
     * Renames a file atomically, replacing the target. Sync the file first, or power loss may leave the target empty.
     * Durable after {@link #forceNames()}.
     *
     * @throws java.nio.file.NoSuchFileException if {@code from} does not exist
     * @throws FileInUseException on Windows, if either file is in use; nothing was renamed
     */
    void rename(String from, String to) throws IOException;

    /**
     * Unlinks a file. Open handles and mappings remain readable. Durable after {@link #forceNames()}.
     *
     * @return false if the file did not exist
     */
    boolean delete(String name) throws IOException;

    /**
     * Syncs the directory, which makes all earlier creates, renames and deletes durable. A failure must be treated as
     * fatal, because those changes may be lost even if a retry succeeds (I8).
     *
     * @throws ForceFailedException if the fsync fails for any reason
     * @throws IOException if the directory is closed
     */
    void forceNames() throws IOException;

    /**
     * Acquires a lock that excludes other processes and other callers in this one. The lock file is created if missing,
     * and must not be opened for any other purpose, because closing any of its descriptors drops the lock.
     *
     * @return a handle that releases the lock when closed, or null if the lock is already held
     * @throws IOException if the file cannot be opened or the file system does not support locks
     */
    @Nullable
    Closeable tryLock(String name) throws IOException;

    /**
     * Whether any process, including this one, holds a lock. Writes nothing, but the probe may make a concurrent
     * {@link #tryLock} in another process fail once.
     *
     * @return false if the lock is free or its file does not exist; true if it is held or its state is unknown
     * @throws IOException if the directory is closed
     */
    boolean isLocked(String name) throws IOException;

    /**
     * Syncs a file that another process wrote and that is not being written now. Needs only read permission, except on
     * Windows.
     *
     * @throws java.nio.file.NoSuchFileException if the file does not exist
     * @throws ForceFailedException if the fsync fails
     */
    void force(String name) throws IOException;

    /**
     * Checks and renews the most recently acquired lock, which other code can cause to be dropped. Every modifying
     * method does this itself, so it is needed only by callers that just append to open files.
     *
     * @throws LockLostException if another process may be writing to the directory. All later modifications are
     *     rejected
     */
    default void keepLock() throws IOException {}

    /**
     * Checks that no other process can have read the directory as its new owner. Cheap enough to follow each append.
     *
     * @throws LockLostException if one may have
     */
    default void confirmLock() throws IOException {}

    /** Waits until {@link #confirmLock} fails in a process whose lock file was deleted before this one locked. */
    default void awaitEarlierLock() {}

    /**
     * From now on, takes over a lock file that has replaced the original, if it is free and {@code isLastHolder} proves
     * that no other process has held it. That function may read this directory.
     */
    default void keepReplacedLockIf(BooleanSupplier isLastHolder) {}

    /** Returns the free bytes available to this process. */
    long usableBytes() throws IOException;

    /**
     * Returns the free bytes including those reserved for root, if this process can use them, and otherwise
     * {@link #usableBytes()}. Some file systems include space that no user can allocate.
     */
    default long freeBytes() throws IOException {
        return usableBytes();
    }

    /** Returns the size of the file system in bytes. One that reports no size counts as very large and empty. */
    long totalBytes() throws IOException;

    /** Returns by how many bytes a file should at most be {@linkplain WritableFile#extend extended} beyond its data. */
    default long maxHoleBytes() {
        return MAX_MAPPING;
    }

    /**
     * Allocates zeroed, writable, page-aligned off-heap memory. Every page is faulted in up front, so a later disk
     * failure cannot affect it. It counts toward neither {@code -Xmx} nor {@code -XX:MaxDirectMemorySize}.
     *
     * @param bytes the size, 1 to {@link #MAX_MAPPING}
     * @return the memory, which the caller must release
     * @throws java.io.UncheckedIOException if the allocation fails or the directory is closed
     */
    Mapping allocate(long bytes);

    /**
     * Closes the directory. Open files, mappings and locks stay valid, but all other calls then throw
     * {@link IOException}. Idempotent.
     */
    @Override
    void close() throws IOException;
}
