package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Batch;
import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.CheckpointOptions;
import io.stave.Stave;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.lock.StackGuard;
import java.nio.ByteBuffer;
import java.util.List;

/** A call on a nearly full stack overflows before it takes a lock or uses a file, so it leaves nothing half done. */
final class StackDrill {

    private StackDrill() {}

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, 2)) {
            Stave store = side.open();
            side.putAll(10);
            byte[] key = side.keys.key(0);
            ByteBuffer chunk = ByteBuffer.allocate(1);
            BlobWriter writer = store.openWriter(key);
            BlobUpload upload = store.beginUpload(key);
            ProcessDirectory target = run.host.access(new SimulatedDirectory());
            Batch batch = new Batch().put(key, key);
            List<Runnable> calls = List.of(
                    () -> store.get(key),
                    () -> store.put(key, key),
                    () -> store.apply(batch),
                    () -> store.setExpiry(key, null),
                    () -> {
                        var unused = store.putAsync(key, key);
                    },
                    store::sync,
                    () -> side.checkpoint(target, CheckpointOptions.defaults().verify(false)),
                    () -> writer.expect(1),
                    () -> writer.write(chunk),
                    writer::commit,
                    () -> writer.commitIf(1),
                    upload::chunks,
                    () -> upload.write(0, chunk),
                    upload::commit,
                    () -> upload.commitIf(1, SideStore.SYNC));
            run.ledger.make(Check.ERRORS, () -> {
                long points = run.scheduler.points();
                int passed = nearOverflow(calls);
                assertEquals(calls.size(), passed, "the first call that has not overflowed");
                assertEquals(points, run.scheduler.points(), "a call has begun");
            });
            side.check();
        }
    }

    /** Makes the calls with between 8 KiB and the room for a whole call left. Returns how many have overflowed. */
    private static int nearOverflow(List<Runnable> calls) {
        StackGuard.ensureRoomToRead();
        try {
            return nearOverflow(calls);
        } catch (StackOverflowError e) {
            int overflowed = 0;
            while (overflowed < calls.size() && overflows(calls.get(overflowed))) {
                overflowed++;
            }
            return overflowed;
        }
    }

    private static boolean overflows(Runnable call) {
        try {
            call.run();
            return false;
        } catch (StackOverflowError e) {
            return true;
        }
    }
}
