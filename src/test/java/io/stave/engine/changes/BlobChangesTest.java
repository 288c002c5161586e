package io.stave.engine.changes;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobWriter;
import io.stave.Change;
import io.stave.Changes;
import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.ValueTooLargeException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.io.ChildJvm;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import io.stave.engine.support.TestNanoClock;
import io.stave.engine.support.TestSettings;
import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a change cursor reports blob changes accurately and never gets stuck on a blob. */
@ExtendWith(QuietLog.class)
class BlobChangesTest {

    private static final byte[] ALL = {};
    private static final byte[] BLOB = "blob".getBytes();

    private final TestClock clock = new TestClock(1L << 40);
    private final Options options = Options.defaults()
            .blobThreshold(1024)
            .mergePolicy(MergePolicy.manual())
            .clock(clock);
    private final SimulatedDirectory disk = new SimulatedDirectory();

    private static List<String> take(Changes.Cursor changes) {
        List<String> taken = new ArrayList<>();
        for (Change c = changes.next(Duration.ZERO); c != null; c = changes.next(Duration.ZERO)) {
            taken.add(new String(c.key()) + (c.deleted() ? " deleted" : " " + c.value().length));
        }
        return taken;
    }

    private List<String> blobFiles() throws IOException {
        return disk.list().stream().filter(name -> name.endsWith(".blob")).toList();
    }

    @Test
    void changeFeedReportsReplacedBlobAsPutNotAsDelete() throws IOException {
        try (Stave store = Engine.open(disk, options, INLINE);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            store.put("first".getBytes(), new byte[1]);
            store.put(BLOB, new byte[2000]);
            changes.next(Duration.ZERO);
            long replaced = store.put(BLOB, new byte[3000]);
            assertEquals(1, blobFiles().size());
            Change next = changes.next(Duration.ZERO);
            assertFalse(next.deleted());
            assertEquals(replaced, next.version());
            assertEquals(0, changes.version());
            assertNull(changes.next(Duration.ZERO));
            assertEquals(replaced, changes.version());
        }
    }

    @Test
    void changeFeedReportsDeletedBlobOnce() {
        try (Stave store = Engine.open(disk, options, INLINE);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            store.put(BLOB, new byte[2000]);
            store.delete(BLOB);
            assertEquals(List.of("blob deleted"), take(changes));
        }
    }

    @Test
    void changeFeedReportsExpiredBlobAsDeleteOnceFileIsGone() throws IOException {
        try (Stave store = Engine.open(disk, options, INLINE);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            store.put(BLOB, new byte[2000], WriteOptions.defaults().timeToLive(Duration.ofMinutes(1)));
            clock.advance(Duration.ofMinutes(2).toMillis());
            store.planMerge();
            store.put("last".getBytes(), new byte[1]);
            assertEquals(List.of(), blobFiles());
            assertEquals(List.of("blob deleted", "blob deleted", "last 1"), take(changes), "its put and its tombstone");
        }
    }

