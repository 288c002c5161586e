package io.stave.crash.soak;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Measures the resources of this process by asking Linux and the JVM, since a store's statistics omit its leaks. */
final class Footprint {

    private static final Path PROCESS = Path.of("/proc/self");
    private static final long BLOCK = 4096;

    private Footprint() {}

    /**
     * Returns the bytes that the files of a directory occupy, in whole blocks. This includes deleted files that this
     * process still has open or mapped; one that is only mapped counts up to the end of its last mapping.
     */
    static long diskBytes(Path directory) throws IOException {
        String prefix = directory.toRealPath() + "/";
        Map<Long, Long> lengthByInode = new HashMap<>();
        addFiles(directory, lengthByInode);
        for (Path descriptor : list(PROCESS.resolve("fd"))) {
            try {
                if (Files.readSymbolicLink(descriptor).toString().startsWith(prefix)) {
                    addFiles(descriptor, lengthByInode);
                }
            } catch (NoSuchFileException e) {
                // It was closed meanwhile.
            }
        }
        for (String mapping : Files.readAllLines(PROCESS.resolve("maps"))) {
            if (mapping.contains(prefix) && mapping.endsWith("(deleted)")) {
                // start-end permissions offset device inode path
                String[] fields = mapping.split(" +");
                String[] addresses = fields[0].split("-");
                long end = hex(fields[2]) + hex(addresses[1]) - hex(addresses[0]);
                lengthByInode.merge(Long.parseLong(fields[4]), end, Math::max);
            }
        }
        return lengthByInode.values().stream()
                .mapToLong(length -> (length + BLOCK - 1) / BLOCK * BLOCK)
                .sum();
    }

    private static void addFiles(Path path, Map<Long, Long> lengthByInode) throws IOException {
        try {
            Map<String, Object> file = Files.readAttributes(path, "unix:ino,size,isDirectory");
            if (Boolean.TRUE.equals(file.get("isDirectory"))) {
                for (Path child : list(path)) {
                    addFiles(child, lengthByInode);
                }
            } else {
                lengthByInode.put((Long) file.get("ino"), (Long) file.get("size"));
            }
        } catch (NoSuchFileException e) {
            // The store has just deleted or closed it.
        }
    }

    static long mappings() throws IOException {
        return Files.readAllLines(PROCESS.resolve("maps")).size();
    }

    static long descriptors() throws IOException {
        return list(PROCESS.resolve("fd")).size();
    }

    static long threads() throws IOException {
        return status("Threads:");
    }

    /** Returns the bytes of reachable objects. Runs a full collection. */
    static long heapBytes() {
        System.gc();
        return ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool -> pool.getCollectionUsage() != null)
                .mapToLong(pool -> pool.getCollectionUsage().getUsed())
                .sum();
    }

    static long directBytes() {
        return ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
                .filter(pool -> pool.getName().equals("direct"))
                .mapToLong(BufferPoolMXBean::getMemoryUsed)
                .sum();
    }

    /** Returns the resident memory that is neither a file nor the Java heap, which must be fully resident. */
    static long offHeapBytes() throws IOException {
        return 1024 * status("RssAnon:") - Runtime.getRuntime().totalMemory();
    }

    static long cpuNanos() {
        return ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getProcessCpuTime();
    }

    private static long status(String field) throws IOException {
        return Files.readAllLines(PROCESS.resolve("status")).stream()
                .filter(line -> line.startsWith(field))
                .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                .findFirst()
                .orElseThrow();
    }

    private static long hex(String digits) {
        return Long.parseUnsignedLong(digits, 16);
    }

    private static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.toList();
        }
    }
}
