package io.stave.crash.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.stave.crash.support.Volume;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterService;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;

/**
 * Fills a cluster's disk until puts are rejected, deletes all keys, and writes again. The three nodes share a volume so
 * that they run out of space together. Runs in a {@link io.stave.crash.support.Namespace}.
 */
final class FullCluster {

    private static final int NODES = 3;
    private static final long VOLUME_BYTES = 1L << 30;
    private static final int VALUE_BYTES = 100_000;
    private static final int FIRST_PORT = 15_000;

    private final List<ClusterService> nodes = new ArrayList<>();

    private FullCluster() {}

    /** Takes one argument: the directory in which to mount the volume. */
    public static void main(String[] arguments) throws Exception {
        Volume made;
        try {
            made = Volume.tmpfs(Path.of(arguments[0]), VOLUME_BYTES);
        } catch (IOException e) {
            System.out.println(e.getMessage());
            System.exit(io.stave.crash.support.Namespace.CANNOT_MOUNT);
            return;
        }
        try (Volume volume = made) {
            FullCluster cluster = new FullCluster();
            try {
                cluster.run(volume.path());
            } finally {
                cluster.nodes.forEach(ClusterService::close); // otherwise the volume stays mounted
            }
        } catch (Throwable e) {
            e.printStackTrace(System.out);
            System.exit(1);
        }
    }

    private void run(Path volume) throws Exception {
        String invitation = ClusterBootstrap.create(volume.resolve("node0"), "127.0.0.1:" + freePort());
        nodes.add(ClusterService.open(volume.resolve("node0"), Map.of()));
        while (nodes.size() < NODES) {
            Path data = volume.resolve("node" + nodes.size());
            ClusterBootstrap.join(data, invitation, "127.0.0.1:" + freePort());
            ClusterService node = ClusterService.open(data, Map.of());
            nodes.add(node);
            while (!node.health().ready()) {
                Thread.onSpinWait();
            }
        }
        int written = fill();
        long left = Files.getFileStore(volume).getUsableSpace();
        Value first = nodes.get(0).get(key(0), Consistency.QUORUM).join();
        check(written > 100 && first != null && first.length() == VALUE_BYTES, written + " keys were written");
        for (int i = 0; i < written; i++) {
            run(i, new Delete(key(i)));
        }
        while (!isTaken(new Put(key(0), new byte[VALUE_BYTES]))) {
            Thread.onSpinWait();
        }
        System.out.println("Full disks of a cluster: " + written + " keys put and deleted, and writes resumed; " + left
                + " bytes were left");
    }

    private int freePort() {
        for (int port = FIRST_PORT + nodes.size(); ; port++) {
            try (ServerSocket free = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
                return free.getLocalPort();
            } catch (IOException e) {
                // The port is in use.
            }
        }
    }

    private static NamespacedKey key(int number) {
        return NamespacedKey.of(Namespace.DEFAULT, Integer.toString(number).getBytes(US_ASCII));
    }

    private void run(int number, Command command) {
        boolean done = nodes.get(number % NODES)
                .execute(ServiceTransaction.of(command), Consistency.QUORUM)
                .join()
                .result()
                .done();
        check(done, "key " + number + ": " + command);
    }

    private int fill() {
        int written = 0;
        while (isTaken(new Put(key(written), new byte[VALUE_BYTES]))) {
            written++;
        }
        return written;
    }

    /** Returns whether there was disk space for the command. Any other failure is an error. */
    private boolean isTaken(Command command) {
        try {
            run(0, command);
            return true;
        } catch (CompletionException e) {
            check(
                    ((ServiceException) e.getCause()).reason() == Reason.DISK_FULL,
                    e.getCause().toString());
            return false;
        }
    }

    private static void check(boolean holds, String otherwise) {
        if (!holds) {
            throw new AssertionError(otherwise);
        }
    }
}
