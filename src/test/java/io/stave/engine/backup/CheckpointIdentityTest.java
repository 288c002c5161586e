package io.stave.engine.backup;

import static io.stave.engine.backup.CheckpointStores.copyOf;
import static io.stave.engine.backup.CheckpointStores.key;
import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.BlobUpload;
import io.stave.CheckpointFile;
import io.stave.CheckpointOptions;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintHeader;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.RunWriter;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Two copies of one store write nearly the same files, with the same names, lengths and sequences. */
@ExtendWith(QuietLog.class)
class CheckpointIdentityTest {

    private static final int CHUNK = 512;
    private static final CheckpointOptions FAST = CheckpointOptions.defaults().verify(false);

    private static final Options OPTIONS = Options.defaults()
            .durability(Durability.OS)
            .blobThreshold(4 * CHUNK)
            .blobChunkLength(CHUNK)
            .mergePolicy(MergePolicy.manual());

    /** A simulated directory gives all files the same nonce, as release 0.8 did. */
    private static final UnaryOperator<StoreDirectory> WITHOUT_NONCES = directory -> directory;

    private static final UnaryOperator<StoreDirectory> WITH_NONCES = GateDirectory::new;

    private interface Fork {
        void write(Stave store, StoreDirectory directory, int fork) throws Exception;
    }

    private final SimulatedDirectory origin = new SimulatedDirectory();

    private static Stave open(StoreDirectory directory) {
        return Engine.open(directory, OPTIONS, INLINE);
    }

    /** Fails if an identity stands for two contents, or if the forks do not differ in a file with this suffix. */
    private void assertForksDiffer(String suffix, UnaryOperator<StoreDirectory> nonces, Fork writes) throws Exception {
        if (origin.operations() == 0) {
            open(origin).close();
        }
        Map<String, byte[]> uploaded = new HashMap<>();
        List<List<CheckpointFile>> found = new ArrayList<>();
        for (int fork = 0; fork < 2; fork++) {
            StoreDirectory directory = nonces.apply(copyOf(origin));
            SimulatedDirectory target = new SimulatedDirectory();
            try (Stave store = open(directory)) {
                writes.write(store, directory, fork);
                List<CheckpointFile> files =
                        StoreInternals.checkpoint(store, target, FAST).files();
                for (CheckpointFile file : files) {
                    byte[] content = target.content(file.name());
                    assertArrayEquals(uploaded.computeIfAbsent(file.identity(), id -> content), content, file.name());
                }
                found.add(files.stream()
                        .filter(file -> file.name().endsWith(suffix))
                        .toList());
            }
        }
        CheckpointFile one = found.get(0).get(0);
        CheckpointFile other = found.get(1).get(0);
        assertEquals(one.name() + one.length(), other.name() + other.length());
        assertNotEquals(one.identity(), other.identity(), one.name());
    }

