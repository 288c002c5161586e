package io.stave.simulation;

import io.stave.engine.io.Fault.Call;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.LockLostException;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SharedSync;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.lock.LockOrder;
import io.stave.engine.segments.StoreFiles;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One process's access to a simulated disk. Each call takes time, and the process can die before any of them. */
final class ProcessDirectory implements StoreDirectory {

    static final class KilledException extends IOException {
        private static final long serialVersionUID = 1L;

        KilledException(String file) {
            super(file + ": the process was killed");
        }
    }

    static final String IO_ERROR = "Input/output error";

    /** Whether the next file operation of this process fails, on any of its disks. */
    BooleanSupplier failsCall = () -> false;

    /** The files that cannot be opened for reading. Their mappings still work. */
    final Set<String> unreadable = new HashSet<>();

    /** For some files, the offset of a page that cannot be read. */
    final Map<String, Integer> badSectors = new HashMap<>();

    /** Receives the name of the file of each read. */
    Consumer<String> onRead = name -> {};

    /** The same for each open of a file for reading. */
    Consumer<String> onOpen = name -> {};

    /** Runs after each rename and deletion. */
    Runnable onNameChange = () -> {};

    /** Lets a drill count or delay the fsyncs of segments. */
    Runnable beforeSegmentSync = () -> {};

    // These select the files for which such a call fails.
    Predicate<String> refusesToCreate = name -> false;
    Predicate<String> refusesToDelete = name -> false;

    /** The same for a write, which then exceeds a quota: the disk still reports free space. */
    Predicate<String> refusesToWrite = name -> false;

    /** Whether an access to a mapped segment fails, as it does after a SIGBUS. */
    boolean failsMappings;

    /** Whether an allocation of off-heap memory fails. */
    BooleanSupplier refusesMemory = () -> false;

    @Nullable
    String identity;

    /** Whether another process has taken the lock. */
    boolean lockLost;

    /** Null for the disk that the run's configuration describes. */
    @Nullable
    SmallVolume volume;

    private final SimulatedDirectory disk;
    private final Hardware hardware;
    private final Map<Object, String> open = new IdentityHashMap<>();
    private final SharedSync namesSync = new SharedSync(this::syncNames); // as in a real directory
    private long callsLeft = Long.MAX_VALUE;
    private int loans;
    private long callsUntilError;
    private int commitsLeft;
    private long callsAfterCommit;
    private ProcessDirectory root = this;

    ProcessDirectory(SimulatedDirectory disk, Hardware hardware) {
        this.disk = disk;
        this.hardware = hardware;
    }

    /** After this many more calls, all fail except reads of open files. */
    void dieAfter(long calls) {
        callsLeft = Math.min(callsLeft, calls);
    }

    /**
     * The same, counted from one of the next renames or deletions of a MANIFEST, MERGED or segment. A missing fsync
     * shows only right after these.
     */
    void dieAfterCommit(int commits, long calls) {
        commitsLeft = commits;
        callsAfterCommit = calls;
    }

    private void changed(String name) {
        onNameChange.run();
        if ((name.equals("MANIFEST") || name.equals("MERGED") || name.endsWith(".seg")) && --root.commitsLeft == 0) {
            root.dieAfter(root.callsAfterCommit);
        }
    }

    /** In either way. */
    void dieSoon(Dice dice, int maxCalls) {
        if (dice.oneIn(2)) {
            dieAfter(dice.upTo(maxCalls) - 1);
        } else {
            dieAfterCommit(dice.upTo(6), dice.of(0, 0, 1, 3));
        }
    }

    /** Counts from 1. With 0, no call does. */
    void runOutOfMemoryAt(int call) {
        callsUntilError = call;
    }

    void survive() {
        commitsLeft = 0;
        callsLeft = isDead() ? 0 : Long.MAX_VALUE;
    }

    boolean isDead() {
        return root.callsLeft == 0;
    }

    /** The files, mappings, memory and locks that the process holds. */
    List<String> held() {
        return Stream.concat(open.values().stream(), Collections.nCopies(loans, "a borrowed value").stream())
                .sorted()
                .toList();
    }

    private void enter(Call call, String name, long position) throws IOException {
        LockOrder.checkIo();
        hardware.call(call, name, position);
        if (isDead() || root.failsCall.getAsBoolean()) {
            IOException cause = isDead() ? new KilledException(name) : new IOException(name + ": " + IO_ERROR);
            throw call == Call.FORCE || call == Call.FORCE_NAMES ? new ForceFailedException(name, cause) : cause;
        }
        root.callsLeft--;
        if (--root.callsUntilError == 0) {
            throw new OutOfMemoryError(ErrorDrill.INJECTED);
        }
    }

