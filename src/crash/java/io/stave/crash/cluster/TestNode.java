package io.stave.crash.cluster;

import io.stave.crash.support.Jvm;
import io.stave.crash.support.Scratch;
import io.stave.crash.support.Volume;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A node of a {@link TestCluster}: its disk and its server process, if one was started. */
final class TestNode {
    final Path directory;
    final @Nullable Volume volume;

    /** Of the release that it runs from its next start on. */
    String classPath;

    /** The address of the node whose place it takes when it joins; empty if none. */
    String replaces = "";

    /** Whether nobody starts it before all is healed. */
    volatile boolean isLost;

    /** Whether it is being removed or replaced, and so must not join anew. */
    volatile boolean isLeaving;

    /** How often it has lost what it had. */
    final AtomicInteger losses = new AtomicInteger();

    /** Whether {@link #rot} has damaged what it has now. */
    volatile boolean hasRotted;

    /** Whether its disk has ever lied or damaged something. */
    volatile boolean hadBadDisk;

    /** What it was called when all were last well, and how often that has changed. */
    private String lastName = "";

    private int renamings;

    volatile @Nullable Jvm process;
    private volatile boolean paused;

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

    /** Where a test speaks to the rules that the server obeys; see {@link FaultSwitches} and {@link Steps}. */
    Path switches() {
        return directory.resolve("switches");
    }

    /** Has a rule of {@code cluster.btm} strike; see {@link FaultSwitches}. */
    void turnOn(String name, long value) throws IOException {
        Path unused = Files.writeString(switches().resolve(name), String.valueOf(value));
    }

    void turnOff(String... names) throws IOException {
        for (String name : names) {
            Files.deleteIfExists(switches().resolve(name));
        }
    }

    void started(Jvm next) {
        paused = false; // The last one may have been killed while it was.
        process = next;
    }

    /** Whether there is a process, which may be paused. */
    boolean isAlive() {
        return process != null && process.isAlive();
    }

    boolean runs() {
        return isAlive() && !paused;
    }

    /** Whether its directory says that it has joined, and has not left. */
    boolean isMember() {
        try {
            NodeFile file = NodeFile.read(NodeDirectory.of(data()));
            return file != null && file.state() == NodeFile.State.MEMBER;
        } catch (IOException e) {
            return false; // It is being wiped.
        }
    }

    /** What it is called in its cluster, which tells it from others that had its address; empty if it is in none. */
    String name() throws IOException {
        NodeFile file = NodeFile.read(NodeDirectory.of(data()));
        return file == null ? "" : file.self().toString();
    }

    /** A node that has lost something joins again under a new name, and nobody would notice the loss. */
    void requireNoLoss() throws IOException {
        String now = name();
        if (!lastName.isEmpty() && !now.equals(lastName) && ++renamings > losses.get()) {
            throw new AssertionError(lastName + " has joined again as " + now + ", though its disk has lost nothing");
        }
        lastName = now;
    }

    /** A replica that the others find different is replaced, and nobody would notice that either. */
    void requireNoDifference() {
        if (!hadBadDisk && hasSaid("differs from the majority", "is not that of the majority")) {
            throw new AssertionError("a node whose disk is sound has other data than the rest:\n" + process.output());
        }
    }

    /** Whether it has got the data of its cluster, or has founded that. */
    boolean hasData() throws IOException {
        try (Stream<Path> snapshots = Files.list(NodeDirectory.of(data()).resolve("snapshots"))) {
            return snapshots.anyMatch(one -> one.getFileName().toString().startsWith("snapshot_"));
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    /** Whether the last process logged a message. Pass the current wording, and that of 0.3.0 if it differs. */
    boolean hasSaid(String... wordings) {
        Jvm last = process;
        return last != null && Stream.of(wordings).anyMatch(last.output()::contains);
    }

    /** In how many lines its last process has said something. */
    long timesSaid(String text) {
        Jvm last = process;
        List<String> lines = last == null ? List.of() : last.lines("");
        return lines.stream().filter(line -> line.contains(text)).count();
    }

    void pause() throws IOException, InterruptedException {
        if (isAlive()) {
            process.pause();
            paused = true;
        }
    }

    void resume() throws IOException, InterruptedException {
        if (paused && process != null) {
            process.resume();
        }
        paused = false;
    }

    /** Ends whatever was done to it, but does not start it. */
    void heal() throws IOException, InterruptedException {
        turnOff(FaultSwitches.NAMES.toArray(String[]::new));
        empty();
        resume();
        isLost = false;
    }

    /** Takes all the space that its disk has left. */
    void fill() throws IOException {
        Volume.crowd(filler());
    }

    /** Gives that space back. */
    void empty() throws IOException {
        Files.deleteIfExists(filler());
    }

    /** Deletes all that it has; it does not run. */
    void wipe() throws IOException {
        hasRotted = false;
        delete(data());
        delete(copied()); // It would be of a node that is no member any more.
    }

    private static void delete(Path directory) throws IOException {
        if (Files.exists(directory)) {
            Scratch.deleteAll(directory);
        }
    }

    /** Keeps a copy of all that it has; it does not run. */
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

    /** Has it go back to its copy; it does not run. */
    void putBack() throws IOException {
        delete(data());
        Path unused = Files.move(copied(), data());
    }

    /** Changes a bit wherever its files have some bytes, also while it runs. */
    void rot(byte[] bytes) throws IOException {
        hasRotted = true;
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
            // The server has deleted a file meanwhile; the rest stays as it is.
        }
    }

    /** Changes a bit in one of its files; it does not run. */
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

    /** Adds what the server has said to a file, which a later one adds to. */
    void keepOutput() throws IOException {
        Path log = directory.resolve("output");
        String before = Files.exists(log) ? Files.readString(log) : "";
        Path unused = Files.writeString(log, before + process.output() + "\n\n");
    }
}
