package io.stave.engine.log;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.NEVER_IDLE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Operation;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests that a sync marker covers exactly the synced data. Otherwise a crash could look like corruption, or corruption
 * like a crash (I4).
 */
@ExtendWith(QuietLog.class)
class SyncMarkerTest {

    private static final Options OPTIONS = Options.defaults().segmentLength(4096);
    private static final WriteOptions OS = WriteOptions.defaults().durability(Durability.OS);
    private static final WriteOptions SOON =
            WriteOptions.defaults().durability(Durability.interval(Duration.ofMillis(1)));
    private static final String FIRST = "0000000000000001.seg";

    private final SimulatedDirectory files = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(files);
    private final Stave store = Engine.open(directory, OPTIONS, NEVER_IDLE);

    private static byte[] key(int i) {
        return new byte[] {(byte) i};
    }

    private List<Operation> unsyncedWrites() {
        return files.unsynced().stream()
                .filter(op -> op.kind() == Operation.Kind.WRITE && GateDirectory.segment(op.name()))
                .toList();
    }

    private static Stave open(SimulatedDirectory directory) {
        return Engine.open(directory, OPTIONS, INLINE);
    }

    /** An fsync does not cover what is appended while it runs. */
    @Test
    void recordAppendedDuringFsyncIsNotMarkedSynced() throws InterruptedException {
        store.put(key(1), new byte[10], OS);
        Gate force = directory.hold(FileOp.FORCE, FIRST::equals);
        store.put(key(2), new byte[10], SOON);
        force.awaitArrivals(1);
        store.put(key(3), new byte[10], OS);
        directory.open(force);
        while (store.stats().commits().forces() == 0) {
            Thread.onSpinWait();
        }
        // A simulated fsync covers everything present when it completes, so only the following write is unsynced.
        store.put(key(4), new byte[10], OS);
        List<Operation> unsynced = unsyncedWrites();
        assertEquals(1, unsynced.size());
        byte[] written = contentOf(unsynced.get(0));
        assertEquals(20 + 31, written.length, "a sync marker and a record");
        long synced = java.nio.ByteBuffer.wrap(written)
                .order(java.nio.ByteOrder.LITTLE_ENDIAN)
                .getLong(8);
        assertEquals(64 + 20 + 31 + 31, synced, "the marker excludes the record appended during the fsync");
        store.close();
    }

    private byte[] contentOf(Operation write) {
        try {
            byte[] content = files.content(write.name());
            return java.util.Arrays.copyOfRange(content, write.position(), write.position() + write.length());
        } catch (java.io.IOException e) {
            throw new AssertionError(e);
        }
    }

    /**
     * With two unsynced segments and the sealer blocked, any subset of their writes is a valid crash state, not
     * corruption.
     */
    @Test
    void newSegmentDoesNotMarkUnsyncedPredecessorAsSynced() throws InterruptedException {
        Gate sealer = twoSegments();
        for (Operation lost : unsyncedWrites()) {
            SimulatedDirectory after = files.afterCrash(CrashState.without(lost.index()));
            try (Stave recovered = open(after)) {
                for (int i = 1; i <= 4; i++) {
                    boolean before = i <= recovered.stats().keys();
                    assertEquals(before, recovered.contains(key(i)), "the log has a gap after losing " + lost);
                }
            }
        }
        directory.open(sealer);
        store.close();
    }

    /**
     * The first segment's lost tail looks like its end, but the second segment's records must not survive without it.
     */
    @Test
    void recoveryDropsNextSegmentIfPredecessorLostItsTail() throws InterruptedException {
        Gate sealer = twoSegments();
        List<Operation> tail =
                unsyncedWrites().stream().filter(op -> op.name().equals(FIRST)).toList();
        CrashState withoutTail = CrashState.without(tail.get(tail.size() - 1).index());
        try (Stave recovered = open(files.afterCrash(withoutTail))) {
            assertNotNull(recovered.get(key(1)));
            assertNull(recovered.get(key(2)));
            assertNull(recovered.get(key(3)));
            assertEquals(1, recovered.recoveryReport().droppedSegments().size());
        }
        directory.open(sealer);
        store.close();
    }

    /** Writes two records to each of two segments, neither synced nor sealed. */
    private Gate twoSegments() throws InterruptedException {
        store.put(key(1), new byte[1900], OS);
        Gate sealer = directory.hold(FileOp.FORCE, FIRST::equals);
        store.put(key(2), new byte[1900], OS);
        store.put(key(3), new byte[1900], OS);
        store.put(key(4), new byte[1900], OS);
        sealer.awaitArrivals(1);
        assertEquals(5, unsyncedWrites().size(), "four records and a link");
        return sealer;
    }

    @Test
    void newSegmentMarksSyncedPredecessorAsSynced() throws Exception {
        store.put(key(1), new byte[3900]);
        Gate sealer = directory.hold(FileOp.CREATE, name -> name.endsWith(".hint.tmp"));
        store.put(key(2), new byte[100]);
        sealer.awaitArrivals(1);
        SimulatedDirectory after = files.afterCrash(CrashState.syncedOnly());
        byte[] content = after.content(FIRST);
        content[2000] ^= 1;
        after.damage(FIRST, content);
        CorruptionException e = assertThrows(CorruptionException.class, () -> open(after));
        assertEquals(FIRST, e.file());
        assertTrue(e.offset() < 2000);
        directory.open(sealer);
        store.close();
    }
}
