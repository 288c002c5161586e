package io.stave.cli.common;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.StoreLockedException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Tests that concurrent commands wait for each other's store lock, but not for a long-running program's. */
class StoreLockRetryTest {

    private static final long OTHER_PID = ProcessHandle.current().pid() + 1;

    private static StoreLockedException heldBy(@Nullable Long pid, @Nullable Instant since) {
        return new StoreLockedException(Path.of("data"), pid, null, since);
    }

    @Test
    void commandWaitsForRecentlyAcquiredStoreLock() {
        Deque<StoreLockedException> refusals =
                new ArrayDeque<>(List.of(heldBy(null, null), heldBy(OTHER_PID, Instant.now())));
        assertEquals(
                "open",
                StoreLockRetry.await(
                        () -> {
                            if (refusals.isEmpty()) {
                                return "open";
                            }
                            throw refusals.remove();
                        },
                        () -> {}));
    }

    @Test
    void commandDoesNotWaitForLongHeldOrOwnStoreLock() {
        for (StoreLockedException held : List.of(
                heldBy(OTHER_PID, Instant.now().minusSeconds(60)),
                heldBy(ProcessHandle.current().pid(), Instant.now()))) {
            Deque<StoreLockedException> once = new ArrayDeque<>(List.of(held));
            assertThrows(
                    StoreLockedException.class,
                    () -> StoreLockRetry.await(
                            () -> {
                                throw once.remove();
                            },
                            () -> {}));
        }
    }
}
