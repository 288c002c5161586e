package io.stave.engine.segments;

import static io.stave.engine.segments.StoreFiles.LOCK;
import static io.stave.engine.segments.StoreFiles.OWNER;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.StoreLockedException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.HostName;
import io.stave.engine.io.LockLostException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ProcessStart;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.Platform;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.format.DateTimeFormatterBuilder;
import java.util.Locale;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The exclusive lock on a store: an OS file lock on {@code LOCK}, plus an {@code OWNER} file that identifies the
 * holder.
 *
 * <p>The file lock is authoritative. {@code OWNER} is informational, so a stale or unreadable one is harmless. The
 * exception is that the store counts as held while the process named in {@code OWNER} is running, even if {@code LOCK}
 * is free: that happens if the file was deleted, or was closed elsewhere in that process.
 */
public final class StoreLock implements Closeable {

    private static final int MAX_OWNER_LENGTH = 4096;

    /** Overwrites the start of {@code OWNER} so that it no longer names a process. */
    private static final String NO_OWNER = "gone";

    /** The MANIFEST generation that the holder found at open. It installs a newer one before writing to the log. */
    private static final String GENERATION = "generation";

    /** Attempts, one millisecond apart, to ride out a transient state of another process. */
    private static final int ATTEMPTS = 10;

    /** Attempts for a reader that must not go back to an older state. */
    private static final int READER_ATTEMPTS = 200;

    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private final StoreDirectory directory;
    private final Closeable lock;

    private boolean released;
    private volatile String ownerText = "";

    /** {@code OWNER}, kept open while the store is; null if there was no space for it. */
    private @Nullable WritableFile owner;

    private StoreLock(StoreDirectory directory, Closeable lock) {
        this.directory = directory;
        this.lock = lock;
    }

    /**
     * Acquires the lock.
     *
     * @throws StoreLockedException if this or another process already holds it
     * @throws io.stave.ForeignStoreException if the directory belongs to RocksDB or LevelDB
     */
    public static StoreLock acquire(StoreDirectory directory) throws IOException {
        // First, because they have a LOCK too. Closing it would release the lock of a database in this process.
        StoreFiles.checkNotForeign(directory);
        Properties owner = readOwner(directory);
        if (isHeldByAnotherLivingProcess(directory, owner)) {
            throw refused(directory, owner);
        }
        String self = self(directory); // before locking, because readers wait until it is written
        Closeable lock = directory.tryLock(LOCK);
        for (int attempt = 1; lock == null && attempt < ATTEMPTS; attempt++) {
            // A reader may hold the lock briefly to test whether it is free.
            Interrupts.sleepThrough(PAUSE_NANOS);
            lock = directory.tryLock(LOCK);
        }
        if (lock == null) {
            throw refused(directory, readOwner(directory));
        }
        StoreLock held = new StoreLock(directory, lock);
        try {
            held.writeOwner(self);
        } catch (IOException | RuntimeException | Error e) {
            try (held) {
                throw e;
            }
        }
        return held;
    }

    /**
     * Keeps the lock if {@code LOCK} is replaced, as it is when all files are moved to another file system and back.
     * Each holder deletes the {@code OWNER} that it finds, so there was no other while that file is this one's.
     */
    public void keepIfReplaced() {
        directory.keepReplacedLockIf(() -> parse(ownerText).equals(readOwner(directory)));
    }

    /**
     * Whether the process named in {@code OWNER} is still running. An {@code OWNER} that was copied along with the
     * directory is ignored.
     */
    private static boolean isHeldByAnotherLivingProcess(StoreDirectory directory, Properties owner) {
        Long pid = pid(owner.getProperty("pid"));
        String started = owner.getProperty("started");
        return pid != null
                && started != null
                && pid != ProcessHandle.current().pid() // within one process the lock itself is reliable
                && owner.getProperty("directory", "").equals(directory.identity())
                && started.equals(ProcessStart.of(pid));
    }

    private static String self(StoreDirectory directory) {
        long pid = ProcessHandle.current().pid();
        String started = ProcessStart.of(pid);
        String identity = directory.identity();
        // Always nine digits, or the free space in a test of a full disk would depend on the time.
        String since = new DateTimeFormatterBuilder()
                .appendInstant(9)
                .toFormatter(Locale.ROOT)
                .format(Platform.now());
        return "pid=" + pid + "\nhost=" + HostName.get() + "\nsince=" + since + "\n"
                + (started == null || identity == null ? "" : "started=" + started + "\ndirectory=" + identity + "\n");
    }

