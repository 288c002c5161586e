package io.stave.engine.model;

import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One process's view of a simulated disk. Once killed, it performs no operations and holds no resources, while the disk
 * keeps all its writes, synced or not.
 *
 * <p>It can also block the sealer, so that unsealed segments accumulate, and reject files with given names.
 */
public final class SimulatedProcess implements StoreDirectory {

    private static final String SEALER = "stave-seal";

    private final StoreDirectory disk;

    // Guarded by this.
    private final List<Closeable> handles = new ArrayList<>();
    private final List<Mapping> memory = new ArrayList<>();
    private boolean killed;
    private boolean sealingHeld;
    private boolean hintsHeld;
    private String refused = "";

    public SimulatedProcess(StoreDirectory disk) {
        this.disk = disk;
    }

    /** Makes all further calls fail. */
    public synchronized void kill() throws IOException {
        killed = true;
        notifyAll();
        for (Closeable handle : handles) {
            handle.close();
        }
        memory.forEach(Mapping::release);
    }

    /** Blocks or releases the sealer before its first step, the fsync of the segment. */
    synchronized void holdSealing(boolean hold) {
        sealingHeld = hold;
        notifyAll();
    }

    /**
     * Blocks or releases the sealer before it writes a hint. At that point it holds no lock, and the segment is synced
     * if another thread has synced it.
     */
    public synchronized void holdHints(boolean hold) {
        hintsHeld = hold;
        notifyAll();
    }

    /** Makes creating a file of this name fail. */
    public synchronized void refuse(String name) {
        refused = name;
    }

    private synchronized void enter() throws IOException {
        if (killed) {
            throw new IOException("killed");
        }
    }

    private synchronized void waitIfSealer(String name) {
        while (((sealingHeld && name.endsWith(".seg")) || (hintsHeld && name.endsWith(".hint.tmp")))
                && !killed
                && Thread.currentThread().getName().equals(SEALER)) {
            try {
                wait();
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        }
    }

    private synchronized <T extends Closeable> T holding(T handle) {
        handles.add(handle);
        return handle;
    }

    private synchronized Mapping mapped(Mapping mapping) {
        memory.add(mapping);
        return mapping;
    }

    @Override
    public Path path() {
        return disk.path();
    }

    @Override
    public List<String> list() throws IOException {
        enter();
        return disk.list();
    }

    @Override
    public boolean exists(String name) throws IOException {
        enter();
        return disk.exists(name);
    }

    @Override
    public WritableFile create(String name) throws IOException {
        waitIfSealer(name);
        enter();
        if (name.equals(refused)) {
            throw new IOException(name + " is refused");
        }
        return writing(holding(disk.create(name)));
    }

    @Override
    public WritableFile reopen(String name) throws IOException {
        enter();
        return writing(holding(disk.reopen(name)));
    }

    private WritableFile writing(WritableFile file) {
        return new WritableFile() {
            @Override
            public String name() {
                return file.name();
            }

            @Override
            public void write(ByteBuffer source, long position) throws IOException {
                enter();
                file.write(source, position);
            }

            @Override
            public void extend(long length) throws IOException {
                enter();
                file.extend(length);
            }

            @Override
            public void force() throws IOException {
                waitIfSealer(name());
                enter();
                file.force();
            }

            @Override
            public void close() throws IOException {
                file.close();
            }
        };
    }

    @Override
    public StoreDirectory subdirectory(String name) throws IOException {
        enter();
        return disk.subdirectory(name);
    }

    @Override
    public boolean link(StoreDirectory source, String name) throws IOException {
        enter();
        return disk.link(source, name);
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        enter();
        ReadableFile file = holding(disk.open(name));
        return new ReadableFile() {
            @Override
            public String name() {
                return file.name();
            }

            @Override
            public long length() throws IOException {
                return file.length();
            }

            @Override
            public int read(ByteBuffer target, long position) throws IOException {
                return file.read(target, position);
            }

            @Override
            public Mapping map(long position, long length) throws IOException {
                return mapped(file.map(position, length));
            }

            @Override
            public void close() throws IOException {
                file.close();
            }
        };
    }

    @Override
    public void truncate(String name, long length) throws IOException {
        enter();
        disk.truncate(name, length);
    }

    @Override
    public void rename(String from, String to) throws IOException {
        enter();
        disk.rename(from, to);
    }

    @Override
    public boolean delete(String name) throws IOException {
        enter();
        return disk.delete(name);
    }

    @Override
    public void forceNames() throws IOException {
        enter();
        disk.forceNames();
    }

    @Override
    public @Nullable Closeable tryLock(String name) throws IOException {
        enter();
        Closeable lock = disk.tryLock(name);
        return lock == null ? null : holding(lock);
    }

    @Override
    public boolean isLocked(String name) throws IOException {
        enter();
        return disk.isLocked(name);
    }

    @Override
    public void force(String name) throws IOException {
        enter();
        disk.force(name);
    }

    @Override
    public long newNonce() {
        return disk.newNonce();
    }

    @Override
    public long usableBytes() throws IOException {
        enter();
        return disk.usableBytes();
    }

    @Override
    public long totalBytes() throws IOException {
        enter();
        return disk.totalBytes();
    }

    @Override
    public Mapping allocate(long bytes) {
        return mapped(disk.allocate(bytes));
    }

    /** The disk outlives the process. */
    @Override
    public void close() {
        // Nothing to do.
    }
}
