package io.stave.engine.io;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.LongUnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The memory that the page cache can take without evicting active pages, on the machine and in each cgroup that
 * contains this process: what is free, and the clean, inactive file pages, which the kernel reclaims first. The JDK's
 * own figure needs {@code jdk.management}, and ignores the machine once a cgroup has a limit.
 */
public final class SpareMemory implements LongUnaryOperator {

    /** This fraction of each limit is never spare, because the kernel starts to reclaim before memory is used up. */
    private static final int RESERVE_DIVISOR = 10;

    private static final String V1_CONTROLLER = "memory";

    private static final FilePages MACHINE = new FilePages("Active(file):", "Inactive(file):", "Dirty:", "Writeback:");
    private static final FilePages CGROUP_V1 =
            new FilePages("total_active_file", "total_inactive_file", "total_dirty", "total_writeback");
    private static final FilePages CGROUP_V2 =
            new FilePages("active_file", "inactive_file", "file_dirty", "file_writeback");

    public static final SpareMemory SYSTEM = new SpareMemory(Path.of("/"));

    private final Path root;

    /** The cgroup's directory and its visible ancestors. Null until first needed. */
    private volatile @Nullable List<Path> cgroups;

    /** The names of the counters of the page cache. Sandboxes omit some. */
    private record FilePages(String active, String inactive, String dirty, String writeback) {

        /** The kernel does not tell which unwritten pages are inactive, so all are assumed to be. */
        long reclaimable(String text, boolean all) {
            return all
                    ? count(text, inactive) + count(text, active)
                    : count(text, inactive) - count(text, dirty) - count(text, writeback);
        }

        private static long count(String text, String name) {
            return find(text, name).orElse(0);
        }
    }

    /** {@code root} contains {@code proc} and {@code sys}. */
    public SpareMemory(Path root) {
        this.root = root;
    }

    /**
     * Returns the bytes, or 0 if it cannot be determined, as on systems other than Linux.
     *
     * @param kept the bytes of cached files that the caller needs. They are assumed to be inactive, and are not spare
     */
    @Override
    public long applyAsLong(long kept) {
        try {
            return spare(false, kept);
        } catch (IOException | RuntimeException e) {
            return 0;
        }
    }

    /**
     * Returns the bytes that the process can allocate at the expense of the whole page cache, or {@link Long#MAX_VALUE}
     * if that cannot be determined.
     */
    public long available() {
        return available(0);
    }

    private long available(long kept) {
        try {
            return spare(true, kept);
        } catch (IOException | RuntimeException e) {
            return Long.MAX_VALUE;
        }
    }

    /** Returns what would be {@link #available} if no memory were in use. */
    public long capacity() {
        return available(Long.MIN_VALUE / 2);
    }

    private long spare(boolean allFiles, long kept) throws IOException {
        String machine = read(root.resolve("proc/meminfo"));
        long total = 1024 * field(machine, "MemTotal:");
        long files = 1024 * MACHINE.reclaimable(machine, allFiles);
        long spare = spare(total, total - 1024 * field(machine, "MemFree:"), files - kept);
        for (Path cgroup : cgroups()) {
            spare = Math.min(spare, spareIn(cgroup, allFiles, kept));
        }
        return Math.max(0, spare);
    }

    private static long spare(long limit, long used, long reclaimable) {
        // The counters are read at different times.
        return limit - limit / RESERVE_DIVISOR - Math.max(0, used - Math.max(0, reclaimable));
    }

    private static long spareIn(Path cgroup, boolean allFiles, long kept) throws IOException {
        Path statFile = cgroup.resolve("memory.stat");
        Path usage = cgroup.resolve("memory.usage_in_bytes");
        if (Files.exists(usage)) {
            String stat = read(statFile);
            long files = CGROUP_V1.reclaimable(stat, allFiles);
            // Unlike memory.limit_in_bytes, this includes the ancestors that a container cannot see.
            return spare(field(stat, "hierarchical_memory_limit"), number(usage), files - kept);
        }
        Path max = cgroup.resolve("memory.max");
        if (Files.notExists(max)) {
            return Long.MAX_VALUE; // the root of version 2, or a group without the controller
        }
        long limit = Math.min(number(max), number(cgroup.resolve("memory.high")));
        long files = Files.exists(statFile) ? CGROUP_V2.reclaimable(read(statFile), allFiles) : 0;
        return spare(limit, number(cgroup.resolve("memory.current")), files - kept);
    }

    private List<Path> cgroups() throws IOException {
        List<Path> known = cgroups;
        if (known == null) {
            known = findCgroups();
            cgroups = known;
        }
        return known;
    }

    /** Each line is {@code id:controllers:path}. Version 2 lists no controllers, and has those that version 1 lacks. */
    private List<Path> findCgroups() throws IOException {
        Path list = root.resolve("proc/self/cgroup");
        if (Files.notExists(list)) {
            return List.of(); // a kernel without cgroups
        }
        String unified = "";
        for (String line : read(list).strip().lines().toList()) {
            String[] fields = line.split(":", 3);
            if (hasController(fields[1])) {
                return directories(Path.of(fields[2]), true);
            }
            unified = fields[1].isEmpty() ? fields[2] : unified;
        }
        return unified.isEmpty() ? List.of() : directories(Path.of(unified), false);
    }

    /** Each line is {@code id parent device root mount-point ... type source options}. */
    private List<Path> directories(Path cgroup, boolean version1) throws IOException {
        for (String line : read(root.resolve("proc/self/mountinfo")).lines().toList()) {
            String[] fields = line.split(" ", -1);
            String type = fields[fields.length - 3];
            boolean matches = version1
                    ? type.equals("cgroup") && hasController(fields[fields.length - 1])
                    : type.equals("cgroup2");
            // A group outside of the process's cgroup namespace starts with "/..".
            if (matches && cgroup.startsWith(fields[3]) && cgroup.equals(cgroup.normalize())) {
                Path mount = root.resolve(fields[4].substring(1));
                Path own = mount.resolve(Path.of(fields[3]).relativize(cgroup));
                if (Files.isDirectory(own)) {
                    return Stream.iterate(own, group -> group.startsWith(mount), Path::getParent)
                            .toList();
                }
            }
        }
        throw new IOException("the memory cgroup is not mounted");
    }

    private static boolean hasController(String list) {
        return List.of(list.split(",", -1)).contains(V1_CONTROLLER);
    }

    private static long number(Path file) throws IOException {
        String text = read(file).strip();
        return text.equals("max") ? Long.MAX_VALUE : Long.parseLong(text);
    }

    private static long field(String text, String name) {
        return find(text, name).orElseThrow();
    }

    /** Returns the number after the name that starts a line, and before an optional unit. */
    private static OptionalLong find(String text, String name) {
        return text.lines()
                .filter(line -> line.startsWith(name))
                .mapToLong(line ->
                        Long.parseLong(line.substring(name.length()).strip().split(" ", 2)[0]))
                .findFirst();
    }

    private static String read(Path file) throws IOException {
        return new String(Files.readAllBytes(file), UTF_8);
    }
}
