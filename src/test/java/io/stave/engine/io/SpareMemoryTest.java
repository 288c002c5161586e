package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@DisabledOnOs(OS.WINDOWS)
class SpareMemoryTest {

    private static final String V2 = "30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate";

    @TempDir
    Path root;

    @BeforeEach
    void machine() throws IOException {
        write("proc/meminfo", "MemTotal:   1000 kB\nMemFree:     600 kB\nMemAvailable: 900 kB");
        write("proc/self/cgroup", "0::/pod/app");
        write("proc/self/mountinfo", "24 1 8:1 / / rw - ext4 /dev/root rw\n" + V2);
        limit("pod/app", "max", "max", 100);
    }

    private void write(String file, String text) throws IOException {
        Files.createDirectories(root.resolve(file).getParent());
        Files.writeString(root.resolve(file), text + "\n");
    }

    private void limit(String group, String max, String high, long current) throws IOException {
        write("sys/fs/cgroup/" + group + "/memory.max", max);
        write("sys/fs/cgroup/" + group + "/memory.high", high);
        write("sys/fs/cgroup/" + group + "/memory.current", Long.toString(current));
    }

    private long spare() {
        return new SpareMemory(root).applyAsLong(0);
    }

    @Test
    void activePagesAndATenthOfTheMachineAreNotSpare() throws IOException {
        assertEquals(500 * 1024, spare());
        limit("pod/app", "9999999", "max", 0);
        assertEquals(500 * 1024, spare());
    }

    @Test
    void wholePageCacheIsAvailableForAllocations() throws IOException {
        limit("pod/app", "1000", "max", 1000);
        write("sys/fs/cgroup/pod/app/memory.stat", "inactive_file 200\nactive_file 300\nfile_dirty 50");
        assertEquals(400, new SpareMemory(root).available());
        assertEquals(900, new SpareMemory(root).capacity());
        Files.delete(root.resolve("proc/meminfo"));
        assertEquals(Long.MAX_VALUE, new SpareMemory(root).available(), "unknown, as outside Linux");
    }

    @Test
    void cleanInactiveCacheOfTheMachineIsSpareUnlessTheCallerNeedsIt() throws IOException {
        Files.delete(root.resolve("proc/self/cgroup"));
        write(
                "proc/meminfo",
                "MemTotal: 1000 kB\nMemFree: 110 kB\nInactive: 700 kB\nActive(file): 100 kB\n"
                        + "Inactive(file): 600 kB\nDirty: 30 kB\nWriteback: 20 kB");
        assertEquals(560 * 1024, spare());
        assertEquals(160 * 1024, new SpareMemory(root).applyAsLong(400 * 1024));
        assertEquals(10 * 1024, new SpareMemory(root).applyAsLong(700 * 1024));
    }

    @Test
    void cleanInactiveCacheOfACgroupIsSpare() throws IOException {
        limit("pod/app", "1000", "max", 1000);
        write(
                "sys/fs/cgroup/pod/app/memory.stat",
                "file_dirty 30\nfile_writeback 20\ninactive_file 600\nactive_file 300");
        assertEquals(450, spare());
        assertEquals(50, new SpareMemory(root).applyAsLong(400));
    }

    @ParameterizedTest
    @CsvSource({"''", "0::/", "1:name=systemd:/"})
    void machineWithoutCgroupsHasOnlyItsOwnLimit(String groups) throws IOException {
        write("proc/self/cgroup", groups);
        write("proc/self/mountinfo", "24 1 8:1 / / rw - ext4 /dev/root rw");
        assertEquals(groups.equals("0::/") ? 0 : 500 * 1024, spare(), "the root of a namespace may have a limit");
    }

    @Test
    void tightestLimitOfAllAncestorsApplies() throws IOException {
        limit("pod/app", "2000", "max", 100);
        assertEquals(1700, spare());
        limit("pod/app", "2000", "1000", 100);
        assertEquals(800, spare());
        limit("pod", "5000", "max", 4400);
        assertEquals(100, spare());
        limit("pod", "5000", "max", 4900);
        assertEquals(0, spare());
    }

    @Test
    void containerSeesItsOwnGroupAtTheMountPoint() throws IOException {
        write("proc/self/cgroup", "0::/");
        limit("", "1000", "max", 300);
        assertEquals(600, spare());
    }

    @Test
    void version1TakesPrecedenceIfItHasTheController() throws IOException {
        write("proc/self/cgroup", "0::/pod/app\n5:cpu:/other\n4:blkio,memory:/docker/a:b");
        write(
                "proc/self/mountinfo",
                V2 + "\n39 36 0:35 / /sys/cpu rw - cgroup cgroup rw,cpu"
                        + "\n40 36 0:36 /docker/a:b /sys/memory ro - cgroup cgroup rw,blkio,memory");
        write("sys/memory/memory.usage_in_bytes", "200");
        write("sys/memory/memory.stat", "cache 5\nhierarchical_memory_limit 1000\nhierarchical_memsw_limit 9000");
        assertEquals(700, spare());
        write(
                "sys/memory/memory.stat",
                "inactive_file 1\nhierarchical_memory_limit 1000\ntotal_dirty 30\ntotal_writeback 20\n"
                        + "total_inactive_file 150\ntotal_active_file 40");
        assertEquals(800, spare());
    }

    @ParameterizedTest
    @CsvSource({
        "proc/meminfo,MemTotal: 1000 kB",
        "proc/self/cgroup,0::/../cgroup",
        "proc/self/cgroup,0::/missing",
        "proc/self/cgroup,4:memory:/pod/app",
        "proc/self/mountinfo,''",
        "sys/fs/cgroup/pod/app/memory.max,1G"
    })
    void nothingIsSpareIfALimitIsUnknown(String file, String text) throws IOException {
        write(file, text);
        assertEquals(0, spare());
    }

    @Test
    void damagedFilesNeverThrowOrExceedTheMachine() throws IOException {
        Random random = new Random(1);
        for (String name : List.of("proc/self/cgroup", "proc/self/mountinfo", "sys/fs/cgroup/pod/app/memory.max")) {
            byte[] intact = Files.readAllBytes(root.resolve(name));
            for (int i = 0; i < 50; i++) {
                byte[] damaged = Arrays.copyOf(intact, 1 + random.nextInt(intact.length));
                damaged[random.nextInt(damaged.length)] = (byte) random.nextInt(256);
                Files.write(root.resolve(name), damaged);
                assertTrue(spare() >= 0 && spare() <= 500 * 1024);
            }
            Files.write(root.resolve(name), intact);
        }
    }
}
