package io.stave.compare.work;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Reads process statistics from Linux. {@code write_bytes} counts the bytes that the process caused to be sent to
 * storage: a cached page counts once when it becomes dirty, whether by a write or through a mapping.
 */
public final class ProcessStats {
    private static final Path STATUS = Path.of("/proc/self/status");
    private static final Path IO = Path.of("/proc/self/io");

    private ProcessStats() {}

    static long writtenBytes() throws IOException {
        Map<String, Long> io = read(IO);
        return io.getOrDefault("write_bytes", 0L);
    }

    /** {@return the bytes that this process has read from storage, not from the page cache} */
    public static long readBytes() throws IOException {
        return read(IO).getOrDefault("read_bytes", 0L);
    }

    /** The bytes that system calls have read, also from the page cache. Reads through a mapping do not count. */
    static long callReadBytes() throws IOException {
        return read(IO).get("rchar");
    }

    /** What all threads have consumed so far, by the name of the result. */
    static Map<String, Long> costs() throws IOException {
        Map<String, Long> io = read(IO);
        return Map.of(
                "cpuMicros",
                        ProcessHandle.current()
                                        .info()
                                        .totalCpuDuration()
                                        .orElseThrow()
                                        .toNanos()
                                / 1_000,
                "diskReadBytes", io.get("read_bytes"),
                "diskWrittenBytes", io.get("write_bytes"));
    }

    /** {@return the CPU time so far, less that of the JIT compiler's current threads} */
    public static double cpuSecondsWithoutCompiler() throws IOException {
        double seconds = costs().get("cpuMicros") / 1e6;
        try (Stream<Path> threads = Files.list(Path.of("/proc/self/task"))) {
            for (Path thread : threads.toList()) {
                seconds -= compilerTicks(thread) / 100.0;
            }
        }
        return seconds;
    }

    private static long compilerTicks(Path thread) {
        try {
            String stat = Files.readString(thread.resolve("stat"));
            String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
            return stat.contains(" CompilerThre") ? Long.parseLong(fields[11]) + Long.parseLong(fields[12]) : 0;
        } catch (IOException e) {
            return 0; // it has ended
        }
    }

    /** {@return the resident memory of another process} */
    public static long residentBytes(long pid) throws IOException {
        return (long) kibibytes(read(Path.of("/proc", Long.toString(pid), "status")), "VmRSS");
    }

    /** Records total and anonymous resident memory. */
    static void memory(Results figures) throws IOException {
        Map<String, Long> status = read(STATUS);
        figures.set("residentBytes", kibibytes(status, "VmRSS"));
        figures.set("residentPeakBytes", kibibytes(status, "VmHWM"));
        figures.set("anonymousBytes", kibibytes(status, "RssAnon"));
        figures.set("residentFileBytes", kibibytes(status, "RssFile"));
    }

    private static double kibibytes(Map<String, Long> status, String name) {
        return status.getOrDefault(name, 0L) * 1024.0;
    }

    private static Map<String, Long> read(Path file) throws IOException {
        Map<String, Long> values = new HashMap<>();
        for (String line : Files.readAllLines(file)) {
            String[] parts = line.split("[:\\s]+");
            if (parts.length > 1 && parts[1].matches("\\d{1,18}")) {
                values.put(parts[0], Long.parseLong(parts[1]));
            }
        }
        return values;
    }
}
