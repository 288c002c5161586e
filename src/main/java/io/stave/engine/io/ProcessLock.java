package io.stave.engine.io;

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
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A lock on a file, against other processes and within this one.
 *
 * <p>POSIX drops a process's lock when <em>any</em> of its descriptors of the file is closed, and nobody is told. So a
 * table of the locks held here is checked before the file is opened. It does not know of another copy of this library
 * in another class loader, but the JDK does and throws. Then the new descriptor is kept open, because closing it would
 * take the lock from the other copy.
 *
 * <p>Other code may still open and close the file, to copy the directory perhaps, or delete it. So {@link #keep} takes
 * the lock again from time to time. The lock covers two regions of the file, and one is held while the other is taken
 * again.
 */
final class ProcessLock implements Closeable {

    /**
     * All statics are guarded by the class. A key is the directory, whatever the path it was reached by, and the name.
     */
    private static final Set<String> HELD = new HashSet<>();

    private static final Map<String, Kept> KEPT = new HashMap<>();

    /** Somebody who tries the lock has one of the regions for an instant. */
    private static final int ATTEMPTS = 100;

    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final String key;
    private final HeldDirectory directory;
    private final String name;

    // Guarded by the class.
    private AsynchronousFileChannel channel;
    private @Nullable Object fileKey;
    private @Nullable Regions regions;
    private @Nullable String lost;

    private ProcessLock(
            String key, HeldDirectory directory, String name, AsynchronousFileChannel channel, Regions regions)
            throws IOException {
        this.key = key;
        this.directory = directory;
        this.name = name;
        this.channel = channel;
        this.regions = regions;
        this.fileKey = directory.fileKey(name);
    }

    /** A descriptor that may not be closed, and the file it is of. */
    private record Kept(
            AsynchronousFileChannel channel, @Nullable Object fileKey) {}

    /** The first byte of the file and all others: who has both has the lock. */
    private record Regions(FileLock first, FileLock others) {

        /**
         * Takes both, or none and returns null.
         *
         * @throws OverlappingFileLockException if another copy of this library has one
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

        /** Takes both again, one after the other; returns null if somebody else has the first. */
        @Nullable
        Regions again(AsynchronousFileChannel channel) throws IOException {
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

    private static String key(HeldDirectory directory, String name) throws IOException {
        Object directoryKey = directory.fileKey("");
        return (directoryKey == null ? directory.path().toRealPath() : directoryKey) + "/" + name;
    }

    /** Takes the lock, or returns null if somebody else has it. */
    static @Nullable ProcessLock tryLock(HeldDirectory directory, String name) throws IOException {
        synchronized (ProcessLock.class) {
            String key = key(directory, name);
            return HELD.contains(key) ? null : tryLock(key, directory, name);
        }
    }

    private static @Nullable ProcessLock tryLock(String key, HeldDirectory directory, String name) throws IOException {
        AsynchronousFileChannel channel = directory.use(
                name, file -> open(key, file, Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE)));
        try {
            Regions regions = Regions.tryLock(channel);
            if (regions != null) {
                ProcessLock lock = new ProcessLock(key, directory, name, channel, regions);
                HELD.add(key);
                return lock;
            }
        } catch (OverlappingFileLockException e) {
            KEPT.put(key, new Kept(channel, directory.fileKey(name)));
            return null;
        } catch (IOException e) {
            channel.close();
            throw FileErrors.named(directory.path().resolve(name), e);
        }
        channel.close();
        return null;
    }

    /**
     * Whether somebody may hold the lock. If nobody does, this takes a shared one and releases it at once, because Java
     * has no other way to ask. It needs no right to write.
     */
    static boolean isHeld(HeldDirectory directory, String name) throws IOException {
        synchronized (ProcessLock.class) {
            String key = key(directory, name);
            return HELD.contains(key) || directory.use(name, file -> isHeldElsewhere(key + " looked at", file));
        }
    }

    private static boolean isHeldElsewhere(String key, Path file) {
        try {
            AsynchronousFileChannel channel = open(key, file, Set.of(StandardOpenOption.READ));
            try {
                FileLock lock = channel.tryLock(0, Long.MAX_VALUE, true);
                channel.close();
                return lock == null;
            } catch (OverlappingFileLockException e) {
                KEPT.put(key, new Kept(channel, fileKey(file)));
                return true;
            } catch (IOException e) {
                channel.close();
                throw e;
            }
        } catch (NoSuchFileException e) {
            return false;
        } catch (IOException e) {
            // One may not read it, or the file system cannot lock: then nobody can tell.
            return true;
        }
    }

    private static AsynchronousFileChannel open(String key, Path file, Set<StandardOpenOption> options)
            throws IOException {
        Kept kept = KEPT.get(key);
        if (kept != null && kept.fileKey() != null && kept.fileKey().equals(fileKey(file))) {
            KEPT.remove(key);
            return kept.channel();
        }
        Set<OpenOption> all = new HashSet<>(options);
        if (WindowsFiles.IS_WINDOWS) {
            WindowsFiles.denyDelete().ifPresent(all::add); // without file keys a replaced lock file would go unnoticed
        }
        return AsynchronousFileChannel.open(file, all, null);
    }

    /** What identifies a file whatever its path; null if there is no such file, or no such thing on this system. */
    static @Nullable Object fileKey(Path file) throws IOException {
        try {
            return Files.readAttributes(file, BasicFileAttributes.class).fileKey();
        } catch (NoSuchFileException e) {
            return null;
        }
    }

    /**
     * Makes sure that the lock is still held. If it was lost and nobody else holds it, takes it again.
     *
     * @throws LockLostException if somebody else holds it, or has held it
     */
    void keep() throws IOException {
        synchronized (ProcessLock.class) {
            if (!channel.isOpen() || fileKey == null) {
                return; // given back, or a system that keeps locks better and lets nobody delete the file
            }
            if (lost == null) {
                Object present = directory.fileKey(name);
                if (present == null) {
                    lockNewFile();
                } else if (!present.equals(fileKey)) {
                    lost = "was deleted while this process had the store open, and somebody has made a new one";
                } else if (!lockAgain()) {
                    lost = "is locked by another process, for something in this one has closed the file";
                }
            }
            if (lost != null) {
                throw new LockLostException(directory.path(), name + " " + lost);
            }
        }
    }

    /** An interrupt must not cut short the time in which others may be trying the lock (I13). */
    private boolean lockAgain() throws IOException {
        Regions held = Objects.requireNonNull(regions);
        boolean interrupted = false;
        try {
            for (int i = 0; i < ATTEMPTS; i++) {
                try {
                    Regions again = held.again(channel);
                    if (again != null) {
                        regions = again;
                        return true;
                    }
                } catch (OverlappingFileLockException e) {
                    // Another copy of this library is trying.
                }
                LockSupport.parkNanos(PAUSE_NANOS);
                interrupted |= Thread.interrupted();
            }
            return false;
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Locks a new file if the old one was deleted, because without a file the lock keeps nobody out. */
    private void lockNewFile() throws IOException {
        AsynchronousFileChannel created;
        try {
            created = directory.use(
                    name,
                    file -> AsynchronousFileChannel.open(
                            file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE));
        } catch (FileAlreadyExistsException e) {
            lost = "was deleted while this process had the store open, and somebody is making a new one";
            return;
        } catch (NoSuchFileException e) {
            lost = "was deleted together with the directory while this process had the store open";
            return;
        } catch (IOException e) {
            return; // the disk is full, perhaps, and what is about to be done may be the remedy
        }
        Regions taken = Regions.tryLock(created);
        if (taken == null) {
            created.close();
            lost = "was deleted while this process had the store open, and somebody has locked a new one";
            return;
        }
        channel.close();
        channel = created;
        regions = taken;
        fileKey = directory.fileKey(name);
    }

    @Override
    public void close() throws IOException {
        synchronized (ProcessLock.class) {
            if (!channel.isOpen()) {
                return;
            }
            try {
                channel.close();
            } catch (IOException e) {
                throw FileErrors.named(directory.path().resolve(name), e);
            } finally {
                HELD.remove(key);
            }
        }
    }
}