    private static void failIf(boolean fails, String name) throws IOException {
        if (fails) {
            throw new IOException(name + ": " + IO_ERROR);
        }
    }

    private <T> T hold(T resource, String description) {
        open.put(resource, description);
        return resource;
    }

    @Override
    public Path path() {
        return disk.path();
    }

    @Override
    public @Nullable String identity() {
        return identity;
    }

    @Override
    public void confirmLock() throws LockLostException {
        if (lockLost) {
            throw new LockLostException(path(), "another process has taken it");
        }
    }

    @Override
    public List<String> list() throws IOException {
        enter(Call.LIST, "", 0);
        return disk.list();
    }

    @Override
    public boolean exists(String name) throws IOException {
        enter(Call.EXISTS, name, 0);
        return disk.exists(name);
    }

    @Override
    public WritableFile create(String name) throws IOException {
        enter(Call.CREATE, name, 0);
        failIf(refusesToCreate.test(name), name);
        return hold(new Output(disk.create(name)), name);
    }

    @Override
    public WritableFile reopen(String name) throws IOException {
        enter(Call.OPEN, name, 0);
        return hold(new Output(disk.reopen(name)), name);
    }

    @Override
    public StoreDirectory subdirectory(String name) throws IOException {
        enter(Call.CREATE, name, 0);
        return access(disk.subdirectory(name));
    }

    /** The same process's access to another directory. */
    ProcessDirectory access(SimulatedDirectory other) {
        ProcessDirectory child = new ProcessDirectory(other, hardware);
        child.root = root;
        return child;
    }

    @Override
    public boolean link(StoreDirectory source, String name) throws IOException {
        enter(Call.LINK, name, 0);
        SimulatedDirectory from = ((ProcessDirectory) source).disk;
        boolean linked = disk.link(from, name);
        hardware.linked(disk, name, linked ? from : null);
        return linked;
    }

    @Override
    public boolean shares(StoreDirectory other, String name) {
        return hardware.isLink(disk, name, ((ProcessDirectory) other).disk);
    }

    @Override
    public boolean isLinked(String name) {
        return volume != null && volume.isLinked(name);
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        enter(Call.OPEN, name, 0);
        onOpen.accept(name);
        failIf(unreadable.contains(name), name);
        return hold(new Input(disk.open(name)), name);
    }

    @Override
    public void truncate(String name, long length) throws IOException {
        enter(Call.TRUNCATE, name, length);
        disk.truncate(name, length);
    }

    @Override
    public void rename(String from, String to) throws IOException {
        enter(Call.RENAME, from, 0);
        disk.rename(from, to);
        hardware.linked(disk, from, null);
        hardware.linked(disk, to, null);
        changed(to);
    }

    @Override
    public boolean delete(String name) throws IOException {
        enter(Call.DELETE, name, 0);
        confirmLock();
        failIf(refusesToDelete.test(name), name);
        boolean deleted = disk.delete(name);
        hardware.linked(disk, name, null);
        if (deleted) {
            changed(name);
        }
        if (volume != null) {
            volume.deleted(name);
        }
        return deleted;
    }

    @Override
    public void forceNames() throws IOException {
        namesSync.force();
    }

    private void syncNames() throws IOException {
        enter(Call.FORCE_NAMES, "", 0);
        disk.forceNames();
    }

    @Override
    public @Nullable Closeable tryLock(String name) throws IOException {
        enter(Call.LOCK, name, 0);
        Closeable lock = disk.tryLock(name);
        if (lock == null) {
            return null;
        }
        hold(lock, name);
        return () -> {
            open.remove(lock);
            lock.close();
        };
    }

    @Override
    public boolean isLocked(String name) throws IOException {
        enter(Call.LOCK, name, 0);
        return disk.isLocked(name);
    }

    @Override
    public void force(String name) throws IOException {
        enter(Call.FORCE, name, 0);
        disk.force(name);
    }

    @Override
    public long usableBytes() throws IOException {
        enter(Call.SPACE, "", 0);
        return disk.usableBytes();
    }

    @Override
    public long totalBytes() throws IOException {
        enter(Call.SPACE, "", 0);
        disk.totalBytes(); // may fail
        return volume == null ? hardware.volumeBytes() : volume.bytes;
    }

