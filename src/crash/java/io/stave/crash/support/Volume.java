package io.stave.crash.support;

import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A dedicated file system that can be mounted, filled and cut off: ext4 or xfs in an image file on a loop device, or a
 * tmpfs. Requires root.
 *
 * <p>Use it in a private mount namespace ({@link Namespace}), so that nothing stays mounted however the JVM exits. The
 * kernel allocates the loop device and releases it on unmount.
 */
public final class Volume implements Closeable {

    private static final int UNMOUNT_TRIES = 20;
    private static final int MAX_WRITE_BYTES = 1 << 20;
    private static final int MIN_WRITE_BYTES = 512;

    private final Path mountPoint;
    private final List<String> mount;
    private boolean mounted;

    private Volume(Path mountPoint, List<String> mount) {
        this.mountPoint = mountPoint;
        this.mount = mount;
    }

    /** Creates and mounts an empty ext4 or xfs of the given size in a sparse image file. */
    public static Volume format(String fileSystem, Path directory, long bytes)
            throws IOException, InterruptedException {
        return format(fileSystem, directory, bytes, "loop");
    }

    /**
     * As above, for tests without power cuts: an fsync need not reach the underlying disk, which takes milliseconds.
     */
    public static Volume formatUnsafe(String fileSystem, Path directory, long bytes)
            throws IOException, InterruptedException {
        return format(fileSystem, directory, bytes, "loop,barrier=0");
    }

    private static Volume format(String fileSystem, Path directory, long bytes, String options)
            throws IOException, InterruptedException {
        Path image = Files.createFile(directory.resolve("image"));
        run("truncate", "-s", String.valueOf(bytes), image.toString());
        if (fileSystem.equals("ext4")) {
            // Reserve no blocks for root, which would be space that the file system does not report.
            run("mkfs.ext4", "-q", "-F", "-m", "0", image.toString());
        } else {
            run("mkfs." + fileSystem, "-q", "-f", image.toString());
        }
        Path mountPoint = Files.createDirectory(directory.resolve("mnt"));
        Volume volume = new Volume(
                mountPoint, List.of("mount", "-t", fileSystem, "-o", options, image.toString(), mountPoint.toString()));
        volume.mount();
        return volume;
    }

    /** Mounts an empty tmpfs of the given size. */
    public static Volume tmpfs(Path directory, long bytes) throws IOException, InterruptedException {
        Path mountPoint = Files.createDirectory(directory.resolve("mnt"));
        Volume volume = new Volume(
                mountPoint, List.of("mount", "-t", "tmpfs", "-o", "size=" + bytes, "stave", mountPoint.toString()));
        volume.mount();
        return volume;
    }

    public Path path() {
        return mountPoint;
    }

    public void mount() throws IOException, InterruptedException {
        run(mount.toArray(String[]::new));
        mounted = true;
    }

    /**
     * Simulates a power cut by shutting down the file system without flushing its log. Unsynced data is lost, and every
     * later call fails.
     *
     * @return the monotonic time just before the cut, which follows within a millisecond
     */
    public long cut() throws IOException, InterruptedException {
        Process xfsIo = new ProcessBuilder("xfs_io", "-x", mountPoint.toString())
                .redirectErrorStream(true)
                .start();
        try (OutputStream commands = xfsIo.getOutputStream()) {
            TimeUnit.MILLISECONDS.sleep(
                    20); // let it start waiting for commands, so that the next one runs without delay
            long before = System.nanoTime();
            commands.write("shutdown\nquit\n".getBytes(StandardCharsets.US_ASCII));
            commands.close();
            String output = new String(xfsIo.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (xfsIo.waitFor() != 0) {
                throw new IOException("xfs_io: " + output);
            }
            return before;
        }
    }

    /** Fills all free space with a file, as another program might. */
    public static void crowd(Path file) throws IOException {
        try (OutputStream out = Files.newOutputStream(file)) {
            for (int bytes = MAX_WRITE_BYTES; bytes >= MIN_WRITE_BYTES; ) {
                try {
                    out.write(new byte[bytes]);
                } catch (IOException e) {
                    if (!String.valueOf(e.getMessage()).contains("No space left")) {
                        throw e;
                    }
                    bytes /= 2;
                }
            }
        }
    }

    /** Limits the loop device to one page per write until the unmount. */
    public void shortRequests() throws IOException, InterruptedException {
        String image = mountPoint.resolveSibling("image").toString();
        String device = Path.of(output("losetup", "-n", "-O", "NAME", "-j", image))
                .getFileName()
                .toString();
        Files.writeString(Path.of("/sys/block", device, "queue/max_sectors_kb"), "4");
    }

    /** Unmounts. Fails if a file or mapping there is still in use. */
    public void unmount() throws IOException, InterruptedException {
        for (int tries = 1; mounted; tries++) {
            try {
                run("umount", mountPoint.toString());
                mounted = false;
            } catch (IOException e) {
                if (tries == UNMOUNT_TRIES) {
                    throw e;
                }
                System.gc(); // on Java 17, this unmaps the files of a store that was not closed
                TimeUnit.MILLISECONDS.sleep(50);
            }
        }
    }

    @Override
    public void close() throws IOException {
        try {
            unmount();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while unmounting " + mountPoint, e);
        }
    }

    private static void run(String... command) throws IOException, InterruptedException {
        String unused = output(command);
    }

    private static String output(String... command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        int exit = process.waitFor();
        if (exit != 0) {
            throw new IOException(String.join(" ", command) + ": exit " + exit + ", " + output.strip());
        }
        return output.strip();
    }
}