    @Test
    void readOnlyChangeFeedSkipsBlobReplacedByTheWriter() {
        try (Stave store = Engine.open(disk, options, INLINE)) {
            store.put(BLOB, new byte[2000]);
            StoreInternals.periodicSync(store).mark();
            try (ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(disk), options, INLINE);
                    Changes.Cursor changes = reader.changes(ALL).after(0)) {
                store.put(BLOB, new byte[3000]);
                StoreInternals.periodicSync(store).mark();
                assertEquals(List.of("blob 3000"), take(changes));
            }
        }
    }

    @Test
    void changeFeedThrowsOnceForMissingBlobFileThenContinues() throws IOException {
        try (Stave store = Engine.open(disk, options, INLINE);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            store.put(BLOB, new byte[2000]);
            store.put("last".getBytes(), new byte[1]);
            assertTrue(disk.delete(blobFiles().get(0)));
            assertThrows(CorruptionException.class, () -> changes.next(Duration.ZERO));
            assertEquals(List.of("last 1"), take(changes));
        }
    }

    @Tag("long")
    @Test
    void changeFeedReportsKeyOfBlobLargerThanTheHeap(@TempDir Path path) throws Exception {
        ChildJvm.Outcome child = ChildJvm.run(List.of(
                ChildJvm.thisJava().resolve("bin/java").toString(),
                "-Xmx32m",
                "-cp",
                System.getProperty("java.class.path"),
                SmallHeap.class.getName(),
                path.toString()));
        String output = child.out() + child.err();
        assertEquals(0, child.exit(), output);
        assertTrue(output.contains("too large: blob29, too large: blob40, last"), output);
    }

    /** Follows the changes of one blob slightly smaller than the heap and one larger. */
    static final class SmallHeap {
        public static void main(String[] args) throws IOException {
            try (Stave store = Stave.open(
                            Path.of(args[0]),
                            Options.defaults().blobThreshold(1024).blobChunkLength(64 << 10));
                    Changes.Cursor changes = store.changes(ALL).after(0)) {
                for (int mebibytes : new int[] {29, 40}) {
                    try (BlobWriter writer = store.openWriter(("blob" + mebibytes).getBytes())) {
                        for (int i = 0; i < mebibytes; i++) {
                            writer.write(ByteBuffer.allocate(1 << 20));
                        }
                        writer.commit();
                    }
                }
                store.put("last".getBytes(), new byte[1]);
                byte[] occupied = new byte[4 << 20];
                List<String> calls = new ArrayList<>();
                while (calls.size() < 3) {
                    try {
                        calls.add(new String(changes.next(Duration.ZERO).key()));
                    } catch (ValueTooLargeException e) {
                        calls.add("too large: " + new String(e.change().key()));
                    }
                }
                System.out.println(String.join(", ", calls));
                Reference.reachabilityFence(occupied);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void failedLookupOfABlobIsAnIoErrorThatSkipsNothing(int lookup) {
        try (Stave store = Engine.open(disk, options, INLINE);
                Changes.Cursor changes = store.changes(ALL).after(0)) {
            store.put(BLOB, new byte[2000]);
            store.delete(BLOB);
            disk.failAt(lookup, Fault.EIO.on(Fault.Call.EXISTS));
            assertThrows(StoreIOException.class, () -> take(changes));
            assertEquals(List.of("blob deleted"), take(changes));
        }
    }

    @Test
    void readerLearnsOfANewBlobAlthoughTheFirstSyncMarkerFails() {
        GateDirectory gate = new GateDirectory(disk);
        AtomicBoolean failed = new AtomicBoolean();
        gate.rule((operation, name, position, length) -> {
            boolean marker = operation == GateDirectory.FileOp.WRITE
                    && Thread.currentThread().getName().equals("stave-force");
            if (marker && !failed.getAndSet(true)) {
                throw new IOException("EIO");
            }
        });
        try (Stave store = Engine.open(gate, options, THREADED);
                ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(disk), options, INLINE)) {
            long version = store.put(BLOB, new byte[2000]);
            Background.await(() -> reader.refresh() && reader.version() == version);
            assertTrue(failed.get());
        }
    }

    @Test
    void blobsThatExpireTogetherShareAnFsync() throws IOException {
        GateDirectory gate = new GateDirectory(disk);
        try (Stave store = Engine.open(gate, options, INLINE)) {
            for (byte key = 0; key < 20; key++) {
                store.put(
                        new byte[] {key},
                        new byte[2000],
                        WriteOptions.defaults().timeToLive(Duration.ofMillis(1)));
            }
            clock.advance(1);
            int before = gate.count(GateDirectory.FileOp.FORCE, GateDirectory::segment);
            store.planMerge();
            assertEquals(List.of(), blobFiles());
            assertEquals(before + 1, gate.count(GateDirectory.FileOp.FORCE, GateDirectory::segment));
        }
    }

    @Test
    void expiredBlobWaitsForItsTombstoneIfTheDiskHasRoom() throws IOException {
        GateDirectory gate = new GateDirectory(disk);
        try (Stave store = Engine.open(gate, options, INLINE)) {
            store.put(BLOB, new byte[2000], WriteOptions.defaults().timeToLive(Duration.ofMillis(1)));
            clock.advance(1);
            GateDirectory.Rule refusal =
                    gate.fail(GateDirectory.FileOp.WRITE, GateDirectory::segment, new NoSpaceException("log", "quota"));
            store.planMerge();
            assertEquals(1, store.stats().blobs().count());

            gate.remove(refusal);
            store.planMerge();
            assertEquals(List.of(), blobFiles());
        }
        clock.advance(-1);
        try (Stave store = Engine.open(disk.afterCrash(CrashState.everything()), options, INLINE)) {
            assertNull(store.get(BLOB));
        }
    }

    @Test
    void expiredBlobIsFreedOnceItsTombstoneHasBeenRefusedForAMinute() throws IOException {
        GateDirectory gate = new GateDirectory(disk);
        TestNanoClock timer = new TestNanoClock();
        EngineSettings settings = TestSettings.inline(timer).withIndex(IndexSettings.DEFAULT);
        try (Stave store = Engine.open(gate, options, settings)) {
            store.put(BLOB, new byte[2000], WriteOptions.defaults().timeToLive(Duration.ofMillis(1)));
            clock.advance(1);
            GateDirectory.Rule refusal =
                    gate.fail(GateDirectory.FileOp.WRITE, GateDirectory::segment, new NoSpaceException("log", "quota"));
            store.planMerge();
            timer.now += Duration.ofMinutes(1).toNanos() - 1;
            store.planMerge();
            assertEquals(1, store.stats().blobs().count());

            timer.now++;
            store.planMerge();
            assertEquals(0, store.stats().blobs().count());
            gate.remove(refusal);
        }
    }

    @Test
    void expiredBlobFreesADiskThatHasNoRoomForItsTombstone() throws IOException {
        try (Stave store = Engine.open(disk, options, INLINE)) {
            store.put(BLOB, new byte[2000], WriteOptions.defaults().timeToLive(Duration.ofMillis(1)));
            clock.advance(1);
            disk.fillDisk();
            store.planMerge();
            store.sync();
            assertEquals(List.of(), blobFiles());
        }
    }
}