    @Override
    public Mapping allocate(long bytes) {
        if (refusesMemory.getAsBoolean()) {
            throw new UncheckedIOException(new IOException("Cannot allocate memory"));
        }
        Mapping memory = disk.allocate(bytes);
        return hold(new Memory(memory), "memory");
    }

    /** The disk outlives the process. */
    @Override
    public void close() {}

    private static ByteBuffer anonymous(ByteBuffer owner) {
        String text = StandardCharsets.UTF_8.decode(owner).toString();
        return StandardCharsets.UTF_8.encode(text.replaceFirst("pid=\\d+\nhost=.*", "pid=0\nhost=simulated"));
    }

    private final class Output implements WritableFile {
        private final WritableFile file;

        Output(WritableFile file) {
            this.file = file;
        }

        @Override
        public String name() {
            return file.name();
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            enter(Call.WRITE, name(), position);
            if (refusesToWrite.test(name())) {
                throw new NoSpaceException(name(), "Disk quota exceeded");
            }
            // It names the real process and host, on whose lengths the free space must not depend.
            file.write(name().equals(StoreFiles.OWNER) ? anonymous(source) : source, position);
            hardware.grown(ProcessDirectory.this);
        }

        @Override
        public void overwrite(ByteBuffer source, long position) throws IOException {
            hardware.writeMapping();
            write(source, position);
        }

        @Override
        public void extend(long length) throws IOException {
            enter(Call.EXTEND, name(), length);
            file.extend(length);
            hardware.grown(ProcessDirectory.this);
        }

        @Override
        public void force() throws IOException {
            enter(Call.FORCE, name(), 0);
            if (name().contains(".seg")) {
                beforeSegmentSync.run();
            }
            file.force();
        }

        @Override
        public void close() throws IOException {
            open.remove(this);
            file.close();
        }
    }

    private final class Input implements ReadableFile {
        private final ReadableFile file;

        Input(ReadableFile file) {
            this.file = file;
        }

        @Override
        public String name() {
            return file.name();
        }

        @Override
        public long length() throws IOException {
            failIf(root.failsCall.getAsBoolean(), name());
            return file.length();
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            hardware.call(Call.READ, name(), position);
            onRead.accept(name());
            failIf(root.failsCall.getAsBoolean(), name());
            Integer bad = badSectors.get(name());
            failIf(bad != null && position < bad + 4096 && position + target.remaining() > bad, name());
            return file.read(target, position);
        }

        @Override
        public Mapping map(long position, long length) throws IOException {
            enter(Call.MAP, name(), position);
            return hold(new MappedFile(file.map(position, length)), "mapping of " + name());
        }

        @Override
        public void close() throws IOException {
            open.remove(this);
            file.close();
        }
    }

    private class Memory implements Mapping {
        final Mapping mapping;

        Memory(Mapping mapping) {
            this.mapping = mapping;
        }

        @Override
        public ByteBuffer buffer() {
            return mapping.buffer();
        }

        @Override
        public int length() {
            return mapping.length();
        }

        @Override
        public void release() {
            open.remove(this);
            mapping.release();
        }
    }

    private final class MappedFile extends Memory {
        MappedFile(Mapping mapping) {
            super(mapping);
        }

        /** A reader that loses its turn here holds a buffer that a release would poison. */
        @Override
        public ByteBuffer buffer() {
            ByteBuffer buffer = mapping.buffer();
            hardware.readMapping();
            if (failsMappings && open.getOrDefault(this, "").endsWith(".seg")) {
                throw new InternalError("a fault occurred in an unsafe memory access operation");
            }
            return buffer;
        }

        @Override
        public boolean isUnlinked() {
            return mapping.isUnlinked();
        }

        @Override
        public boolean canLend() {
            return hardware.lendsMappings();
        }

        @Override
        public ByteBuffer lend(int offset, int length) {
            loans++;
            return mapping.lend(offset, length);
        }

        @Override
        public void endLoan() {
            loans--;
            mapping.endLoan();
        }

        @Override
        public boolean reportsResidency() {
            return hardware.reportsResidency();
        }

        @Override
        public boolean resident(int offset, int length) {
            return hardware.isPageCached();
        }

        @Override
        public boolean readFile(ByteBuffer target, int offset) {
            hardware.readColdPage();
            if (!open.containsKey(this) || offset + target.remaining() > length()) {
                return false;
            }
            target.put(mapping.buffer().slice(offset, target.remaining()));
            return true;
        }

        /** The default takes a buffer from a pool that real threads share. */
        @Override
        public boolean load(int offset, int length) {
            hardware.readColdPage();
            return open.containsKey(this);
        }
    }
}
