package io.stave.crash.cluster;

import io.stave.crash.support.Volume;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A node of a {@link TestCluster}: its disk and its server process, if one was started. */
final class TestNode {
    final Path directory;
    final @Nullable Volume volume;

    /** The class path for the node's next start. */
    String classPath;

    /** The address of the node that this one replaces when it joins, or an empty string. */
    String replaces = "";

    /** Whether the node stays down until the cluster is healed. */
    volatile boolean isLost;

    /** Whether the node is being removed or replaced, and so must not rejoin. */
    volatile boolean isLeaving;

    /** How often the node has lost its data. */
    final AtomicInteger losses = new AtomicInteger();

    /** Whether {@link #rot} has corrupted its current data. */
    volatile boolean hasBitRot;

    /** Whether its disk has ever skipped an fsync or corrupted data. */
    volatile boolean hadBadDisk;

    /** Its id when the cluster was last healthy, and how often the id has changed. */
    private String lastName = "";

    private int renamings;

    volatile @Nullable Jvm process;
    private volatile boolean paused;
    private volatile long pauseSignalled;
    private volatile long pauseEffective;
    final PauseHistory pauses = new PauseHistory();

    TestNode(Path directory, @Nullable Volume volume, String classPath) {
        this.directory = directory;
        this.volume = volume;
        this.classPath = classPath;
    }

    private Path disk() {
        return volume == null ? directory : volume.path();
    }

    Path data() {
        return disk().resolve("data");
    }

    private Path filler() {
        return disk().resolve("filler");
    }

    private Path copied() {
        return disk().resolve("copy");
    }

    /** The directory through which a test controls the server's rules; see {@link FaultSwitches} and {@link Steps}. */
    Path switches() {
        return directory.resolve("switches");
    }

    /** Activates a {@code cluster.btm} rule; see {@link FaultSwitches}. */
    void turnOn(String name, long value) throws IOException {
        Path unused = Files.writeString(switches().resolve(name), String.valueOf(value));
    }

    void turnOff(String... names) throws IOException {
        for (String name : names) {
            Files.deleteIfExists(switches().resolve(name));
        }
    }

    void started(Jvm next) {
        paused = false; // The previous process may have been killed while paused.
        process = next;
    }

    /** Whether the node has a process, even a paused one. */
    boolean isAlive() {
        return process != null && process.isAlive();
    }

    boolean runs() {
        return isAlive() && !paused;
    }

    /** Whether, according to its directory, the node has joined and not left. */
    boolean isMember() {
        try {
            NodeFile file = NodeFile.read(NodeDirectory.of(data()));
            return file != null && file.state() == NodeFile.State.MEMBER;
        } catch (IOException e) {
            return false; // It is being wiped.
        }
    }

    /** The node's id, which distinguishes it from earlier nodes at its address; empty if it is in no cluster. */
    String name() throws IOException {
        NodeFile file = NodeFile.read(NodeDirectory.of(data()));
        return file == null ? "" : file.self().toString();
    }

    /** A node that has lost data rejoins under a new id, which would otherwise hide the loss. */
    void requireNoLoss() throws IOException {
        String now = name();
        if (!lastName.isEmpty() && !now.equals(lastName) && ++renamings > losses.get()) {
            throw new AssertionError(lastName + " rejoined as " + now + ", although its disk lost nothing");
        }
        lastName = now;
    }

    /** A diverged replica is replaced automatically, which would otherwise hide the divergence. */
    void requireNoDifference() {
        if (!hadBadDisk && hasLogged("differs from the majority", "is not that of the majority")) {
            throw new AssertionError("a node with a healthy disk has diverged from its peers:\n" + process.output());
        }
    }