    private void writeOwner(String self) throws IOException {
        ownerText = self + found();
        directory.delete(OWNER);
        try {
            WritableFile created = directory.create(OWNER);
            owner = created;
            created.write(ByteBuffer.wrap(ownerText.getBytes(StandardCharsets.UTF_8)), 0);
        } catch (NoSpaceException e) {
            // A full disk must not prevent opening the store to empty it.
            new StoreLog(directory.path()).debug("no room for " + OWNER, e);
        }
    }

    private String found() throws IOException {
        try {
            return GENERATION + "=" + ManifestFile.generation(directory) + "\n";
        } catch (NoSuchFileException | CorruptionException | FormatVersionException e) {
            return ""; // a new store, or one that cannot be opened
        }
    }

    /**
     * Whether the writer that installed {@code manifest} is gone, so that its segments are no longer appended to. This
     * is the case if the lock is free or is held by a successor that is still recovering.
     *
     * @param mayWait whether to wait briefly for a successor that has just acquired the lock to identify itself
     * @throws NoSuchFileException if the MANIFEST has been replaced in the meantime
     */
    public static boolean isAbandoned(StoreDirectory directory, Manifest manifest, boolean mayWait) throws IOException {
        String before = "";
        for (int attempt = 0; attempt < READER_ATTEMPTS; attempt++) {
            Properties owner = readOwner(directory);
            if (!directory.isLocked(LOCK) && !isHeldByAnotherLivingProcess(directory, owner)) {
                if (ManifestFile.isCurrent(directory, manifest)) {
                    return true;
                }
                throw new NoSuchFileException(ManifestFile.NAME, null, "it was replaced");
            }
            if (String.valueOf(manifest.generation()).equals(owner.getProperty(GENERATION))) {
                return true;
            }
            String now = owner.toString();
            if (!mayWait || (now.equals(before) && !owner.isEmpty() && !isOfEndedProcess(owner))) {
                return false;
            }
            // A new holder may not have written OWNER yet, which can take a while on a busy machine.
            before = now;
            Interrupts.sleepThrough(PAUSE_NANOS);
        }
        return false;
    }

    /** Whether the process has exited, or is invisible because it runs in another container. */
    private static boolean isOfEndedProcess(Properties owner) {
        Long pid = pid(owner.getProperty("pid"));
        String started = owner.getProperty("started");
        return pid != null && started != null && !started.equals(ProcessStart.of(pid));
    }

    private static StoreLockedException refused(StoreDirectory directory, Properties owner) {
        return new StoreLockedException(
                directory.path(),
                pid(owner.getProperty("pid")),
                owner.getProperty("host"),
                instant(owner.getProperty("since")));
    }

    private static Properties readOwner(StoreDirectory directory) {
        try (ReadableFile file = directory.open(OWNER)) {
            ByteBuffer text = ByteBuffer.allocate((int) Math.min(file.length(), MAX_OWNER_LENGTH));
            file.read(text, 0);
            return parse(new String(text.array(), 0, text.position(), StandardCharsets.UTF_8));
        } catch (IOException e) {
            return new Properties(); // an exception will then report the holder as unknown
        }
    }

    private static Properties parse(String text) {
        Properties owner = new Properties();
        text.lines().forEach(line -> {
            int equals = line.indexOf('=');
            if (equals > 0) {
                owner.setProperty(line.substring(0, equals), line.substring(equals + 1));
            }
        });
        return owner;
    }

    private static @Nullable Long pid(@Nullable String text) {
        try {
            return text == null ? null : Long.valueOf(text);
        } catch (NumberFormatException e) {
            return null;
        }
    }

    private static @Nullable Instant instant(@Nullable String text) {
        try {
            return text == null ? null : Instant.parse(text);
        } catch (DateTimeException e) {
            return null;
        }
    }

    /** Releases the lock. */
    @Override
    public void close() throws IOException {
        Closeable unlock = this::unlock;
        try (unlock;
                WritableFile mine = owner) {
            try {
                directory.delete(OWNER);
            } catch (LockLostException e) {
                // The name may now belong to another holder's file. Invalidate ours instead of deleting it.
                if (mine != null) {
                    mine.write(ByteBuffer.wrap(NO_OWNER.getBytes(StandardCharsets.UTF_8)), 0);
                }
                new StoreLog(directory.path()).debug("did not delete " + OWNER, e);
            }
        }
    }

    private void unlock() throws IOException {
        released = true;
        try {
            lock.close();
        } catch (Error e) {
            released = false;
            throw e;
        }
    }

    /** False after a close only if an {@code Error} has prevented the release. The close may then be repeated. */
    public boolean isReleased() {
        return released;
    }
}
