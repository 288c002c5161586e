package io.stave.server.cluster.node;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RunTest {

    @TempDir
    Path root;

    @Test
    void startsFollowEachOther() throws IOException {
        Run first = Run.begin(root);
        Run second = Run.begin(root);
        Run third = Run.begin(root);
        assertFalse(third.hasForgotten(Run.NONE), "nobody has heard of it");
        assertFalse(third.hasForgotten(first));
        assertFalse(third.hasForgotten(second));
        assertFalse(third.hasForgotten(third));
        assertTrue(second.hasForgotten(third), "a clone was started since");
    }

    @Test
    void aDirectoryThatWasPutBackIsFoundOutHoweverOftenItIsStarted() throws IOException {
        Run unused = Run.begin(root);
        Path copy = Files.copy(root.resolve("run"), root.resolve("copy"));
        Run known = Run.begin(root);
        Files.copy(copy, root.resolve("run"), StandardCopyOption.REPLACE_EXISTING);
        for (int i = 0; i < 5; i++) {
            assertTrue(Run.begin(root).hasForgotten(known));
        }
    }
}
