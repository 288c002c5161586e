package io.stave.compare;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** The local server processes under test, with their data in one directory. Closing stops them and deletes the data. */
final class Servers implements AutoCloseable {

    private final Path scratch = Files.createTempDirectory("stave-server-bench");
    private final List<Process> processes = new ArrayList<>();

    Servers() throws IOException {}

    static void require(String... programs) {
        for (String program : programs) {
            if (Stream.of(System.getenv("PATH").split(":"))
                    .noneMatch(directory -> Files.isExecutable(Path.of(directory, program)))) {
                throw new IllegalArgumentException(program + " is required but was not found");
            }
        }
    }

    Path scratch() {
        return scratch;
    }

    String directory(String name) throws IOException {
        return Files.createDirectories(scratch.resolve(name)).toString();
    }

    Process start(String... command) throws IOException {
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start();
        processes.add(process);
        return process;
    }

    Process startStave(String... words) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:FreqInlineSize=50", // these three flags match the 'stave' script
                "-XX:InlineSmallCode=500",
                "-XX:MaxInlineLevel=6",
                "-cp",
                System.getProperty("java.class.path"),
                "io.stave.server.Main"));
        command.addAll(Arrays.asList(words));
        return start(command.toArray(String[]::new));
    }

    /** Starts one etcd node; {@code peers} are the peer ports of all nodes. */
    Process startEtcd(int node, int port, List<Integer> peers, String... more) throws IOException {
        List<String> cluster = new ArrayList<>();
        for (int i = 0; i < peers.size(); i++) {
            cluster.add("n" + i + "=http://127.0.0.1:" + peers.get(i));
        }
        String client = "http://127.0.0.1:" + port;
        String peer = "http://127.0.0.1:" + peers.get(node);
        List<String> command = new ArrayList<>(List.of(
                "etcd",
                "--name=n" + node,
                "--data-dir=" + directory("etcd-" + node),
                "--listen-client-urls=" + client,
                "--advertise-client-urls=" + client,
                "--listen-peer-urls=" + peer,
                "--initial-advertise-peer-urls=" + peer,
                "--initial-cluster=" + String.join(",", cluster),
                "--log-level=error"));
        command.addAll(Arrays.asList(more));
        return start(command.toArray(String[]::new));
    }

    /** The total CPU time that the processes have used. */
    static long processorNanos(List<Process> processes) {
        return processes.stream()
                .mapToLong(process ->
                        process.info().totalCpuDuration().orElseThrow().toNanos())
                .sum();
    }

    static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        }
    }

    /** Waits for a server that speaks the Redis protocol. */
    static void awaitPort(int port) throws Exception {
        for (int i = 0; i < 600; i++) {
            try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
                    InputStream in = socket.getInputStream()) {
                socket.getOutputStream().write("PING\r\n".getBytes(StandardCharsets.US_ASCII));
                if (in.read() == '+') {
                    return;
                }
            } catch (IOException e) {
                TimeUnit.MILLISECONDS.sleep(100);
            }
        }
        throw new IllegalStateException("no server is responding on port " + port);
    }

    void stopAll() throws InterruptedException {
        processes.forEach(Process::destroy);
        for (Process process : processes) {
            int unused = process.waitFor();
        }
        processes.clear();
    }

    @Override
    public void close() throws Exception {
        stopAll();
        try (Stream<Path> files = Files.walk(scratch)) {
            files.sorted(Comparator.reverseOrder()).forEach(file -> {
                try {
                    Files.delete(file);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
        }
    }
}
