package io.stave.engine.io;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The memory that the page cache can take without evicting anything, on the machine and in each cgroup that contains
 * this process. The JDK's own figure needs {@code jdk.management}, and ignores the machine once a cgroup has a limit.
 */
public final class SpareMemory implements LongSupplier {

    /** This fraction of each limit is never spare, because the kernel starts to reclaim before memory is used up. */
    private static final int RESERVE_DIVISOR = 10;

    private static final String V1_CONTROLLER = "memory";

    private final Path root;

    /** The cgroup's directory and its visible ancestors. Null until first needed. */
    private volatile @Nullable List<Path> cgroups;

    /** {@code root} contains {@code proc} and {@code sys}. */
    public SpareMemory(Path root) {
        this.root = root;
    }

    /** Returns the bytes, or 0 if it cannot be determined, as on systems other than Linux. */
    @Override
    public long getAsLong() {
        try {
            String machine = read(root.resolve("proc/meminfo"));
            long total = 1024 * field(machine, "MemTotal:");
            long spare = spare(total, total - 1024 * field(machine, "MemFree:"));
            for (Path cgroup : cgroups()) {
                spare = Math.min(spare, spareIn(cgroup));
            }
            return Math.max(0, spare);
        } catch (IOException | RuntimeException e) {
            return 0;
        }
    }

    private static long spare(long limit, long used) {
        return limit - limit / RESERVE_DIVISOR - used;
    }

    private static long spareIn(Path cgroup) throws IOException {
        Path usage = cgroup.resolve("memory.usage_in_bytes");
        if (Files.exists(usage)) {
            // Unlike memory.limit_in_bytes, this includes the ancestors that a container cannot see.
            return spare(field(read(cgroup.resolve("memory.stat")), "hierarchical_memory_limit"), number(usage));
        }
        Path max = cgroup.resolve("memory.max");
        if (Files.notExists(max)) {
            return Long.MAX_VALUE; // the root of version 2, or a group without the controller
        }
        return spare(
                Math.min(number(max), number(cgroup.resolve("memory.high"))), number(cgroup.resolve("memory.current")));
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
        String unified = "";
        for (String line : read(root.resolve("proc/self/cgroup")).lines().toList()) {
            String[] fields = line.split(":", 3);
            if (hasController(fields[1])) {
                return directories(Path.of(fields[2]), true);
            }
            unified = fields[1].isEmpty() ? fields[2] : unified;
        }
        return directories(Path.of(unified), false);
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

    /** Returns the number after a name, and before an optional unit. */
    private static long field(String text, String name) {
        String line = text.substring(text.indexOf(name)).split("\n", 2)[0];
        return Long.parseLong(line.substring(name.length()).strip().split(" ", 2)[0]);
    }

    private static String read(Path file) throws IOException {
        return new String(Files.readAllBytes(file), UTF_8);
    }
}
