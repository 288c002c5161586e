package io.stave.engine.write;

import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a leader also commits short groups queued after its own, and hands other groups over to their writers. */
@ExtendWith(QuietLog.class)
class LeaderHandoverTest {

    private static final byte[] FIRST = {1};
    private static final byte[] SECOND = {2};

    @TempDir
    Path path;

    private GateDirectory directory;
    private Stave store;

    @BeforeEach
    void open() throws IOException {
        directory = new GateDirectory(RealDirectory.create(path));
        store = Engine.open(directory, Options.defaults().mergePolicy(MergePolicy.manual()), THREADED);
        store.put(new byte[] {0}, new byte[10]);
    }

    @AfterEach
    void close() throws Exception {
        Background.start(store::close).join();
    }

    /** A leader blocked in its write, a second writer waiting behind it, and the gate that releases the leader. */
    private record WriterPair(Background<Long> first, Background<Long> second, Gate writing) {}

    private WriterPair write(Durability leading, Durability following, int length) throws Exception {
        Gate writing = directory.hold(FileOp.WRITE, GateDirectory::segment);
        Background<Long> first = Background.run(() -> store.put(FIRST, new byte[10], options(leading)));
        writing.awaitArrivals(1);
        Background<Long> second = Background.run(() -> store.put(SECOND, new byte[length], options(following)))
                .awaitParkedOn(WriteRequest.class);
        return new WriterPair(first, second, writing);
    }

    private static WriteOptions options(Durability durability) {
        return WriteOptions.defaults().durability(durability);
    }

    @Test
    void commitLeaderAlsoWritesTheNextGroupIfItIsSmall() throws Exception {
        WriterPair two = write(Durability.OS, Durability.OS, 10);
        Gate next = directory.hold(FileOp.WRITE, GateDirectory::segment);
        directory.open(two.writing);
        next.awaitArrivals(1);
        two.second.awaitParkedOn(WriteRequest.class);
        assertFalse(two.first.done());
        assertFalse(two.second.done());
        directory.open(next);
        assertTrue(two.first.join() < two.second.join());
    }

    @Test
    void commitLeaderHandsOffNextGroupIfItNeedsFsync() throws Exception {
        assertHandedOff(write(Durability.OS, Durability.SYNC, 10));
    }

    /** The writers that the leader wakes will return, and want to join the next fsync. */
    @Test
    void commitLeaderHandsOffNextGroupAfterItsOwnFsync() throws Exception {
        assertHandedOff(write(Durability.SYNC, Durability.OS, 10));
    }

    @Test
    void commitLeaderHandsOffNextGroupIfItIsLarge() throws Exception {
        assertHandedOff(write(Durability.OS, Durability.OS, 70_000));
    }

    private void assertHandedOff(WriterPair two) throws Exception {
        Gate next = directory.hold(FileOp.WRITE, GateDirectory::segment);
        directory.open(two.writing);
        assertTrue(two.first.join() > 0);
        next.awaitArrivals(1);
        directory.open(next);
        assertTrue(two.second.join() > 0);
    }

    @Test
    void failureOfALaterGroupDoesNotFailTheLeadersWrite() throws Exception {
        WriterPair two = write(Durability.OS, Durability.OS, 10);
        LeaderFailureTest.breakCommits(store);
        directory.open(two.writing);
        assertTrue(two.first.join() > 0);
        assertThrows(StoreFailedException.class, two.second::join);
        assertArrayEquals(new byte[10], store.get(FIRST));
    }
}
