package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.Durability;
import io.stave.ForeignStoreException;
import io.stave.MergePolicy;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.StoreHealth;
import io.stave.StoreListener;
import io.stave.StoreLockedException;
import io.stave.TransactionHandle;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.stream.Stream;

/** A failed fsync stops a store: it refuses every write, changes no file, and still serves reads (I8). */
final class StopDrill implements StoreListener {

    private static final int KEYS = 16;

    private final List<StoreFailedException> heard = new ArrayList<>();

    private StopDrill() {}

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            StopDrill drill = new StopDrill();
            side.blobs = true;
            side.drops = true;
            side.options =
                    side.options.listener(drill).mergePolicy(dice.of(MergePolicy.manual(), MergePolicy.automatic()));
            side.open();
            side.work(dice.upTo(60));
            run.ledger.make(Check.STOPPED_STORE, () -> {
                refusesSecondWriter(run, side);
                drill.stop(run, dice, side);
            });
        }
    }

    @Override
    public void stopped(StoreFailedException failure) {
        heard.add(failure);
    }

    private static void refusesSecondWriter(Simulation run, SideStore side) {
        ProcessDirectory second = run.host.access(side.files);
        StoreLockedException refusal =
                assertThrows(StoreLockedException.class, () -> Engine.open(second, side.options, side.settings));
        assertEquals(OptionalLong.of(0), refusal.pid(), "the holder, as ProcessDirectory names it");
        assertTrue(refusal.host().isPresent() && refusal.since().isPresent(), refusal::getMessage);
        assertEquals(List.of(), second.held());
        SimulatedDirectory rocksDb = new SimulatedDirectory();
        List.of("CURRENT", "MANIFEST-000005").forEach(name -> rocksDb.damage(name, new byte[1]));
        assertThrows(ForeignStoreException.class, () -> side.open(rocksDb));
        assertEquals(2, Disks.list(rocksDb, "").size());
    }

    private void stop(Simulation run, Dice dice, SideStore side) {
        Stave store = side.store();
        byte[] key = new byte[1];
        ByteBuffer chunk = ByteBuffer.allocate(SideStore.BLOB_THRESHOLD);
        BlobWriter writer = store.openWriter(key);
        BlobUpload upload = store.beginUpload(key);
        upload.write(0, chunk);
        TransactionHandle handle = store.begin();
        handle.put(key, key);
        store.sync();
        run.idle(Duration.ofSeconds(5));
        run.log("the next fsync fails");
        side.files.failAt(1, Fault.EIO.on(Fault.Call.FORCE));
        WriteOptions sync = WriteOptions.defaults().durability(Durability.SYNC);
        assertThrows(StoreFailedException.class, () -> {
            // The one that fails may be that of a file whose loss costs nothing.
            for (int i = 0; i < 3; i++) {
                store.put(key, key, sync);
            }
        });
        run.idle(Duration.ofSeconds(1));
        Map<String, ByteBuffer> before = Disks.contents(side.files);
        List<Runnable> writes = List.of(
                () -> store.put(key, new byte[dice.of(1, 1000)]),
                () -> store.delete(key),
                () -> store.putIfAbsent(new byte[2], key),
                () -> store.dropPrefix(key),
                () -> store.apply(new Batch().put(key, key)),
                () -> Simulation.join(store.putAsync(key, key)),
                () -> store.update(key, value -> key),
                () -> store.beginUpload(key),
                () -> upload.write(1, chunk),
                upload::commit,
                () -> writer.write(ByteBuffer.allocate(4 * SideStore.BLOB_THRESHOLD)),
                handle::commit,
                store::sync,
                store::merge,
                side::checkpoint);
        for (int i = 0; i < writes.size(); i++) {
            assertThrows(StoreFailedException.class, writes.get(i)::run, "write " + i);
        }
        run.idle(Duration.ofSeconds(5));
        side.assertHolds(store, side.versions);
        StoreHealth health = store.health();
        assertFalse(
                health.writable()
                        || health.lastForceSucceeded()
                        || health.problems().isEmpty(),
                health::describe);
        assertEquals(1, heard.size());
        side.failed = true;
        side.close();
        for (int i = 0; i < writes.size() - 1; i++) {
            RuntimeException refusal = assertThrows(RuntimeException.class, writes.get(i)::run, "write " + i);
            // A commit ends its handle, even if it fails.
            assertTrue(
                    refusal instanceof StoreClosedException
                            || (i == writes.size() - 4 && refusal instanceof IllegalStateException),
                    "write " + i + " after the close: " + refusal);
        }
        Map<String, ByteBuffer> after = Disks.contents(side.files);
        Stream.of(before, after).forEach(files -> files.keySet().removeIf(name -> name.startsWith("STATS")));
        // It may still delete the inputs of an earlier merge.
        after.forEach((name, content) -> assertEquals(before.get(name), content, name));
        side.files = side.files.afterCrash(CrashState.random(dice.seed()));
        side.assertHolds(side.open(), side.versions);
    }
}
