package io.stave.engine.io;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A file lock that excludes other processes and other users within this process.
 *
 * <p>POSIX silently drops a process's lock when <em>any</em> of its descriptors for the file is closed. So a table of
 * held locks is checked before the file is opened. The table cannot see a copy of this library in another class loader,
 * but the JDK can, and throws. The new descriptor is then kept open, since closing it would drop the other copy's lock.
 *
 * <p>Other code may still open and close the file, for example to copy the directory, or delete it. {@link #renew}
 * therefore reacquires the lock periodically. The lock consists of two regions, so that one is held while the other is
 * reacquired.
 *
 * <p>If the file is deleted, another process can lock a new one at once. The two then rely on a lease: the holder
 * {@linkplain #confirm confirms} the file before it acknowledges a write, and the newcomer
 * {@linkplain #awaitEarlierLease waits} before it reads the log.
 */
final class ProcessLock implements Closeable {

    private static final Set<String> HELD = ConcurrentHashMap.newKeySet();

    private static final Map<String, RetainedChannel> RETAINED = new ConcurrentHashMap<>();

    /** A process that probes the lock holds a region briefly, so reacquiring needs retries. */
    private static final int ATTEMPTS = 100;

    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** How long a confirmation is valid. One for each append would take longer than the append. */
    private static final long LEASE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private static final String DIRECTORY_DELETED = "was deleted together with the directory";

    private final String key;
    private final PinnedDirectory directory;
    private final String name;

    private final Mutex lock = new Mutex(LockRank.PROCESS);

    private final long acquiredAt = Platform.nanoTime();

    /** Whether this process has created the file, so that another may still hold a deleted one. */
    private volatile boolean isNewFile;

    /** Null if a replaced file always ends the lock. */
    private volatile @Nullable BooleanSupplier isLastHolder;

    private volatile long confirmedAt = acquiredAt - LEASE_NANOS;

    @GuardedBy("lock")
    private AsynchronousFileChannel channel;

    @GuardedBy("lock")
    private @Nullable Object fileKey;

    @GuardedBy("lock")
    private @Nullable Regions regions;

    @GuardedBy("lock")
    private @Nullable String lossReason;

    private ProcessLock(
            String key, PinnedDirectory directory, String name, AsynchronousFileChannel channel, Regions regions)
            throws IOException {
        this.key = key;
        this.directory = directory;
        this.name = name;
        this.channel = channel;
        this.regions = regions;
        this.fileKey = directory.fileKey(name);
    }

    /** A descriptor that must stay open, and the key of its file. */
    private record RetainedChannel(
            AsynchronousFileChannel channel, @Nullable Object fileKey) {}

    /** Locks on the first byte and on the rest of the file. Holding both means holding the lock. */
    private record Regions(FileLock first, FileLock others) {

        /**
         * Acquires both regions, or neither and returns null.
         *
         * @throws OverlappingFileLockException if another copy of this library holds one
         */
        static @Nullable Regions tryLock(AsynchronousFileChannel channel) throws IOException {
            FileLock first = channel.tryLock(0, 1, false);
            return first == null ? null : with(first, channel);
        }

        private static @Nullable Regions with(FileLock first, AsynchronousFileChannel channel) throws IOException {
            FileLock others = null;
            try {
                others = channel.tryLock(1, Long.MAX_VALUE - 1, false);
                return others == null ? null : new Regions(first, others);
            } finally {
                if (others == null) {
                    first.release();
                }
            }
        }

        /** Reacquires the regions one at a time. Returns null if another process holds either. */
        @Nullable
        Regions reacquire(AsynchronousFileChannel channel) throws IOException {
            if (first.isValid()) {
                first.release();
            }
            FileLock taken = channel.tryLock(0, 1, false);
            if (taken == null) {
                return null;
            }
            others.release();
            return with(taken, channel);
        }
    }

    /** Identifies a lock file. Interned for {@link #exclusively}. */
    private static String key(PinnedDirectory directory, String name) throws IOException {
        Object directoryKey = directory.fileKey("");
        return ((directoryKey == null ? directory.path().toRealPath() : directoryKey) + "/" + name).intern();
    }

    /**
     * Runs system calls that open or close a descriptor of the lock file. Only the monitor of an interned string is
     * shared with copies of this library in other class loaders, and a global one would let a hung disk block all
     * stores. The operation must not park, which would pin a virtual thread, so the directory is entered first.
     */
    private static <T> T exclusively(
            String key, PinnedDirectory directory, String name, PinnedDirectory.PathOperation<T> operation)
            throws IOException {
        return directory.use(name, file -> {
            synchronized (key) {
                return operation.with(file);
            }
        });
    }

    /** Acquires the lock, or returns null if it is already held. */
    static @Nullable ProcessLock tryLock(PinnedDirectory directory, String name) throws IOException {
        String key = key(directory, name);
        return exclusively(
                        key,
                        directory,
                        name,
                        file -> Optional.ofNullable(HELD.contains(key) ? null : tryLock(key, directory, name)))
                .orElse(null);
    }

    private static @Nullable ProcessLock tryLock(String key, PinnedDirectory directory, String name)
            throws IOException {
        boolean isNewFile = directory.fileKey(name) == null;
        AsynchronousFileChannel channel = directory.use(
                name, file -> open(key, file, Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE)));
        try {
            Regions regions = Regions.tryLock(channel);
            if (regions != null) {
                ProcessLock lock = new ProcessLock(key, directory, name, channel, regions);
                lock.isNewFile = isNewFile;
                HELD.add(key);
                return lock;
            }
        } catch (OverlappingFileLockException e) {
            RETAINED.put(key, new RetainedChannel(channel, directory.fileKey(name)));
            return null;
        } catch (IOException e) {
            channel.close();
            throw FileErrors.named(directory.path().resolve(name), e);
        }
        channel.close();
        return null;
    }

    /**
     * Whether the lock may be held. Java cannot query a lock, so this briefly acquires a shared one. Needs no write
     * permission.
     */
    static boolean isHeld(PinnedDirectory directory, String name) throws IOException {
        String key = key(directory, name);
        return exclusively(
                key, directory, name, file -> HELD.contains(key) || isHeldElsewhere(key + " looked at", file));
    }

    private static boolean isHeldElsewhere(String key, Path file) {
        try {
            AsynchronousFileChannel channel = open(key, file, Set.of(StandardOpenOption.READ));
            try {
                FileLock lock = channel.tryLock(0, Long.MAX_VALUE, true);
                channel.close();
                return lock == null;
            } catch (OverlappingFileLockException e) {
                RETAINED.put(key, new RetainedChannel(channel, fileKey(file)));
                return true;
            } catch (IOException e) {
                channel.close();
                throw e;
            }
        } catch (NoSuchFileException e) {
            return false;
        } catch (IOException e) {
            // The file is unreadable or the file system has no locks, so assume that it is held.
            return true;
        }
    }

    private static AsynchronousFileChannel open(String key, Path file, Set<StandardOpenOption> options)
            throws IOException {
        RetainedChannel retained = RETAINED.get(key);
        if (retained != null && retained.fileKey() != null && retained.fileKey().equals(fileKey(file))) {
            RETAINED.remove(key);
            return retained.channel();
        }
        Set<OpenOption> all = new HashSet<>(options);
        if (WindowsFiles.IS_WINDOWS) {
            WindowsFiles.denyDelete().ifPresent(all::add); // without file keys a replaced lock file would go unnoticed
        }
        return AsynchronousFileChannel.open(file, all, null);
    }

    /** Returns the path-independent key of a file, or null if the file is missing or the platform has no keys. */
    static @Nullable Object fileKey(Path file) throws IOException {
        try {
            return Files.readAttributes(file, BasicFileAttributes.class).fileKey();
        } catch (NoSuchFileException e) {
            return null;
        }
    }

    /**
     * Checks that the lock is still held, and reacquires it if it was dropped but is still free.
     *
     * @throws LockLostException if another process holds it or has held it
     */
    @SuppressWarnings("GuardedBy") // the lambda runs before the lock is released
    void renew() throws IOException {
        lock.lock();
        try {
            if (!channel.isOpen() || fileKey == null) {
                return; // released, or on Windows, where locks are reliable and the file cannot be deleted
            }
            if (lossReason == null) {
                Object present = directory.fileKey(name);
                if (present == null) {
                    exclusively(key, directory, name, file -> {
                        lockNewFile();
                        return true;
                    });
                } else if (!present.equals(fileKey)) {
                    if (!takeOverReplacement()) {
                        lossReason = "was deleted while this process had the store open, and has been recreated";
                    }
                } else if (!reacquire()) {
                    lossReason =
                            "is locked by another process, because other code in this process closed the file and dropped the lock";
                }
            }
            if (DIRECTORY_DELETED.equals(lossReason)) {
                throw LockLostException.ofDeletedDirectory(directory.path());
            }
            if (lossReason != null) {
                throw new LockLostException(directory.path(), name + " " + lossReason);
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Checks that the file has not been replaced, unless that was done within the lease.
     *
     * @throws LockLostException if it has
     */
    void confirm() throws IOException {
        long now = Platform.nanoTime();
        if (now - confirmedAt < LEASE_NANOS) {
            return;
        }
        boolean isReplaced;
        lock.lock();
        try {
            isReplaced = fileKey != null && !fileKey.equals(directory.fileKey(name));
        } finally {
            lock.unlock();
        }
        if (isReplaced) {
            renew();
        }
        confirmedAt = now;
    }

    /** Waits until a process that holds a deleted lock file acknowledges no more writes. */
    void awaitEarlierLease() {
        long left = acquiredAt + LEASE_NANOS - Platform.nanoTime();
        if (isNewFile && left > 0) {
            Interrupts.sleepThrough(left);
        }
    }

    /** An interrupt must not shorten the retry period, during which other processes may be probing the lock (I13). */
    @GuardedBy("lock")
    private boolean reacquire() throws IOException {
        Regions held = Objects.requireNonNull(regions);
        for (int i = 0; i < ATTEMPTS; i++) {
            try {
                Regions again = held.reacquire(channel);
                if (again != null) {
                    regions = again;
                    return true;
                }
            } catch (OverlappingFileLockException e) {
                // Another copy of this library is probing the lock.
            }
            Interrupts.sleepThrough(PAUSE_NANOS);
        }
        return false;
    }

    /** See {@link StoreDirectory#keepReplacedLockIf}. */
    void keepReplacedIf(BooleanSupplier isLastHolder) {
        this.isLastHolder = isLastHolder;
    }

    /** Retries, because a program that copies the directory may not have copied the proof yet. */
    @GuardedBy("lock")
    @SuppressWarnings("GuardedBy") // the lambda runs before the lock is released
    private boolean takeOverReplacement() {
        BooleanSupplier proof = isLastHolder;
        for (int i = 0; proof != null && i < ATTEMPTS; i++) {
            try {
                if (proof.getAsBoolean() && exclusively(key, directory, name, file -> lockReplacement())) {
                    return proof.getAsBoolean(); // another process may have come and gone meanwhile
                }
            } catch (IOException e) {
                return false; // the copy may belong to another user
            }
            Interrupts.sleepThrough(PAUSE_NANOS);
        }
        return false;
    }

    @GuardedBy("lock")
    @SuppressWarnings("GuardedBy") // no other thread knows the new instance
    private boolean lockReplacement() throws IOException {
        Object present = directory.fileKey(name); // first, so that a further replacement is noticed
        ProcessLock taken = present == null ? null : tryLock(key, directory, name);
        if (taken == null) {
            return false;
        }
        switchTo(taken.channel, taken.regions, present);
        return true;
    }

    @GuardedBy("lock")
    private void switchTo(AsynchronousFileChannel other, @Nullable Regions held, @Nullable Object otherKey)
            throws IOException {
        channel.close();
        channel = other;
        regions = held;
        fileKey = otherKey;
    }

    /** Locks a new file after the old one was deleted, since a lock on a deleted file excludes no process. */
    @GuardedBy("lock")
    private void lockNewFile() throws IOException {
        AsynchronousFileChannel created;
        try {
            created = directory.use(
                    name,
                    file -> AsynchronousFileChannel.open(
                            file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE));
        } catch (FileAlreadyExistsException e) {
            lossReason = "was deleted while this process had the store open, and another process is recreating it";
            return;
        } catch (NoSuchFileException e) {
            lossReason = DIRECTORY_DELETED;
            return;
        } catch (IOException e) {
            return; // the disk may be full, and the pending operation may free space
        }
        Regions taken = Regions.tryLock(created);
        if (taken == null) {
            created.close();
            lossReason = "was deleted while this process had the store open, and another process has locked a new one";
            return;
        }
        switchTo(created, taken, directory.fileKey(name));
    }

    @Override
    public void close() throws IOException {
        lock.lock();
        try {
            AsynchronousFileChannel locked = channel;
            if (locked.isOpen()) {
                exclusively(key, directory, name, file -> {
                    HELD.remove(key);
                    locked.close();
                    return true;
                });
            }
        } finally {
            lock.unlock();
        }
    }
}
