package io.stave.compare;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupBenchTest {
    /** The benchmark itself verifies the restored stores, and throws if a result is missing. */
    @Test
    void smallRunRestoresBothStores(@TempDir Path directory) throws Exception {
        assumeTrue(Files.isExecutable(Path.of("/usr/bin/vmtouch")), "needs Linux and vmtouch");
        BackupBench.run(Arguments.backup(List.of("--keys=1k", "--rounds=1", "--dir=" + directory)));
    }

    @Test
    void optionOfAnotherBenchmarkIsRejected() {
        assertThrows(IllegalArgumentException.class, () -> Arguments.backup(List.of("--peers=lmdb")));
    }
}
