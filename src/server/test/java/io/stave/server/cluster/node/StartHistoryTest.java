package io.stave.server.cluster.node;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StartHistoryTest {

    @TempDir
    Path root;

    @Test
    void startHistoryContainsEveryEarlierStart() throws IOException {
        StartHistory first = StartHistory.recordStart(root);
        StartHistory second = StartHistory.recordStart(root);
        StartHistory third = StartHistory.recordStart(root);
        assertFalse(third.isMissing(StartHistory.NONE), "no peer has seen this node");
        assertFalse(third.isMissing(first));
        assertFalse(third.isMissing(second));
        assertFalse(third.isMissing(third));
        assertTrue(second.isMissing(third), "a clone was started in the meantime");
    }

    @Test
    void rolledBackDataDirectoryIsStillDetectedAfterManyRestarts() throws IOException {
        StartHistory unused = StartHistory.recordStart(root);
        Path copy = Files.copy(root.resolve("run"), root.resolve("copy"));
        StartHistory known = StartHistory.recordStart(root);
        Files.copy(copy, root.resolve("run"), StandardCopyOption.REPLACE_EXISTING);
        for (int i = 0; i < 5; i++) {
            assertTrue(StartHistory.recordStart(root).isMissing(known));
        }
    }
}
