package io.stave.engine.disk;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Enforces {@code Options.maxDiskBytes}. The store sees a volume of that size, so the rules of {@link DiskSpace} apply.
 *
 * <p>A file is charged with its length in whole blocks before it grows, and refunded after it has shrunk. The total is
 * therefore never less than the size of the directory.
 *
 * <p>A store that is too large for its limit when it opens gets an <i>overdraft</i>: space beyond the limit that only
 * deletes and merges may use, like the blocks that a file system reserves for root. Thread-safe.
 */
public final class DiskLimit {

    private static final long BLOCK = 4096;

    /** For the directory itself, and for the files of the lock, which are written before anything is counted. */
    private static final long BASE_BYTES = 4 * BLOCK;

    private static final long NONE = Long.MAX_VALUE;

    /** What one file has been charged. It follows the file through renames. */
    static final class Charge {
        /** Written under the mutex. {@link #NONE} once the file is deleted, so that further writes are free. */
        private volatile long bytes;
    }

    private final StoreDirectory volume;
    private final StoreDirectory directory;
    private final long limit;
    private final Mutex mutex = new Mutex(LockRank.LEAF);

    @GuardedBy("mutex")
    private final Map<String, Charge> charges = new HashMap<>();

    /** Written under the mutex. */
    private volatile long used = BASE_BYTES;

    /** The limit plus the overdraft. */
    private volatile long ceiling;

    /** {@code maxBytes} is 0 for no limit. */
    public DiskLimit(StoreDirectory volume, long maxBytes) {
        this.volume = volume;
        this.limit = maxBytes == 0 ? NONE : maxBytes;
        this.ceiling = limit;
        this.directory = limit == NONE ? volume : new LimitedDirectory(volume, this);
    }

    /** The directory through which the store must make all its changes. */
    public StoreDirectory directory() {
        return directory;
    }

    /** The same directory without the limit, for the real free space and as the source of hard links. */
    public StoreDirectory volume() {
        return volume;
    }

    /** Charges the store's existing files. The caller must hold the store's lock. */
    public void measure() throws IOException {
        if (limit == NONE) {
            return;
        }
        for (String name : volume.list()) {
            // Closing a descriptor of LOCK would release the lock.
            if (StoreFiles.kindOf(name) != null
                    && !name.equals(StoreFiles.LOCK)
                    && !name.equals(StoreFiles.QUARANTINE)) {
                try (ReadableFile file = volume.open(name)) {
                    resized(name, file.length());
                } catch (NoSuchFileException e) {
                    deleted(name);
                }
            }
        }
    }

    Charge chargeOf(String name) {
        mutex.lock();
        try {
            return charges.computeIfAbsent(name, any -> new Charge());
        } finally {
            mutex.unlock();
        }
    }

    /** Charges a file that is about to reach {@code length}. */
    void grow(String name, Charge charge, long length) throws NoSpaceException {
        if (length > charge.bytes && !tryGrow(charge, blocks(length))) {
            throw new NoSpaceException(
                    volume.path().resolve(name).toString(),
                    "the store has reached Options.maxDiskBytes(" + limit + ")");
        }
    }

    private boolean tryGrow(Charge charge, long bytes) {
        mutex.lock();
        try {
            if (bytes > charge.bytes) {
                if (bytes - charge.bytes > ceiling - used) {
                    return false;
                }
                set(charge, bytes);
            }
            return true;
        } finally {
            mutex.unlock();
        }
    }

    void resized(String name, long length) {
        Charge charge = chargeOf(name);
        mutex.lock();
        try {
            if (charge.bytes != NONE) {
                set(charge, blocks(length));
            }
        } finally {
            mutex.unlock();
        }
    }

    void renamed(String from, String to) {
        mutex.lock();
        try {
            Charge charge = charges.get(from);
            if (charge != null) {
                refund(charges.put(to, charge));
                charges.remove(from);
            }
        } finally {
            mutex.unlock();
        }
    }

    void deleted(String name) {
        mutex.lock();
        try {
            refund(charges.remove(name));
        } finally {
            mutex.unlock();
        }
    }

    private void refund(@Nullable Charge charge) {
        if (charge != null) {
            set(charge, 0);
            charge.bytes = NONE;
        }
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // under the mutex
    private void set(Charge charge, long bytes) {
        used += bytes - charge.bytes;
        charge.bytes = bytes;
    }

    private static long blocks(long length) {
        return (length + BLOCK - 1) / BLOCK * BLOCK;
    }

    long limit() {
        return limit;
    }

    long used() {
        return used;
    }

    /** The bytes left below the limit, or a negative number above it. */
    long left() {
        return limit - used;
    }

    /** The same, including the overdraft. */
    long leftWithOverdraft() {
        return ceiling - used;
    }

    /** Whether the limit leaves less space than the volume. */
    public boolean isBinding() {
        try {
            return limit != NONE && left() <= volume.usableBytes();
        } catch (IOException e) {
            return true;
        }
    }

    /** Lets a recovery exceed the limit until {@link #overdraw} is called. Returns false if that cannot help. */
    public boolean suspend() {
        boolean helps = ceiling != NONE && isBinding();
        ceiling = helps ? NONE : ceiling;
        return helps;
    }

    /** Lets the store grow by {@code bytes} from its present size, or restores the limit if they are 0. */
    void overdraw(long bytes) {
        ceiling = bytes == 0 ? limit : Math.max(limit, used + bytes);
    }

    /** The remedy for a store that is full because of its limit, as sentences that start with a space. */
    String advice() {
        return " The store takes " + used + " bytes, and Options.maxDiskBytes is " + limit
                + ". Raise the limit, or delete keys and merge. If a delete was refused, merge, then retry it.";
    }
}
