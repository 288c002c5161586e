package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.StoreLockedException;
import io.stave.engine.Engine;
import io.stave.engine.io.ProcessStart;
import io.stave.engine.io.SimulatedDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/** Only one process writes to a store, even if its LOCK is deleted, and no stale file locks it out (I12). */
final class LockDrill {

    private static final int KEYS = 4;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private LockDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            LockDrill drill = new LockDrill(run, dice, side);
            side.open();
            side.putAll(10);
            run.ledger.make(
                    Check.REFUSAL,
                    run.inTurn(dice, drill::trustOwner, drill::outwaitReader, drill::loseLock, drill::awaitSuccessor));
        }
    }

    /** A free LOCK counts as held only while OWNER names this directory and another process that is still running. */
    private void trustOwner() {
        side.close();
        long own = ProcessHandle.current().pid();
        long other = ProcessHandle.current().parent().orElseThrow().pid();
        assertFalse(opens(other, ProcessStart.of(other), "this"));
        assertTrue(opens(other, ProcessStart.of(other), "the original of a copy"));
        assertTrue(opens(other, "an earlier time", "this"));
        assertTrue(opens(own, ProcessStart.of(own), "this"));
    }

    private boolean opens(long pid, String started, String directory) {
        SimulatedDirectory files = side.copy();
        files.damage(
                "OWNER",
                ("pid=" + pid + "\nstarted=" + started + "\ndirectory=" + directory).getBytes(StandardCharsets.UTF_8));
        ProcessDirectory process = run.host.access(files);
        process.identity = "this";
        try (Stave unused = Engine.open(process, side.options, side.settings)) {
            String owner = new String(Disks.read(files, "OWNER"), StandardCharsets.UTF_8);
            assertTrue(owner.contains("directory=this") && owner.contains("started="), owner);
            return true;
        } catch (StoreLockedException e) {
            assertEquals(OptionalLong.of(pid), e.pid());
            return false;
        }
    }

    /** A reader takes the lock for a moment, to see whether it is free. */
    private void outwaitReader() {
        side.close();
        try {
            Closeable probe = side.files.tryLock("LOCK");
            CompletableFuture<?> open = run.scheduler.start(side::open);
            run.idle(Duration.ofMillis(5));
            probe.close();
            Simulation.join(open);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The writer acknowledges nothing more, and its OWNER keeps no successor out. */
    private void loseLock() {
        run.idle(Duration.ofSeconds(3));
        side.put(0, 1);
        side.process().lockLost = true;
        side.failed = true;
        assertThrows(StoreFailedException.class, run.either(dice) ? side.store()::sync : () -> side.put(0, 1));
        side.close();
        assertFalse(new String(Disks.read(side.files, "OWNER"), StandardCharsets.UTF_8).startsWith("pid="));
    }

    /** A reader waits for a new holder of the lock to say who it is. A successor's unsynced log is final. */
    private void awaitSuccessor() {
        int kind = run.inTurn(3, dice);
        side.kill();
        long pid = ProcessHandle.current().parent().orElseThrow().pid();
        String stale = "pid=" + pid + "\nstarted=" + (kind == 2 ? ProcessStart.of(pid) : "an earlier time");
        try (Closeable unused = side.files.tryLock("LOCK")) {
            side.files.damage("OWNER", (kind == 0 ? "" : stale).getBytes(StandardCharsets.UTF_8));
            long[] expected = kind == 2 ? new long[KEYS] : side.versions;
            CompletableFuture<?> read = run.scheduler.start(() -> side.assertHolds(side.files, expected));
            run.idle(Duration.ofMillis(50));
            assertEquals(kind == 2, read.isDone(), "the reader has opened");
            String owner = "generation=" + Disks.manifest(side.files).generation();
            side.files.damage("OWNER", owner.getBytes(StandardCharsets.UTF_8));
            Simulation.join(read);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