    /** Data that ends with its own CRC32C. The CRC32C of anything that contains it does not depend on the data. */
    private static byte[] selfChecked(int length, int fork) {
        ByteBuffer value =
                ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN).putInt(0, fork);
        CRC32C crc = new CRC32C();
        crc.update(value.array(), 0, length - 4);
        return value.putInt(length - 4, (int) crc.getValue()).array();
    }

    private static byte[] selfCheckedBlob(int fork) {
        return ByteBuffer.allocate(8 * CHUNK)
                .put(2 * CHUNK, selfChecked(CHUNK, fork))
                .array();
    }

    @Test
    void blobsDifferInAnyChunk() throws Exception {
        assertForksDiffer(".blob", WITHOUT_NONCES, (store, directory, fork) -> {
            byte[] value = new byte[300 * CHUNK];
            value[10 * CHUNK] = (byte) fork;
            store.put(key(1), value);
        });
    }

    @Test
    void blobsDifferEvenIfTheirTablesHaveTheSameChecksum() throws Exception {
        assertForksDiffer(".blob", WITHOUT_NONCES, (store, directory, fork) -> {
            // The second checksum is four bytes further on in the table, so these changes cancel out in its CRC.
            byte[] value = new byte[300 * CHUNK];
            value[10 * CHUNK + 100] = (byte) fork;
            value[11 * CHUNK + 96] = (byte) fork;
            store.put(key(1), value);
        });
    }

    @Test
    void segmentsDifferInAnyRecord() throws Exception {
        assertForksDiffer(".seg", WITHOUT_NONCES, (store, directory, fork) -> store.put(key(1), key(fork)));
    }

    /** The headers of two forks' segments are the same if release 0.8 wrote them. */
    @Test
    void segmentsWithTheSameHeaderDifferInTheirDigest() throws IOException {
        try (Stave store = open(origin)) {
            store.put(key(1), key(1));
        }
        SimulatedDirectory files = copyOf(origin);
        ListedSegment one = ManifestFile.read(files).segments().get(0);
        ListedSegment other = ListedSegment.sealed(
                one.storeId(), one.id(), one.length(), one.digest() + 1, one.minSequence(), one.maxSequence());
        FileIdentities identities = new FileIdentities();
        assertNotEquals(
                identities.segment(files, one).identity(),
                identities.segment(files, other).identity());
    }

    @Test
    void segmentsOfSelfCheckedValuesDiffer() throws Exception {
        assertForksDiffer(".seg", WITH_NONCES, (store, directory, fork) -> store.put(key(1), selfChecked(100, fork)));
    }

    @Test
    void mergeOutputsOfSelfCheckedValuesDiffer() throws Exception {
        assertForksDiffer(".seg", WITH_NONCES, (store, directory, fork) -> {
            store.put(key(1), new byte[1000]);
            store.put(key(1), selfChecked(100, fork));
            store.merge();
        });
    }

    @Test
    void hintsOfSelfCheckedKeysDiffer() throws Exception {
        assertForksDiffer(".hint", WITH_NONCES, (store, directory, fork) -> store.put(selfChecked(9, fork), key(1)));
    }

    @Test
    void blobsOfSelfCheckedChunksDiffer() throws Exception {
        assertForksDiffer(".blob", WITH_NONCES, (store, directory, fork) -> store.put(key(1), selfCheckedBlob(fork)));
    }

    @Test
    void blobsOfOneResumedUploadDiffer() throws Exception {
        try (Stave store = open(origin);
                BlobUpload upload = store.beginUpload(key(1))) {
            upload.write(0, ByteBuffer.allocate(CHUNK));
        }
        assertForksDiffer(".blob", WITH_NONCES, (store, directory, fork) -> {
            try (BlobUpload upload = store.resumeUpload(store.uploads().get(0).id())) {
                upload.write(1, ByteBuffer.wrap(selfChecked(CHUNK, fork)));
                upload.commit();
            }
        });
    }

    @Test
    void hintsOfOneSegmentDifferInTheirRuns() throws Exception {
        try (Stave store = open(origin)) {
            for (int i = 1000; i < 1400; i++) {
                store.put(key(i), new byte[1]);
            }
        }
        assertForksDiffer(".hint", WITHOUT_NONCES, (store, directory, fork) -> splitHint(directory, 200 + fork));
    }

    private static void splitHint(StoreDirectory directory, int firstRun) throws Exception {
        String name = directory.list().stream()
                .filter(file -> file.endsWith(HintFile.SUFFIX))
                .findFirst()
                .orElseThrow();
        HintHeader header = HintHeader.read(directory, name);
        try (HintReader hint = HintReader.openStandalone(directory, name);
                RunWriter runs = RunWriter.create(directory, header.storeId(), header.segmentId(), false, 1000)) {
            int[] added = {0};
            hint.read(entry -> {
                runs.add((HintCursor) entry);
                if (++added[0] == firstRun) {
                    runs.endRun();
                }
            });
            runs.finish(header.segmentLength(), header.segmentDigest());
        }
    }

    @Test
    void tablesWithoutAChecksumOfAllSlotsDifferInAnyBlock() throws Exception {
        assertForksDiffer(".table", WITHOUT_NONCES, (store, directory, fork) -> {
            try (WritableFile table = directory.create(TableFile.name(0))) {
                table.write(ByteBuffer.allocate(4 * 512).putInt(600, fork).putInt(1020, fork), 0);
                table.force();
            }
        });
    }

    @Test
    void checkpointOfTheOtherForkIsNotKept() {
        open(origin).close();
        SimulatedDirectory target = new SimulatedDirectory();
        try (Stave first = open(WITH_NONCES.apply(copyOf(origin)));
                Stave second = open(WITH_NONCES.apply(copyOf(origin)))) {
            first.put(key(1), selfChecked(100, 0));
            second.put(key(1), selfChecked(100, 1));
            StoreInternals.checkpoint(first, target);

            assertThrows(IllegalArgumentException.class, () -> StoreInternals.checkpoint(second, target));
        }
        try (Stave kept = open(copyOf(target))) {
            assertArrayEquals(selfChecked(100, 0), kept.get(key(1)));
        }
    }

    @Test
    void blobOfTheOtherForkIsReplaced() throws IOException {
        open(origin).close();
        SimulatedDirectory target = new SimulatedDirectory();
        for (int fork = 0; fork < 2; fork++) {
            try (Stave store = open(WITH_NONCES.apply(copyOf(origin)))) {
                store.put(key(1), selfCheckedBlob(fork));
                if (fork == 1) { // replaces the segment that would reveal the rollback
                    store.put(key(2), new byte[1000]);
                    store.delete(key(2));
                    store.merge();
                    // As in a checkpoint of release 0.8, whose history would reveal it too.
                    ManifestFile.install(target, ManifestFile.read(target).withHistory(History.NONE));
                }
                StoreInternals.checkpoint(store, target);
            }
        }
        try (Stave updated = open(copyOf(target))) {
            assertArrayEquals(selfCheckedBlob(1), updated.get(key(1)));
        }
    }
}
