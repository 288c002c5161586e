package io.stave.engine.write;

import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.Engine;
import io.stave.engine.StoreComponents;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.lang.reflect.Field;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests that an unexpected error in the commit leader fails all waiting writers and stops the store (I8). */
@ExtendWith(QuietLog.class)
class LeaderFailureTest {

    /** Too large to share a group. */
    private static final int LARGE = 2 << 20;

    private static final byte[] KEY = {1};

    @TempDir
    Path path;

    @Test
    void groupCommitLeaderFailureIsReportedToAllWaiters() throws Exception {
        GateDirectory directory = new GateDirectory(RealDirectory.create(path));
        Stave store = Engine.open(directory, Options.defaults().mergePolicy(MergePolicy.manual()), THREADED);
        store.put(new byte[] {0}, new byte[10]);
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, GateDirectory::segment);
        Background<Long> first = Background.run(() -> store.put(KEY, new byte[10]));
        gate.awaitArrivals(1);
        Background<Long> next =
                Background.run(() -> store.put(new byte[] {2}, new byte[10])).awaitParkedOn(WriteRequest.class);
        Batch large = new Batch().put(new byte[] {3}, new byte[LARGE]).put(new byte[] {4}, new byte[0]);
        Background<Object> behind =
                Background.<Object>run(() -> store.apply(large)).awaitParkedOn(WriteRequest.class);
        breakCommits(store);
        directory.open(gate);
        assertTrue(first.join() > 0, "its commit had begun");
        assertThrows(StoreFailedException.class, next::join);
        assertThrows(StoreFailedException.class, behind::join);
        assertThrows(StoreFailedException.class, () -> store.put(KEY, new byte[20]));
        assertArrayEquals(new byte[10], store.get(KEY));
        Background.start(store::close).join();
    }

    /** No real failure breaks a leader at this point, so this nulls its {@code groupCommit}. */
    static void breakCommits(Stave store) throws ReflectiveOperationException {
        Field components = store.getClass().getDeclaredField("components");
        components.setAccessible(true);
        Field commit = WriteQueue.class.getDeclaredField("groupCommit");
        commit.setAccessible(true);
        commit.set(((StoreComponents) components.get(store)).writes.queue, null);
    }
}
