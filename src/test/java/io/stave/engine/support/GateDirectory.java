package io.stave.engine.support;

import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.lock.LockOrder;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A directory whose operations can be counted, blocked at a {@link Gate}, or made to fail.
 *
 * <p>A rule sees each operation before it executes, so a gate blocks an fsync before anything becomes durable.
 */
public final class GateDirectory implements StoreDirectory {

    /** An operation on a file, or on the directory, for which the name is empty. */
    public enum FileOp {
        CREATE,
        LINK,
        OPEN,
        RENAME,
        DELETE,
        FORCE_NAMES,
        WRITE,
        EXTEND,
        FORCE,
        WRITE_BACK,
        CLOSE,
        READ,
        MAP,
        ALLOCATE,
        /** An access to a mapping's buffer, that is, a mapped read. */
        TOUCH,
        LEND,
        RELEASE
    }

    /** Runs before each operation, and fails it by throwing. */
    public interface Rule {
        void before(FileOp act, String name, long position, int length) throws IOException;
    }

    /** Thrown by a rule to fail a write after some bytes have reached the file. */
    public static final class TornWrite extends IOException {
        private static final long serialVersionUID = 1L;

        private final int bytes;
        private final IOException failure;

        public TornWrite(int bytes, IOException failure) {
            super(failure);
            this.bytes = bytes;
            this.failure = failure;
        }
    }

    private final StoreDirectory directory;
    private final List<Rule> rules = new CopyOnWriteArrayList<>();
    private final List<Gate> gates = new CopyOnWriteArrayList<>();
    private final Map<FileOp, Map<String, AtomicInteger>> counts = new ConcurrentHashMap<>();
    private final AtomicInteger mappings = new AtomicInteger();
    private final AtomicInteger overwrites = new AtomicInteger();

    /** Overrides the volume's size unless -1. */
    private volatile long total = -1;

    /** Overrides the usable space unless -1. */
    private volatile long usable = -1;

    private final List<Mapping> allocations = Collections.synchronizedList(new ArrayList<>());
    private volatile boolean resident = true;
    private volatile boolean reportsResidency = true;
    private volatile boolean syncs = true;

    public GateDirectory(StoreDirectory directory) {
        this.directory = directory;
    }

    /** Applies a rule to every operation from now on. */
    public Rule rule(Rule rule) {
        rules.add(rule);
        return rule;
    }

    public void remove(Rule rule) {
        rules.remove(rule);
    }

    /** Blocks every operation of this kind on matching names. */
    public Gate hold(FileOp held, Predicate<String> names) {
        Gate gate = new Gate();
        gates.add(gate);
        gate.rule = rule((act, name, position, length) -> {
            if (act == held && names.test(name)) {
                gate.pass();
            }
        });
        return gate;
    }

    /** Fails every operation of this kind on matching names, until the rule is removed. */
    public Rule fail(FileOp failing, Predicate<String> names, IOException failure) {
        return rule((act, name, position, length) -> {
            if (act == failing && names.test(name)) {
                throw failure;
            }
        });
    }

    /** Releases the blocked threads and removes the gate. */
    public void open(Gate gate) {
        remove(gate.rule);
        gate.open();
    }

    /** Returns the number of such operations on matching names. */
    public int count(FileOp act, Predicate<String> names) {
        return counts.getOrDefault(act, Map.of()).entrySet().stream()
                .filter(entry -> names.test(entry.getKey()))
                .mapToInt(entry -> entry.getValue().get())
                .sum();
    }

    /** Mappings and allocations that were not released. */
    public int mappings() {
        return mappings.get();
    }

    /** All memory that was allocated, even if it has been released. */
    public List<Mapping> allocations() {
        return List.copyOf(allocations);
    }

    /** Returns the number of writes over previously written bytes. */
    public int overwrites() {
        return overwrites.get();
    }

    /** Overrides the volume's size; -1 restores the real one. */
    public void total(long bytes) {
        total = bytes;
    }

    /** Overrides the usable space; -1 restores the real one. */
    public void usable(long bytes) {
        usable = bytes;
    }

    /** Makes mappings behave as on a platform that cannot tell which pages are resident. */
    public void hideResidency() {
        resident = true;
        reportsResidency = false;
    }

    /** Sets whether mappings report their pages as resident; the default is true. */
    public void resident(boolean claim) {
        resident = claim;
    }

