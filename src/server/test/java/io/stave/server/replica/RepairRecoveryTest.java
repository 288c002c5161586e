package io.stave.server.replica;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoredRecord;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.repair.Repair;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a standalone server on a store from which a repair has dropped a record. */
class RepairRecoveryTest {

    private static final NamespacedKey SMALL = NamespacedKey.of(Namespace.DEFAULT, "small".getBytes(UTF_8));
    private static final NamespacedKey LARGE = NamespacedKey.of(Namespace.DEFAULT, "large".getBytes(UTF_8));
    private static final int CHUNKS = 3;
    private static final byte[] FORMAT = NamespacedKey.internal(NamespacedKey.SERVICE, "form".getBytes(UTF_8))
            .stored();

    @TempDir
    private Path directory;

    private Path store() {
        return directory.resolve("store");
    }

    private StandaloneService start() {
        return StandaloneService.open(store(), Durability.OS, Map.of(Namespace.DEFAULT, 4L << 20));
    }

    private static long put(StandaloneService server, int length) {
        Command put = new Command.Put(SMALL, new byte[length]);
        server.execute(ServiceTransaction.of(put), Consistency.QUORUM).join();
        return server.get(SMALL, Consistency.QUORUM).join().version();
    }

    /** Writes both keys, and returns the upload id of the large one. */
    private long fill() {
        try (StandaloneService server = start();
                KeyValueService.Upload upload = server.upload(LARGE, Consistency.QUORUM)) {
            put(server, 1);
            for (int i = 0; i < CHUNKS; i++) {
                upload.add(new byte[Value.CHUNK_LENGTH]).join();
            }
            upload.commit(null, Value.NEVER, Condition.NONE).join();
            return server.get(LARGE, Consistency.QUORUM).join().chunks().id();
        }
    }

    /** Damages the newest record of a key, and repairs the store. */
    private void lose(byte[] key) throws IOException {
        long[] place = new long[2];
        try (ReadOnlyStave reader = Stave.openReadOnly(store())) {
            reader.walk(record -> {
                if (record.fate() == StoredRecord.Fate.LIVE && Arrays.equals(record.key(), key)) {
                    place[0] = record.segmentId();
                    place[1] = record.offset() + record.length() - 1;
                }
            });
        }
        Path segment = store().resolve(SegmentNames.segment(place[0]));
        byte[] content = Files.readAllBytes(segment);
        content[(int) place[1]] ^= 1;
        Files.write(segment, content);
        assertFalse(Repair.run(store(), plan -> {}).isEmpty());
    }

    @ParameterizedTest
    @ValueSource(strings = {"format", "usage", "upload"})
    void lostRecordOfTheServerCostsNoKey(String record) throws IOException {
        byte[] upload = NamespacedKey.ofUpload(fill()).stored();
        lose(Map.of(
                        "format",
                        FORMAT,
                        "usage",
                        NamespacedKey.clusterRecord("usage").stored(),
                        "upload",
                        upload)
                .get(record));
        try (StandaloneService server = start()) {
            assertNotNull(server.get(SMALL, Consistency.QUORUM).join());
            assertNotNull(server.get(LARGE, Consistency.QUORUM).join());
            assertThrows(CompletionException.class, () -> put(server, Value.CHUNK_LENGTH));
        }
        try (Stave store = Stave.open(store())) {
            assertArrayEquals(LARGE.stored(), store.get(upload));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void lostValueOrChunkFreesItsQuotaAndItsOtherChunks(boolean chunk) throws IOException {
        long id = fill();
        lose((chunk ? NamespacedKey.ofChunk(id, 1) : LARGE).stored());
        try (StandaloneService server = start()) {
            assertNull(server.get(LARGE, Consistency.QUORUM).join());
            put(server, Value.CHUNK_LENGTH);
        }
        try (Stave store = Stave.open(store())) {
            assertFalse(store.contains(NamespacedKey.ofChunk(id, CHUNKS - 1).stored()));
        }
    }

    @Test
    void versionsOfARestoredClusterKeepRisingWithoutItsPosition() throws IOException {
        try (Stave store = Stave.open(store())) {
            store.put(ReplicaState.APPLIED.stored(), ReplicaState.NONE.at(7, 0).applied());
        }
        long before;
        try (StandaloneService server = start()) {
            before = put(server, 1);
        }
        lose(ReplicaState.APPLIED.stored());
        try (StandaloneService server = start()) {
            assertTrue(put(server, 1) > before);
        }
    }

    @Test
    void storeOfAnApplicationIsStillRefused() {
        try (Stave store = Stave.open(store())) {
            store.put(new byte[] {0, 1}, new byte[] {1, 0, 0, 0, 0, 0, 0, 0}); // decodes as a server's value
        }
        assertThrows(ServiceException.class, this::start);
    }
}
