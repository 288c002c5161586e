package io.stave.engine.io;

import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A fast, deterministic in-memory store directory that can crash and fail in every way the contract of
 * {@link StoreDirectory} allows.
 *
 * <pre>{@code
 * SimulatedDirectory disk = new SimulatedDirectory();
 * ... use it ...
 * SimulatedDirectory after = disk.crash(CrashState.random(seed)); // disk is now unusable; after holds what survived
 * }</pre>
 *
 * <p>Every change is recorded as an {@link Operation} in the {@link #log()}. {@link #crash} and {@link #afterCrash}
 * decide the fate of each {@link #unsynced()} operation. {@link #dieAt} crashes at a chosen operation,
 * {@link #replay()} steps through all of them, {@link #failAt} and {@link #failFrom} inject errors, {@link #capacity}
 * limits the disk size, and {@link #leaks()} lists unreleased resources.
 *
 * <p>All state, including the {@link SimulatedDisk}, is guarded by this object's monitor.
 */
public final class SimulatedDirectory implements StoreDirectory {
    static final Path PATH = Path.of("simulated");

    private final SimulatedDisk disk;
    private final Map<String, FileBytes> start;
    private final CallGate gate = new CallGate();
    private final Set<String> locks = new HashSet<>();
    private final Set<Object> open = Collections.newSetFromMap(new IdentityHashMap<>());

    /** They are not listed, have their own faults and capacity, and keep only what is synced in a crash. */
    private final Map<String, SimulatedDirectory> subdirectories = new LinkedHashMap<>();

    private volatile boolean nested;
    private long peakMemory;
    private long reservedForRoot;
    private long capacity = 1L << 40;
    private boolean links = true;
    private String refusedName = "";
    private boolean windows;
    private long refusals;

    /** Creates an empty directory. */
    public SimulatedDirectory() {
        this(Map.of());
    }

    SimulatedDirectory(Map<String, FileBytes> files) {
        this.disk = new SimulatedDisk(files);
        this.start = new TreeMap<>();
        files.forEach((name, bytes) -> start.put(name, bytes.copy()));
    }

    // ---- simulation control

    /** Returns all modifying operations, ordered by index. */
    public synchronized List<Operation> log() {
        return List.copyOf(disk.log());
    }

    /** Returns the length of the log, which is the index of the next operation. */
    public synchronized int operations() {
        return disk.log().size();
    }

    /** Returns the operations that a crash may lose now, in order. */
    public synchronized List<Operation> unsynced() {
        return List.copyOf(disk.unsynced());
    }

    /**
     * Crashes and returns a new directory with what survives. This one rejects all further changes, but reads and
     * mappings still work.
     */
    public synchronized SimulatedDirectory crash(CrashState state) {
        gate.die();
        return afterCrash(state);
    }

    /** Returns what a crash would leave now, without crashing. */
    public synchronized SimulatedDirectory afterCrash(CrashState state) {
        SimulatedDirectory after = new SimulatedDirectory(disk.after(state));
        after.capacity = capacity;
        after.windows = windows;
        subdirectories.forEach(
                (name, child) -> after.subdirectories.put(name, child.afterCrash(CrashState.syncedOnly())));
        return after;
    }

    /** Crashes before the operation with this index; it and all later ones throw. */
    public synchronized void dieAt(int index) {
        gate.dieAt(index);
    }

    /** The subdirectories, oldest first. */
    public synchronized List<SimulatedDirectory> subdirectories() {
        return List.copyOf(subdirectories.values());
    }

    /** Whether the directory has crashed. */
    public synchronized boolean isDead() {
        return gate.isDead();
    }

    /** Keeps the history for {@link #replay()}. Must be called before the first operation. */
    public synchronized SimulatedDirectory keepHistory() {
        if (!disk.log().isEmpty()) {
            throw new IllegalStateException(
                    "too late to keep history, after " + disk.log().size() + " operations");
        }
        disk.keepHistory();
        return this;
    }

    /** Returns a replay of the history so far, positioned at its start. */
    public synchronized Replay replay() {
        if (!disk.keepsHistory()) {
            throw new IllegalStateException("keepHistory() was not called");
        }
        return new Replay(start, log(), capacity);
    }

    /** Fails the nth next call that the fault applies to, counting from 1. */
    public synchronized void failAt(long n, Fault fault) {
        gate.faults().add(n, fault, false);
    }

    /** Fails the nth next call that the fault applies to, and all later ones. */
    public synchronized void failFrom(long n, Fault fault) {
        gate.faults().add(n, fault, true);
    }

    /** Clears all faults. */
    public synchronized void heal() {
        gate.faults().clear();
    }

    /** Returns the number of injected failures so far. */
    public synchronized long failures() {
        return gate.faults().fired();
    }

    /** Returns which of those failures, from 1, has thrown this exception; 0 if none has. */
    public synchronized long failureNumber(Throwable exception) {
        return gate.faults().numberOf(exception);
    }

    /** Returns the number of fallible calls so far. */
    public synchronized long calls() {
        return gate.faults().calls();
    }

    /** Sets the disk's capacity in bytes. */
    public synchronized void capacity(long bytes) {
        capacity = bytes;
    }

    /** Returns the free space in bytes. */
    public synchronized long free() {
        return Math.max(0, capacity - disk.written());
    }

    /** Returns the used space in bytes. */
    public synchronized long used() {
        return disk.written();
    }

    /** Returns the total length of the files, including their holes. */
    public synchronized long length() {
        return disk.length();
    }

    /** Simulates another process filling the disk. */
    public synchronized void fillDisk() {
        capacity = disk.written();
    }

    /** Fails each attempt to create this file, without counting it as an operation. Returns this directory. */
    public synchronized SimulatedDirectory refuseToCreate(String name) {
        refusedName = name;
        return this;
    }

    /** Rejects hard links from now on, as if on another file system. */
    public synchronized void refuseLinks() {
        links = false;
    }

    /**
     * Applies Windows' rules as {@link RealDirectory} exposes them: an open or mapped file cannot be replaced, and a
     * mapped file cannot be truncated to any length.
     */
    public synchronized SimulatedDirectory windowsRules() {
        windows = true;
        return this;
    }

    /** The number of operations that Windows' rules have refused. */
    public synchronized long refusals() {
        return refusals;
    }

    /** Like {@link #exists}, but no fault strikes it. */
    public synchronized boolean has(String name) {
        return disk.find(name) != null;
    }

    /** Returns a file's currently visible content. */
    public synchronized byte[] content(String name) throws IOException {
        return node(name).seen.toArray();
    }

    /** Replaces or creates a file, durably and without logging an operation. */
    public synchronized void damage(String name, byte[] content) {
        if (disk.keepsHistory()) {
            throw new IllegalStateException("corruption cannot be recorded in the history");
        }
        disk.damage(name, content);
    }

    /** Inverts a byte in the page cache and on the disk, if the file has it. A second call undoes that. */
    public synchronized void flip(String name, int offset) {
        disk.flip(name, offset);
    }

    /** The files, mappings, memory and locks that were not closed or released. */
    public synchronized List<String> leaks() {
        List<String> all = new ArrayList<>();
        locks.forEach(name -> all.add(name + ", locked"));
        open.forEach(o -> all.add(o.toString()));
        Collections.sort(all);
        return all;
    }

    /** Returns the peak off-heap memory in bytes. */
    public synchronized long peakMemory() {
        return peakMemory;
    }

    // ---- StoreDirectory

    @Override
    public Path path() {
        return PATH;
    }

    @Override
    public synchronized List<String> list() throws IOException {
        gate.call(Fault.Call.LIST, "");
        return List.copyOf(disk.names());
    }

    @Override
    public synchronized boolean exists(String name) throws IOException {
        CallGate.checkName(name);
        gate.call(Fault.Call.EXISTS, name);
        return disk.find(name) != null;
    }

    @Override
    public synchronized WritableFile create(String name) throws IOException {
        CallGate.checkName(name);
        if (name.equals(refusedName)) {
            throw new IOException(name + " is refused");
        }
        Fault late = gate.change(nextIndex(), Fault.Call.CREATE, name);
        if (disk.find(name) != null) {
            throw new FileAlreadyExistsException(name);
        }
        int number = disk.nextNode();
        disk.apply(Operation.ofName(nextIndex(), Operation.Kind.CREATE, number, name, ""));
        gate.fail(late, name);
        return began(new SimulatedWritableFile(this, node(name), name));
    }

    @Override
    public synchronized WritableFile reopen(String name) throws IOException {
        CallGate.checkName(name);
        gate.call(Fault.Call.OPEN, name);
        return began(new SimulatedWritableFile(this, node(name), name));
    }

    /** Simulates a link with a durable copy, which is equivalent for immutable files. */
    @Override
    public synchronized SimulatedDirectory subdirectory(String name) {
        SimulatedDirectory child = subdirectories.computeIfAbsent(name, absent -> new SimulatedDirectory());
        child.nested = true;
        return child;
    }

    @Override
    public boolean link(StoreDirectory source, String name) throws IOException {
        if (!(source instanceof SimulatedDirectory)) {
            return false;
        }
        byte[] content = ((SimulatedDirectory) source).durableContent(name);
        synchronized (this) {
            CallGate.checkName(name);
            Fault late = gate.change(nextIndex(), Fault.Call.LINK, name);
            if (!links) {
                return false;
            }
            if (disk.find(name) != null) {
                throw new FileAlreadyExistsException(name);
            }
            int number = disk.nextNode();
            disk.apply(Operation.ofName(nextIndex(), Operation.Kind.CREATE, number, name, ""));
            disk.apply(Operation.write(nextIndex(), number, name, 0, content));
            disk.apply(Operation.force(nextIndex(), Operation.Kind.FORCE, number, name, false));
            gate.fail(late, name);
            return true;
        }
    }

    private synchronized byte[] durableContent(String name) throws IOException {
        SimulatedDisk.Node node = node(name);
        byte[] content = node.seen.toArray();
        // The truncation of its preallocated zeros may have failed before the fsync.
        byte[] durable = node.durable.toArray();
        if (durable.length < content.length || !Arrays.equals(Arrays.copyOf(content, durable.length), durable)) {
            throw new IllegalStateException(name + " must be synced before it is linked");
        }
        return content;
    }

    @Override
    public synchronized ReadableFile open(String name) throws IOException {
        CallGate.checkName(name);
        gate.call(Fault.Call.OPEN, name);
        return began(new SimulatedReadableFile(this, node(name), name));
    }

    @Override
    public synchronized void truncate(String name, long length) throws IOException {
        CallGate.checkName(name);
        Fault late = gate.change(nextIndex(), Fault.Call.TRUNCATE, name);
        SimulatedDisk.Node node = node(name);
        int present = node.seen.length();
        if (length > present) {
            throw new IOException(name + ": is " + present + " bytes long, cannot be truncated to " + length);
        }
        refuseOnWindows(length < present && !node.mappings.isEmpty(), name);
        for (SimulatedMapping mapping : node.mappings) {
            if (mapping.reachableEnd() > length) {
                throw new IllegalStateException("truncating " + name + " to " + length + " under a " + mapping);
            }
        }
        disk.apply(Operation.ofLength(nextIndex(), Operation.Kind.TRUNCATE, node.number, name, (int) length));
        gate.fail(late, name);
        force(node, name);
    }

    @Override
    public synchronized void rename(String from, String to) throws IOException {
        CallGate.checkName(from);
        CallGate.checkName(to);
        Fault late = gate.change(nextIndex(), Fault.Call.RENAME, from);
        SimulatedDisk.Node replaced = disk.find(to);
        refuseOnWindows(replaced != null && (replaced.handles > 0 || !replaced.mappings.isEmpty()), to);
        disk.apply(Operation.ofName(nextIndex(), Operation.Kind.RENAME, node(from).number, from, to));
        gate.fail(late, from);
    }

    @Override
    public synchronized boolean delete(String name) throws IOException {
        CallGate.checkName(name);
        Fault late = gate.change(nextIndex(), Fault.Call.DELETE, name);
        SimulatedDisk.Node node = disk.find(name);
        if (node != null) {
            disk.apply(Operation.ofName(nextIndex(), Operation.Kind.DELETE, node.number, name, ""));
        }
        gate.fail(late, name);
        return node != null;
    }

    @Override
    public synchronized void forceNames() throws IOException {
        gate.ensureOpen();
        force(Fault.Call.FORCE_NAMES, Operation.Kind.FORCE_NAMES, -1, "");
    }

    @Override
    public synchronized @Nullable Closeable tryLock(String name) throws IOException {
        CallGate.checkName(name);
        gate.fail(gate.change(nextIndex(), Fault.Call.LOCK, name), name);
        if (locks.contains(name)) {
            return null;
        }
        if (disk.find(name) == null) {
            disk.apply(Operation.ofName(nextIndex(), Operation.Kind.CREATE, disk.nextNode(), name, ""));
        }
        locks.add(name);
        return new SimulatedLock(this, name);
    }

    @Override
    public synchronized boolean isLocked(String name) throws IOException {
        CallGate.checkName(name);
        gate.ensureOpen();
        return locks.contains(name);
    }

    @Override
    public synchronized void force(String name) throws IOException {
        CallGate.checkName(name);
        gate.ensureOpen();
        force(node(name), name);
    }

    /** A simulation is reproducible byte for byte. */
    @Override
    public long newNonce() {
        return 0;
    }

    @Override
    public synchronized long usableBytes() throws IOException {
        gate.call(Fault.Call.SPACE, "");
        return Math.max(0, free() - reservedForRoot);
    }

    @Override
    public synchronized long freeBytes() {
        return free();
    }

    /** Reserves free bytes for root, which the store runs as: they are writable but not reported as usable. */
    public synchronized void reserveForRoot(long bytes) {
        reservedForRoot = bytes;
    }

    @Override
    public synchronized long totalBytes() throws IOException {
        gate.call(Fault.Call.SPACE, "");
        return capacity;
    }

    @Override
    public synchronized Mapping allocate(long bytes) {
        if (bytes < 1 || bytes > MAX_MAPPING) {
            throw new IllegalArgumentException("can allocate 1 to " + MAX_MAPPING + " bytes, not " + bytes);
        }
        try {
            gate.call(Fault.Call.ALLOCATE, "memory of " + bytes + " bytes");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        SimulatedMemory memory = began(new SimulatedMemory(this, (int) bytes));
        long held = open.stream()
                .mapToLong(o -> o instanceof SimulatedMemory each ? each.length() : 0)
                .sum();
        peakMemory = Math.max(peakMemory, held);
        return memory;
    }

    @Override
    public synchronized void close() {
        if (!nested) {
            gate.close();
        }
    }

    // ---- called by open files, with the directory locked

    /** Writes as much as the capacity and the faults allow. */
    void write(SimulatedDisk.Node node, String name, int position, byte[] bytes) throws IOException {
        gate.ensureAlive(nextIndex(), name);
        Fault fault = gate.faults().next(Fault.Call.WRITE);
        int done = fault == null ? bytes.length : fault.done(bytes.length);
        long growth = Math.max(0, (long) position + done - node.seen.written());
        long room = free();
        if (growth > room) {
            fault = Fault.ENOSPC;
            done = (int) Math.max(0, done - (growth - room));
        }
        if (done > 0) {
            byte[] part = done == bytes.length ? bytes : Arrays.copyOf(bytes, done);
            disk.apply(Operation.write(nextIndex(), node.number, name, position, part));
        }
        gate.fail(fault, name);
    }

    void extend(SimulatedDisk.Node node, String name, int length) throws IOException {
        Fault late = gate.changeOfOpenFile(nextIndex(), Fault.Call.EXTEND, name);
        if (length > node.seen.length()) {
            disk.apply(Operation.ofLength(nextIndex(), Operation.Kind.EXTEND, node.number, name, length));
        }
        gate.fail(late, name);
    }

    void force(SimulatedDisk.Node node, String name) throws IOException {
        force(Fault.Call.FORCE, Operation.Kind.FORCE, node.number, name);
    }

    /**
     * A failed fsync loses the data it covered, unless the fault is a late one. The exception is the same in both
     * cases.
     */
    private void force(Fault.Call call, Operation.Kind kind, int file, String name) throws IOException {
        try {
            gate.ensureAlive(nextIndex(), name);
            Fault fault = gate.faults().next(call);
            boolean lost = fault != null && !fault.failsAfterEffect();
            disk.apply(Operation.force(nextIndex(), kind, file, name, lost));
            gate.fail(fault, name);
        } catch (IOException e) {
            throw new ForceFailedException(PATH.resolve(name).toString(), e);
        }
    }

    Mapping map(SimulatedDisk.Node node, String name, long position, long length) throws IOException {
        if (length < 0 || length > MAX_MAPPING) {
            throw new IllegalArgumentException(name + ": can map 0 to " + MAX_MAPPING + " bytes, not " + length);
        }
        gate.fail(gate.faults().next(Fault.Call.MAP), name);
        if (position + length > node.seen.length()) {
            throw new EOFException(
                    name + ": is " + node.seen.length() + " bytes long, cannot map " + (position + length));
        }
        if (disk.find(name) != node) {
            throw new NoSuchFileException(name, null, "another file has got this name since it was opened");
        }
        return began(new SimulatedMapping(this, node, name, (int) position, (int) length));
    }

    synchronized boolean isNamed(SimulatedDisk.Node node, String name) {
        return disk.find(name) == node;
    }

    /** Applies faults to a read of an open file. */
    void checkRead(Fault.Call call, String name) throws IOException {
        gate.fail(gate.faults().next(call), name);
    }

    <T> T began(T use) {
        open.add(use);
        return use;
    }

    void unlocked(String name) {
        locks.remove(name);
    }

    void ended(Object use) {
        open.remove(use);
    }

    private SimulatedDisk.Node node(String name) throws NoSuchFileException {
        SimulatedDisk.Node node = disk.find(name);
        if (node == null) {
            throw new NoSuchFileException(name);
        }
        return node;
    }

    private void refuseOnWindows(boolean inUse, String name) throws FileInUseException {
        if (windows && inUse) {
            refusals++;
            throw new FileInUseException(PATH.resolve(name).toString(), "sharing violation");
        }
    }

    private int nextIndex() {
        return disk.log().size();
    }
}
