package io.stave.server.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.backup.repository.Backup;
import io.stave.backup.repository.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests which node takes the next scheduled backup, and when. */
@Tag("long")
class BackupSchedulerTest {

    private static final Duration HOUR = Duration.ofHours(1);

    /** The nodes that were asked for a checkpoint. */
    private final BlockingQueue<String> checkpointRequests = new LinkedBlockingQueue<>();

    @TempDir
    private Path directory;

    private record Member(String node, boolean leads, Path data, BlockingQueue<String> checkpointRequests)
            implements BackupSource {
        @Override
        public String server() {
            return "0123abcd";
        }

        @Override
        public boolean isSharded() {
            return false;
        }

        @Override
        public Checkpoint take() {
            checkpointRequests.add(node);
            return new Checkpoint(data, data, 1, server(), node);
        }
    }

    private Member member(String name, boolean leads) throws IOException {
        return new Member(name, leads, Files.createDirectories(directory.resolve(name)), checkpointRequests);
    }

    /** Records a backup of the given age by a node. */
    private void backup(String node, Duration ago) throws IOException {
        try (Repository repository = Repositories.open(target(), true)) {
            Backup backup = new Backup(Instant.now().minus(ago), "0123abcd", node, "", 1, HOUR, List.of());
            assertTrue(repository.list().isEmpty());
            assertEquals(1, List.of(repository.add(backup)).size());
        }
    }

    private String target() {
        return directory.resolve("target").toString();
    }

    /** Starts three nodes with {@code b} as leader, and returns the first one to run a backup. */
    private String next() throws Exception {
        List<BackupScheduler> schedules = new ArrayList<>();
        try {
            for (String name : List.of("a", "b", "c")) {
                schedules.add(BackupScheduler.start(
                        new BackupScheduler.Plan(target(), HOUR, HOUR.multipliedBy(9)),
                        member(name, name.equals("b"))));
            }
            return checkpointRequests.take();
        } finally {
            schedules.forEach(BackupScheduler::close);
        }
    }

    @Test
    void leaderTakesTheFirstScheduledBackup() throws Exception {
        assertEquals("b", next());
    }

    @Test
    void nodeThatTookTheLastBackupTakesTheNext() throws Exception {
        backup("c", HOUR.plusMinutes(5));
        assertEquals("c", next());
    }

    @Test
    void leaderTakesTheBackupIfTheAssignedNodeIsOverdue() throws Exception {
        backup("d", HOUR.plusMinutes(45));
        assertEquals("b", next());
    }

    @Test
    void backupDatedInTheFutureDoesNotStopTheSchedule() throws Exception {
        backup("a", Duration.ofDays(-900));
        Path list;
        try (var files = Files.list(directory.resolve("target/backups"))) {
            list = files.findFirst().orElseThrow();
        }
        Files.setLastModifiedTime(list, FileTime.from(Instant.now().minus(HOUR.plusMinutes(5))));
        assertEquals("a", next());
    }

    /** A future may be cancelled, or a class may be missing after its jar was replaced. */
    @Test
    @Timeout(600)
    void backupScheduleContinuesAfterUncheckedExceptionsAndErrors() throws Exception {
        BlockingQueue<String> failing = new LinkedBlockingQueue<>() {
            private static final long serialVersionUID = 1L;

            @Override
            public boolean add(String node) {
                boolean added = super.add(node);
                switch (size()) {
                    case 1 -> throw new CancellationException();
                    case 2 -> throw new NoClassDefFoundError("io/stave/Gone");
                    default -> {
                        return added;
                    }
                }
            }
        };
        Path data = Files.createDirectories(directory.resolve("a"));
        BackupScheduler.Plan plan = new BackupScheduler.Plan(target(), Duration.ofSeconds(1), HOUR);
        try (BackupScheduler schedule = BackupScheduler.start(plan, new Member("a", true, data, failing))) {
            while (failing.size() < 3) {
                Thread.onSpinWait();
            }
            assertEquals(2, schedule.failures());
        }
    }

    /** The operator may unmount the target right after stopping the server. */
    @Test
    void closeStopsTheBackupThread() throws Exception {
        next();
        assertFalse(Thread.getAllStackTraces().keySet().stream()
                .anyMatch(thread -> thread.getName().equals("stave-backup")));
    }

    @Test
    @Timeout(60)
    void backupAgeIsInfiniteIfNoBackupEverSucceeded() throws Exception {
        BackupScheduler.Plan plan = new BackupScheduler.Plan(target(), HOUR, HOUR);
        Files.writeString(directory.resolve("target"), "not a directory");
        try (BackupScheduler schedule = BackupScheduler.start(plan, member("a", true))) {
            while (schedule.failures() == 0) {
                Thread.onSpinWait();
            }
            assertEquals(Double.POSITIVE_INFINITY, schedule.age());
        }
    }

    /** Its disk may have been unmounted; a new directory in its place would look healthy. */
    @Test
    @Timeout(600)
    void backupTargetThatDisappearedIsReportedInsteadOfRecreated() throws Exception {
        Duration second = Duration.ofSeconds(1);
        try (BackupScheduler schedule =
                BackupScheduler.start(new BackupScheduler.Plan(target(), second, HOUR), member("a", true))) {
            while (!(schedule.age() < HOUR.toSeconds())) { // also while it is still NaN
                Thread.onSpinWait();
            }
            Files.move(directory.resolve("target"), directory.resolve("elsewhere"));
            while (schedule.problem().isEmpty()) {
                Thread.onSpinWait();
            }
        }
        assertFalse(Files.exists(directory.resolve("target")));
    }

    /** Simulates a network mount whose server is down: the blocked thread cannot report the failure. */
    @Test
    @Timeout(600)
    void hungBackupTargetCountsAsAFailedBackup() throws Exception {
        Path pipe = Files.createDirectories(directory.resolve("target")).resolve("stave-backups");
        assumeTrue(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor() == 0, "mkfifo is not available");
        BackupScheduler.Plan plan = new BackupScheduler.Plan(target(), HOUR, HOUR);
        try (BackupScheduler schedule =
                BackupScheduler.start(plan, member("a", true), new TargetWatchdog(Duration.ofMillis(100)))) {
            while (schedule.problem().isEmpty()) {
                Thread.onSpinWait();
            }
            assertTrue(schedule.problem().contains("no progress"), schedule.problem());
            assertEquals(1, schedule.failures());
            Files.writeString(pipe, "Backups of Stave, format 1\n"); // unblocks the reader
        }
    }
}