    /** Shows fsyncs to the rules, but does not execute them. */
    public void skipSyncs() {
        syncs = false;
    }

    public static boolean segment(String name) {
        return name.endsWith(".seg");
    }

    private void before(FileOp act, String name) throws IOException {
        before(act, name, 0, 0);
    }

    private void before(FileOp act, String name, long position, int length) throws IOException {
        counts.computeIfAbsent(act, key -> new ConcurrentHashMap<>())
                .computeIfAbsent(name, key -> new AtomicInteger())
                .incrementAndGet();
        if (!name.isEmpty() && act != FileOp.RELEASE) { // other operations concern only memory
            LockOrder.checkIo();
        }
        int[] held = LockOrder.suspend(); // a rule may play another thread
        try {
            for (Rule rule : rules) {
                rule.before(act, name, position, length);
            }
        } finally {
            LockOrder.resume(held);
        }
    }

    /** Reports a failed fsync as permanent, as the directory's contract requires. */
    private void beforeForce(FileOp act, String name) throws IOException {
        try {
            before(act, name, 0, 0);
        } catch (IOException e) {
            throw new ForceFailedException(name, e);
        }
    }

    private void beforeMemory(FileOp act, String name, int length) {
        try {
            before(act, name, 0, length);
        } catch (IOException e) {
            throw new java.io.UncheckedIOException(e);
        }
    }

    @Override
    public Path path() {
        return directory.path();
    }

    @Override
    public List<String> list() throws IOException {
        return directory.list();
    }

    @Override
    public boolean isLinked(String name) {
        return directory.isLinked(name);
    }

    @Override
    public boolean exists(String name) throws IOException {
        return directory.exists(name);
    }

    @Override
    public WritableFile create(String name) throws IOException {
        before(FileOp.CREATE, name);
        return new Writable(directory.create(name));
    }

    @Override
    public WritableFile reopen(String name) throws IOException {
        before(FileOp.OPEN, name);
        return new Writable(directory.reopen(name));
    }

    @Override
    public StoreDirectory subdirectory(String name) throws IOException {
        return directory.subdirectory(name);
    }

    @Override
    public boolean link(StoreDirectory source, String name) throws IOException {
        before(FileOp.LINK, name);
        return directory.link(source instanceof GateDirectory ? ((GateDirectory) source).directory : source, name);
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        before(FileOp.OPEN, name);
        return new Readable(directory.open(name));
    }

    @Override
    public void truncate(String name, long length) throws IOException {
        directory.truncate(name, length);
    }

    @Override
    public void rename(String from, String to) throws IOException {
        before(FileOp.RENAME, from);
        directory.rename(from, to);
    }

    @Override
    public boolean delete(String name) throws IOException {
        before(FileOp.DELETE, name);
        return directory.delete(name);
    }

    @Override
    public void forceNames() throws IOException {
        beforeForce(FileOp.FORCE_NAMES, "");
        if (syncs) {
            directory.forceNames();
        }
    }

    @Override
    public @Nullable Closeable tryLock(String name) throws IOException {
        return directory.tryLock(name);
    }

    @Override
    public boolean isLocked(String name) throws IOException {
        return directory.isLocked(name);
    }

    @Override
    public void force(String name) throws IOException {
        beforeForce(FileOp.FORCE, name);
        if (syncs) {
            directory.force(name);
        }
    }

    @Override
    public long usableBytes() throws IOException {
        long pretended = usable;
        return pretended < 0 ? directory.usableBytes() : pretended;
    }

    @Override
    public long totalBytes() throws IOException {
        long pretended = total;
        return pretended < 0 ? directory.totalBytes() : pretended;
    }

    @Override
    public Mapping allocate(long bytes) {
        beforeMemory(FileOp.ALLOCATE, "", (int) bytes);
        Mapping memory = directory.allocate(bytes);
        allocations.add(memory);
        return new Mapped("", memory);
    }

    @Override
    public void close() throws IOException {
        gates.forEach(this::open); // or a failed test would hang
        directory.close();
    }

    private interface Write {
        void apply(ByteBuffer source, long position) throws IOException;
    }

    private final class Writable implements WritableFile {
        private final WritableFile file;
        private final BitSet written = new BitSet(); // guarded by itself

        Writable(WritableFile file) {
            this.file = file;
        }

        @Override
        public String name() {
            return file.name();
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            int length = source.remaining();
            write(source, position, file::write);
            synchronized (written) {
                written.set((int) position, (int) position + length);
            }
        }