    /** Whether the node has received its cluster's data or has bootstrapped the cluster. */
    boolean hasData() throws IOException {
        try (Stream<Path> snapshots = Files.list(NodeDirectory.of(data()).resolve("snapshots"))) {
            return snapshots.anyMatch(one -> one.getFileName().toString().startsWith("snapshot_"));
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    /** Whether the last process logged a message. Pass the current wording, and that of 0.3.0 if it differs. */
    boolean hasLogged(String... messages) {
        Jvm last = process;
        return last != null && Stream.of(messages).anyMatch(last.output()::contains);
    }

    /** The number of output lines of its latest process that contain the text. */
    long timesLogged(String text) {
        Jvm last = process;
        List<String> lines = last == null ? List.of() : last.lines("");
        return lines.stream().filter(line -> line.contains(text)).count();
    }

    void pause() throws IOException, InterruptedException {
        if (runs()) {
            pauseSignalled = System.nanoTime();
            process.pause();
            pauseEffective = System.nanoTime();
            paused = true;
        }
    }

    void resume() throws IOException, InterruptedException {
        if (paused && process != null) {
            pauses.add(pauseSignalled, pauseEffective, System.nanoTime());
            process.resume();
        }
        paused = false;
    }

    /** Ends all faults on the node without starting it. */
    void heal() throws IOException, InterruptedException {
        turnOff(FaultSwitches.NAMES.toArray(String[]::new));
        empty();
        resume();
        isLost = false;
    }

    /** Fills the node's disk. */
    void fill() throws IOException {
        Volume.crowd(filler());
    }

    /** Frees that space. */
    void empty() throws IOException {
        Files.deleteIfExists(filler());
    }

    /** Deletes all data of the stopped node. */
    void wipe() throws IOException {
        hasBitRot = false;
        delete(data());
        delete(copied()); // The copy would belong to a former member.
    }

    private static void delete(Path directory) throws IOException {
        if (Files.exists(directory)) {
            Scratch.deleteAll(directory);
        }
    }

    /** Copies all data of the stopped node. */
    void copy() throws IOException, InterruptedException {
        delete(copied());
        String command = "cp -a '" + data() + "' '" + copied() + "' && sync -f '" + copied() + "'";
        int exit = new ProcessBuilder("sh", "-c", command).inheritIO().start().waitFor();
        if (exit != 0) {
            throw new IOException(command + ": exit " + exit);
        }
    }

    boolean hasCopy() {
        return Files.exists(copied());
    }

    /** Rolls the stopped node back to its copy. */
    void putBack() throws IOException {
        delete(data());
        Path unused = Files.move(copied(), data());
    }

    /** Flips a bit in every occurrence of these bytes in the node's files, even while it runs. */
    void rot(byte[] bytes) throws IOException {
        hasBitRot = true;
        hadBadDisk = true;
        String sought = new String(bytes, StandardCharsets.ISO_8859_1);
        try (Stream<Path> all = Files.walk(data())) {
            for (Path file : all.filter(Files::isRegularFile).toList()) {
                int place = Files.readString(file, StandardCharsets.ISO_8859_1).lastIndexOf(sought);
                if (place >= 0) {
                    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                        int unused = channel.write(ByteBuffer.wrap(new byte[] {(byte) (bytes[0] ^ 1)}), place);
                    }
                }
            }
        } catch (NoSuchFileException | UncheckedIOException e) {
            // The server has deleted a file in the meantime; the rest is left unchanged.
        }
    }

    /**
     * Like {@link #rot}, but spares the Raft log. Closing the result flips the bits back, so that no copy that went
     * unread is found during a later fault.
     */
    Closeable rotData(byte[] bytes) throws IOException {
        hadBadDisk = true;
        String sought = new String(bytes, StandardCharsets.ISO_8859_1);
        Map<FileChannel, Integer> flipped = new HashMap<>();
        try (Stream<Path> all = Files.walk(data())) {
            for (Path file : all.filter(TestNode::isDataSegment).toList()) {
                int place = Files.readString(file, StandardCharsets.ISO_8859_1).lastIndexOf(sought);
                if (place >= 0) {
                    FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE);
                    flipped.put(channel, place);
                    int unused = channel.write(ByteBuffer.wrap(new byte[] {(byte) (bytes[0] ^ 1)}), place);
                }
            }
        } catch (NoSuchFileException | UncheckedIOException e) {
            // The server has deleted a file in the meantime; the rest is left unchanged.
        }
        return () -> {
            for (Map.Entry<FileChannel, Integer> bit : flipped.entrySet()) {
                try (FileChannel channel = bit.getKey()) {
                    int unused = channel.write(ByteBuffer.wrap(bytes, 0, 1), bit.getValue());
                }
            }
        };
    }

    private static boolean isDataSegment(Path file) {
        return file.toString().endsWith(".seg") && file.getParent().endsWith("data");
    }

    /** Flips a bit in one file of the stopped node. */
    void damage(SplittableRandom random) throws IOException {
        hadBadDisk = true;
        List<Path> files;
        try (Stream<Path> all = Files.walk(data())) {
            files = all.filter(
                            file -> Files.isRegularFile(file) && file.toFile().length() > 0)
                    .sorted()
                    .toList();
        }
        Path file = files.get(random.nextInt(files.size()));
        byte[] bytes = Files.readAllBytes(file);
        int place = random.nextInt(bytes.length);
        bytes[place] ^= (byte) (1 << random.nextInt(8));
        Path unused = Files.write(file, bytes);
        System.out.println("damaged byte " + place + " of " + file);
    }

    /** Appends the server's output to a file that is kept across restarts. */
    void keepOutput() throws IOException {
        Path log = directory.resolve("output");
        String before = Files.exists(log) ? Files.readString(log) : "";
        Path unused = Files.writeString(log, before + process.output() + "\n\n");
    }
}
