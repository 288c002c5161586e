package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.Engine;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests the early fsyncs of merge output. */
class WritebackTest extends MergeStores {

    private static final String THREAD = "stave-merge-sync";
    private static final int VALUE_LENGTH = 64 << 10;

    /** Enough for one early fsync. */
    private static final int KEYS = MergeOutput.WRITEBACK_BYTES * 5 / 4 / VALUE_LENGTH;

    private static final Options LONG_SEGMENTS = OPTIONS.segmentLength(64 << 20);

    private final SimulatedDirectory files = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(files);

    /** Writes a batch, which is stored in one segment. Its first record is garbage. */
    private Stave filled(boolean inline) {
        Stave store = Engine.open(directory, LONG_SEGMENTS, inline);
        Batch batch = new Batch().put(key("key0"), new byte[VALUE_LENGTH]);
        for (int i = 0; i < KEYS; i++) {
            batch.put(key("key" + i), Keys.value(i, VALUE_LENGTH));
        }
        store.apply(batch);
        return store;
    }

    private void assertDurable() {
        assertEquals(List.of(), files.leaks());
        try (Stave reopened = Engine.open(files.afterCrash(CrashState.syncedOnly()), LONG_SEGMENTS, true)) {
            for (int i = 0; i < KEYS; i++) {
                assertArrayEquals(Keys.value(i, VALUE_LENGTH), reopened.get(key("key" + i)));
            }
        }
    }

    private static boolean onSyncThread(String unusedName) {
        return Thread.currentThread().getName().equals(THREAD);
    }

    @Test
    void longOutputIsSyncedWhileItIsWrittenAndAtItsEnd() {
        try (Stave store = filled(true)) {
            List<String> steps = new ArrayList<>();
            directory.rule((act, name, position, length) -> {
                String step = act + " " + name;
                if ((act == FileOp.WRITE || act == FileOp.FORCE) && steps.lastIndexOf(step) != steps.size() - 1) {
                    steps.add(step);
                }
            });
            steps.add("start");
            store.merge();
            String output = SegmentNames.segment(ids(store).get(0));
            assertEquals(
                    List.of("WRITE " + output, "FORCE " + output, "WRITE " + output, "FORCE " + output),
                    steps.stream().filter(step -> step.endsWith(output)).toList());
        }
        assertDurable();
    }

    /** The final fsync succeeds, as it does on Linux after another one has received the error. */
    @Test
    void earlyFsyncThatFailsAfterTheFinalOnePreventsTheCommit() throws Exception {
        Stave store = filled(false);
        List<Long> before = ids(store);
        Gate gate = directory.hold(FileOp.FORCE, WritebackTest::onSyncThread);
        directory.fail(FileOp.FORCE, WritebackTest::onSyncThread, new IOException("Input/output error"));
        Background<MergeReport> merging = Background.run(store::merge);
        gate.awaitArrivals(1);
        Background.await(() -> merging.done() || waitsForEarlyFsync(merging.thread()));
        directory.open(gate);
        assertInstanceOf(StoreFailedException.class, assertThrows(Exception.class, merging::join));
        assertFalse(store.health().lastForceSucceeded());
        assertEquals(before, ids(store));
        store.close();
        assertDurable();
    }

    private static boolean waitsForEarlyFsync(Thread thread) {
        List<String> classes = List.of(thread.getStackTrace()).stream()
                .map(StackTraceElement::getClassName)
                .toList();
        int output = classes.indexOf(MergeOutput.class.getName());
        return output > 0 && classes.get(output - 1).equals(CompletableFuture.class.getName());
    }

    @Test
    void closeReleasesTheSyncThread() {
        CompletableFuture<Thread> syncing = new CompletableFuture<>();
        directory.rule((act, name, position, length) -> {
            if (onSyncThread(name)) {
                syncing.complete(Thread.currentThread());
            }
        });
        try (Stave store = filled(false)) {
            store.merge();
            assertTrue(syncing.isDone());
        }
        assertFalse(syncing.join().getName().equals(THREAD));
        assertDurable();
    }
}