        /** Rules see this as a write. */
        @Override
        public void overwrite(ByteBuffer source, long position) throws IOException {
            synchronized (written) {
                // Searching the whole set would make a test with many small writes quadratic.
                int from = (int) position;
                int hole = from + written.get(from, from + source.remaining()).nextClearBit(0);
                if (hole < position + source.remaining()) {
                    throw new AssertionError(
                            name() + ": disk space may not be allocated for the mapped write at offset " + hole);
                }
            }
            overwrites.incrementAndGet();
            write(source, position, file::overwrite);
        }

        private void write(ByteBuffer source, long position, Write write) throws IOException {
            try {
                before(FileOp.WRITE, name(), position, source.remaining());
            } catch (TornWrite torn) {
                source.limit(source.position() + Math.min(torn.bytes, source.remaining()));
                write.apply(source, position);
                throw torn.failure;
            }
            write.apply(source, position);
        }

        @Override
        public void extend(long length) throws IOException {
            before(FileOp.EXTEND, name(), length, 0);
            file.extend(length);
        }

        @Override
        public void force() throws IOException {
            beforeForce(FileOp.FORCE, name());
            if (syncs) {
                file.force();
            }
        }

        @Override
        public void writeBack(long position, long length) throws IOException {
            before(FileOp.WRITE_BACK, name(), position, Math.toIntExact(length));
            if (syncs) {
                file.writeBack(position, length);
            }
        }

        @Override
        public void close() throws IOException {
            before(FileOp.CLOSE, name());
            file.close();
        }
    }

    private final class Readable implements ReadableFile {
        private final ReadableFile file;

        Readable(ReadableFile file) {
            this.file = file;
        }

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
            before(FileOp.READ, name(), position, target.remaining());
            return file.read(target, position);
        }

        @Override
        public Mapping map(long position, long length) throws IOException {
            before(FileOp.MAP, name(), position, (int) length);
            return new Mapped(name(), file.map(position, length));
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }

    private final class Mapped implements Mapping {
        private final String name;
        private final Mapping mapping;
        private boolean released;

        Mapped(String name, Mapping mapping) {
            this.name = name;
            this.mapping = mapping;
            mappings.incrementAndGet();
        }

        @Override
        public ByteBuffer buffer() {
            beforeMemory(FileOp.TOUCH, name, 0);
            return mapping.buffer();
        }

        @Override
        public int length() {
            return mapping.length();
        }

        @Override
        public boolean reportsResidency() {
            return reportsResidency;
        }

        @Override
        public boolean resident(int offset, int length) {
            return resident;
        }

        @Override
        public boolean readFile(ByteBuffer target, int offset) {
            try {
                before(FileOp.READ, name, offset, target.remaining());
            } catch (IOException e) {
                return false;
            }
            return mapping.readFile(target, offset);
        }

        @Override
        public boolean isUnlinked() {
            return mapping.isUnlinked();
        }

        @Override
        public boolean canLend() {
            return mapping.canLend();
        }

        @Override
        public ByteBuffer lend(int offset, int length) {
            beforeMemory(FileOp.LEND, name, length);
            return mapping.lend(offset, length);
        }

        @Override
        public void endLoan() {
            mapping.endLoan();
        }

        @Override
        public void release() {
            beforeMemory(FileOp.RELEASE, name, mapping.length());
            synchronized (this) {
                if (released) {
                    return;
                }
                released = true;
            }
            mappings.decrementAndGet();
            mapping.release();
        }
    }

    /** Blocks threads until it is opened. Uninterruptible, like a system call. */
    public static final class Gate {
        private int arrived;
        private boolean open;
        private @Nullable Rule rule;

        public synchronized void pass() {
            arrived++;
            notifyAll();
            boolean interrupted = false;
            while (!open) {
                try {
                    wait();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }

        /** Waits until the given number of threads have arrived. */
        public synchronized void awaitArrivals(int threads) throws InterruptedException {
            long deadline = System.nanoTime() + Background.TIMEOUT_NANOS;
            while (arrived < threads) {
                long left = deadline - System.nanoTime();
                if (left <= 0) {
                    throw new AssertionError("only " + arrived + " threads reached the gate, expected " + threads);
                }
                wait(left / 1_000_000 + 1);
            }
        }

        public synchronized int arrived() {
            return arrived;
        }

        public synchronized void open() {
            open = true;
            notifyAll();
        }
    }
}
