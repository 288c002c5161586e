package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.engine.StoreInternals;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.function.Executable;

/** A close cancels checkpoints and backups within their current file, and leaves their targets as they were. */
final class CancelDrill {

    private static final int KEYS = 12;
    private static final int MAX_UNFINISHED = 16;
    private static final Duration SETTLE = Duration.ofSeconds(5);
    private static final CheckpointOptions LINK = CheckpointOptions.defaults().verify(false);

    private final Simulation run;
    private final SideStore side;

    private CancelDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            CancelDrill drill = new CancelDrill(run, side);
            side.open();
            side.putAll(400);
            side.seal();
            run.ledger.make(
                    Check.CHECKPOINT_UPDATE,
                    run.inTurn(dice, drill::cancelFirst, drill::cancelUpdate, drill::cancelQueue, drill::endView));
        }
    }

    private ProcessDirectory anyTarget() {
        return run.host.access(new SimulatedDirectory());
    }

    private static void assertClosed(Executable call) {
        assertThrows(StoreClosedException.class, call);
    }

    /** Begins the close when the checkpoint opens this file in {@code where}, which is the store or the target. */
    private void closeAt(SimulatedDirectory where, String file, SimulatedDirectory target, CheckpointOptions options) {
        run.log("close the store when the checkpoint opens " + file);
        Map<String, ByteBuffer> before = Disks.contents(target);
        ProcessDirectory process = run.host.access(target);
        ProcessDirectory watched = where == target ? process : side.process();
        Thread caller = Thread.currentThread();
        List<CompletableFuture<?>> closes = new ArrayList<>();
        List<String> begun = new ArrayList<>();
        watched.onOpen = name -> {
            if (Thread.currentThread() != caller) {
                return;
            }
            if (closes.isEmpty() && name.equals(file)) {
                closes.add(run.scheduler.start(side::close));
                run.idle(SETTLE);
            } else if (!closes.isEmpty() && !name.equals(file) && !before.containsKey(name)) {
                begun.add(name);
            }
        };
        assertClosed(() -> side.checkpoint(process, options));
        Simulation.join(closes.get(0));
        begun.removeIf(name -> !name.matches(".*[.](seg|hint)"));
        assertEquals(List.of(), begun, "files that were opened after the close");
        assertEquals(before, Disks.contents(target));
        assertEquals(List.of(), process.held());
        side.open();
    }

    /** It stops while it links, copies or verifies, even in its last file. */
    private void cancelFirst() {
        String last = side.newest(KEYS - 1).file();
        SimulatedDirectory target = new SimulatedDirectory();
        closeAt(target, "MANIFEST", target, LINK);
        closeAt(side.files, last, target, LINK.link(false));
        closeAt(target, last, target, LINK.verify(true));
        closeAt(target, DamagedFiles.hint(last), target, LINK.verify(true));
    }

    /** A bad copy stays until its replacement is verified, and a missing blob is not added after the close. */
    private void cancelUpdate() {
        side.put(0, BLOB_LENGTH);
        SimulatedDirectory target = side.checkpoint();
        String segment = side.newest(1).file();
        byte[] whole = Disks.read(target, segment);
        run.idle(SETTLE);
        side.checkpoint(run.host.access(target), LINK); // adds the hints that were late
        target.damage(segment, Arrays.copyOf(whole, whole.length - 1));
        closeAt(side.files, segment, target, LINK);
        target.damage(segment, whole);
        Disks.delete(target, side.newest(0).blob());
        closeAt(target, "MANIFEST", target, LINK);
    }

    /**
     * A call waits while 16 checkpoints are unfinished, and one for a replica waits for none. The close ends those that
     * wait before they touch their targets, and waits for the one that runs.
     */
    private void cancelQueue() {
        Stave store = side.store();
        AtomicBoolean resumed = new AtomicBoolean();
        ProcessDirectory hanging = anyTarget();
        hanging.onOpen = name -> run.scheduler.await(resumed::get);
        CompletableFuture<?> first = StoreInternals.checkpointAsync(store, hanging, LINK);
        CompletableFuture<?> close;
        try {
            SimulatedDirectory replica = new SimulatedDirectory();
            CheckpointReport report = StoreInternals.serverCheckpoint(store, run.host.access(replica), false);
            assertEquals(side.versions[KEYS - 1], report.version());
            side.assertHolds(replica, side.versions);

            SimulatedDirectory untouched = new SimulatedDirectory();
            List<CompletableFuture<?>> waiting = new ArrayList<>();
            for (int i = 1; i < MAX_UNFINISHED; i++) {
                waiting.add(StoreInternals.checkpointAsync(store, run.host.access(untouched), LINK));
            }
            waiting.add(run.scheduler.start(() -> StoreInternals.checkpointAsync(store, anyTarget(), LINK)));
            run.idle(SETTLE);
            assertTrue(waiting.stream().noneMatch(CompletableFuture::isDone), "a checkpoint does not wait");
            close = run.scheduler.start(side::close);
            run.idle(SETTLE);
            assertTrue(waiting.stream().allMatch(CompletableFuture::isDone), "the close has not ended a checkpoint");
            waiting.forEach(checkpoint -> assertClosed(() -> Simulation.join(checkpoint)));
            assertEquals(0, untouched.calls());
            assertFalse(close.isDone(), "the close has left a checkpoint running");
            hanging.unreadable.add("MANIFEST"); // the close takes precedence over this error
        } finally {
            resumed.set(true);
        }
        assertClosed(() -> Simulation.join(first));
        Simulation.join(close);
    }

    /** The close releases the files of a backup in this process, which then reads none of them. */
    private void endView() {
        Stave store = side.engine();
        CheckpointView.Source source = ((CheckpointView.OpenStore) store).views();
        String segment = side.newest(0).file();
        try (CheckpointView view = source.open();
                ReadableFile file = view.open(segment)) {
            assertEquals(List.of(side.files.path(), side.files.path()), List.of(source.path(), view.path()));
            Thread caller = Thread.currentThread();
            side.process().onOpen = name -> {
                if (Thread.currentThread() == caller) {
                    side.process().onOpen = later -> {};
                    store.close();
                    side.process().unreadable.add(name);
                }
            };
            assertClosed(() -> view.open(segment));
            side.process().unreadable.clear();
            assertClosed(() -> view.open(segment));
            assertClosed(() -> file.read(ByteBuffer.allocate(1), 0));
            assertClosed(() -> source.recheck(segment));
            assertClosed(source::open);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
