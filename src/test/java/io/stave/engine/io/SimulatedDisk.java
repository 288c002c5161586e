package io.stave.engine.io;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The content of a simulated disk in two versions: as running programs see it, and as it is durable.
 *
 * <p>Data becomes durable only by an fsync of its file, and directory entries only by an fsync of the directory.
 * Operations that are not yet durable are kept in order in {@link #unsynced}, and a crash decides the fate of each. As
 * on Linux, a failed fsync removes the operations it covered without making them durable: programs still see them, but
 * no crash preserves them. Guarded by the directory's lock.
 */
final class SimulatedDisk {

    /** A file, like an inode: contents, a number, and any number of names. */
    static final class Node {
        final int number;
        final List<SimulatedMapping> mappings = new ArrayList<>(1);
        FileBytes seen;
        FileBytes durable;

        /** The number of open handles. */
        int handles;

        /** Set once the file has no name and no crash can restore one. Only open handles still see it. */
        boolean gone;

        Node(int number, FileBytes seen, FileBytes durable) {
            this.number = number;
            this.seen = seen;
            this.durable = durable;
        }
    }

    private final List<Operation> log = new ArrayList<>();
    private final TreeMap<Integer, Operation> unsynced = new TreeMap<>();
    private final Map<Integer, Node> nodes = new HashMap<>();
    private final TreeMap<String, Node> names = new TreeMap<>();
    private final TreeMap<String, Node> durableNames = new TreeMap<>();
    private boolean keepsHistory;
    private int nextNode;

    /** Creates a disk on which everything is durable. */
    SimulatedDisk(Map<String, FileBytes> files) {
        new TreeMap<>(files).forEach((name, bytes) -> {
            Node node = newNode(nextNode, bytes.copy(), bytes.copy());
            names.put(name, node);
            durableNames.put(name, node);
        });
    }

    List<Operation> log() {
        return log;
    }

    /** Returns the operations that a crash may lose, in order. */
    Collection<Operation> unsynced() {
        return unsynced.values();
    }

    /** Keeps the bytes of all subsequent writes, even after they are synced. */
    void keepHistory() {
        keepsHistory = true;
    }

    boolean keepsHistory() {
        return keepsHistory;
    }

    @Nullable
    Node find(String name) {
        return names.get(name);
    }

    /** The number the next created file gets. */
    int nextNode() {
        return nextNode;
    }

    Collection<String> names() {
        return names.keySet();
    }

    /** Returns the used space: the bytes written to files that have a name. */
    long written() {
        long sum = 0;
        for (Node node : names.values()) {
            sum += node.seen.written();
        }
        return sum;
    }

    long length() {
        return names.values().stream().mapToLong(node -> node.seen.length()).sum();
    }

    /** Applies and logs an operation. */
    void apply(Operation operation) {
        if (operation.index() != log.size()) {
            throw new IllegalStateException("not the next operation: " + operation);
        }
        log.add(operation);
        switch (operation.kind()) {
            case CREATE, RENAME, DELETE -> {
                if (operation.kind() == Operation.Kind.CREATE) {
                    newNode(operation.file(), new FileBytes(), new FileBytes());
                }
                changeNames(operation, names, node(operation.file()));
                unsynced.put(operation.index(), operation);
            }
            case WRITE, EXTEND, TRUNCATE -> {
                Node node = nodes.get(operation.file()); // a replay has no open handles to files that are gone
                if (node != null) {
                    changeBytes(operation, node);
                }
                if (node != null && !node.gone) {
                    unsynced.put(operation.index(), operation);
                } else {
                    forget(operation);
                }
            }
            case FORCE -> {
                if (nodes.containsKey(operation.file())) {
                    force(operation, node(operation.file()));
                }
            }
            case FORCE_NAMES -> forceNames(operation);
        }
    }

    private Node newNode(int number, FileBytes seen, FileBytes durable) {
        Node node = new Node(number, seen, durable);
        nodes.put(number, node);
        nextNode = number + 1;
        return node;
    }

    private Node node(int number) {
        Node node = nodes.get(number);
        if (node == null) {
            throw new IllegalStateException("file " + number + " is gone");
        }
        return node;
    }

    private static void changeBytes(Operation operation, Node node) {
        Survival.whole().apply(operation, node.seen);
        if (operation.kind() == Operation.Kind.WRITE) {
            for (SimulatedMapping mapping : node.mappings) {
                mapping.written(operation.position(), operation.bytes());
            }
        }
    }

    private static void changeNames(Operation operation, Map<String, Node> all, Node node) {
        switch (operation.kind()) {
            case CREATE -> all.put(operation.name(), node);
            case DELETE -> all.remove(operation.name());
            case RENAME -> {
                all.remove(operation.name(), node);
                all.put(operation.target(), node);
            }
            default -> throw new IllegalArgumentException("not a directory operation: " + operation);
        }
    }

    private void force(Operation force, Node node) {
        unsynced.values().removeIf(operation -> {
            if (operation.file() != node.number || !operation.kind().ofBytes()) {
                return false;
            }
            if (!force.lost()) {
                Survival.whole().apply(operation, node.durable);
            }
            forget(operation);
            return true;
        });
    }

    private void forceNames(Operation force) {
        unsynced.values().removeIf(operation -> {
            if (!operation.kind().ofNames()) {
                return false;
            }
            if (!force.lost()) {
                changeNames(operation, durableNames, node(operation.file()));
            }
            return true;
        });
        dropNameless();
    }

    /** Discards the unsynced operations of files that no crash can bring back. */
    private void dropNameless() {
        Set<Node> named = new HashSet<>(names.values());
        named.addAll(durableNames.values());
        unsynced.values().removeIf(operation -> {
            boolean gone = operation.kind().ofBytes() && !named.contains(node(operation.file()));
            if (gone) {
                forget(operation);
            }
            return gone;
        });
        nodes.values().removeIf(node -> {
            node.gone = !named.contains(node);
            return node.gone && node.handles == 0;
        });
    }

    private void forget(Operation operation) {
        if (!keepsHistory) {
            operation.forgetBytes();
        }
    }

    /** Returns the files that a crash would leave, without modifying this disk. */
    Map<String, FileBytes> after(CrashState state) {
        Map<String, Node> left = new TreeMap<>(durableNames);
        Map<Node, FileBytes> changed = new HashMap<>();
        int position = 0;
        for (Operation operation : unsynced.values()) {
            Survival survival = state.of(operation, position++, unsynced.size());
            Node node = node(operation.file());
            if (operation.kind().ofBytes()) {
                survival.apply(operation, changed.computeIfAbsent(node, n -> n.durable.copy()));
            } else if (survival.keepsName()) {
                changeNames(operation, left, node);
            }
        }
        Map<String, FileBytes> files = new TreeMap<>();
        left.forEach((name, node) -> files.put(name, changed.getOrDefault(node, node.durable)));
        return files;
    }

    /** Returns the currently visible files. */
    Map<String, FileBytes> seen() {
        Map<String, FileBytes> files = new TreeMap<>();
        names.forEach((name, node) -> files.put(name, node.seen));
        return Collections.unmodifiableMap(files);
    }

    /** Replaces a file's bytes durably, bypassing the log. */
    void damage(String name, byte[] content) {
        Node node = names.get(name);
        if (node == null) {
            node = newNode(nextNode, new FileBytes(), new FileBytes());
            names.put(name, node);
            durableNames.put(name, node);
        }
        int number = node.number;
        unsynced.values()
                .removeIf(operation ->
                        operation.file() == number && operation.kind().ofBytes());
        node.seen = FileBytes.of(content);
        node.durable = node.seen.copy();
        for (SimulatedMapping mapping : node.mappings) {
            mapping.written(0, content);
        }
    }

    void flip(String name, int offset) {
        Node node = names.get(name);
        if (node == null || offset >= node.seen.length()) {
            return;
        }
        byte[] flipped = new byte[1];
        node.seen.read(offset, flipped, 0, 1);
        flipped[0] ^= (byte) 0xFF;
        node.seen.write(flipped, 0, 1, offset);
        if (offset < node.durable.length()) {
            node.durable.write(flipped, 0, 1, offset);
        }
        node.mappings.forEach(mapping -> mapping.written(offset, flipped));
    }
}
