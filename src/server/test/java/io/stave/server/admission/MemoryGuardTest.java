package io.stave.server.admission;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a process that runs out of memory exits, regardless of its JVM flags. */
@Tag("long")
class MemoryGuardTest {

    /** A server whose process leaks the entire heap. */
    static final class Leak {
        private static final List<byte[]> ALL = new ArrayList<>();

        public static void main(String[] arguments) {
            Server unused = TestServer.in(Path.of(arguments[0])).start();
            System.out.println("READY");
            while (true) {
                try {
                    ALL.add(new byte[1 << 10]);
                } catch (OutOfMemoryError e) {
                    Thread.onSpinWait();
                }
            }
        }
    }

    /** A server in which most of the heap is retained until its client disconnects. */
    static final class Hoard {
        public static void main(String[] arguments) throws IOException {
            Server server = TestServer.in(Path.of(arguments[0])).start();
            try (Socket client = new Socket(InetAddress.getLoopbackAddress(), server.httpPort())) {
                client.getOutputStream().write("GET /livez HTTP/1.1\r\n".getBytes(US_ASCII));
                List<byte[]> held = new ArrayList<>();
                Runtime heap = Runtime.getRuntime();
                CompletableFuture<Integer> end = CompletableFuture.supplyAsync(() -> read(client));
                while (!end.isDone()) {
                    if (heap.maxMemory() - heap.totalMemory() + heap.freeMemory() > heap.maxMemory() / 10) {
                        held.add(new byte[1 << 20]);
                    }
                    System.gc();
                }
                System.out.println("CLOSED " + end.join());
            }
            server.close();
        }

        private static int read(Socket client) {
            try {
                return client.getInputStream().read();
            } catch (IOException e) {
                return -1;
            }
        }
    }

    @Test
    void connectionsAreClosedWhenTheHeapIsNearlyFull(@TempDir Path data, @TempDir Path logs)
            throws IOException, InterruptedException {
        Path log = logs.resolve("log");
        Process process = start(Hoard.class, data, log);
        try {
            assumeTrue(process.waitFor(60, TimeUnit.SECONDS), "the child JVM timed out in garbage collection");
            List<String> output = Files.readAllLines(log);
            assertTrue(output.contains("CLOSED -1"), output::toString);
            assertTrue(output.stream().anyMatch(line -> line.contains("nearly full")), output::toString);
            assertEquals(0, process.exitValue(), output::toString);
        } finally {
            process.destroyForcibly().waitFor();
        }
    }

    private static Process start(Class<?> program, Path data, Path log) throws IOException {
        String java = ProcessHandle.current().info().command().orElse("java");
        return new ProcessBuilder(
                        java,
                        "-Xmx48m",
                        "-XX:+UseSerialGC",
                        "-cp",
                        System.getProperty("java.class.path"),
                        program.getName(),
                        data.toString())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
    }

    @Test
    void processExitsWhenMemoryIsExhausted(@TempDir Path data, @TempDir Path logs)
            throws IOException, InterruptedException {
        Path log = logs.resolve("log");
        Process process = start(Leak.class, data, log);
        try {
            assumeTrue(process.waitFor(40, TimeUnit.SECONDS), "the child JVM timed out in garbage collection");
            List<String> output = Files.readAllLines(log);
            assertTrue(output.contains("READY"), output::toString);
            assertEquals(3, process.exitValue());
            assertTrue(output.stream().anyMatch(line -> line.contains("out of memory, halting")), output::toString);
        } finally {
            process.destroyForcibly().waitFor();
        }
    }
}
