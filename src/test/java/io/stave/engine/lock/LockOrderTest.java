package io.stave.engine.lock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LockOrderTest {

    private final Mutex manifest = new Mutex(LockRank.MANIFEST);
    private final Mutex publication = new Mutex(LockRank.PUBLICATION);

    private static void holding(Mutex lock, Runnable action) {
        lock.lock();
        try {
            action.run();
        } finally {
            lock.unlock();
        }
    }

    @Test
    void lockOfAnEarlierOrTheSameRankIsAViolation() {
        holding(manifest, () -> holding(publication, () -> holding(manifest, () -> {})));
        holding(publication, () -> {
            assertThrows(AssertionError.class, manifest::lock);
            assertThrows(AssertionError.class, new Mutex(LockRank.PUBLICATION)::lock);
            assertTrue(manifest.tryLock());
            manifest.unlock();
        });
        assertNotNull(LockOrder.takeViolation());
    }

    @Test
    void fileAccessUnderALockThatWritersWaitForIsAViolation() {
        GateDirectory directory = new GateDirectory(new SimulatedDirectory());
        holding(manifest, LockOrder::checkIo);
        holding(publication, () -> assertThrows(AssertionError.class, () -> directory.create("file")));
        assertNotNull(LockOrder.takeViolation());
    }

    @Test
    void architecturePageListsTheRanksInOrderAndWhichAllowIo() throws IOException {
        List<String> rows = new ArrayList<>();
        Matcher row = Pattern.compile("(?m)^\\| `([A-Z_]+)` \\|.*\\| (yes|no) \\|$")
                .matcher(Files.readString(Path.of("docs/internals/ARCHITECTURE.md")));
        while (row.find()) {
            rows.add(row.group(1) + " " + row.group(2));
        }
        assertEquals(
                Stream.of(LockRank.values())
                        .map(rank -> rank + (rank.allowsIo() ? " yes" : " no"))
                        .toList(),
                rows);
    }
}
