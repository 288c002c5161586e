package io.stave.server.replica.local;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Value;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that uploads cannot fill the disk beyond their namespace's quota, here slightly more than four chunks. */
class UploadQuotaTest {

    private static final Namespace SMALL = Namespace.of("small");
    private static final NamespacedKey KEY = NamespacedKey.of(SMALL, new byte[] {1});
    private static final NamespacedKey OTHER = NamespacedKey.of(SMALL, new byte[] {2});

    @TempDir
    private Path directory;

    private StandaloneService service;

    @BeforeEach
    void open() {
        long quota = 4L * Value.CHUNK_LENGTH + 1_000;
        service = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of(SMALL, quota));
    }

    @AfterEach
    void close() {
        service.close();
    }

    private static void add(Upload upload, int pieces) {
        for (int i = 0; i < pieces; i++) {
            upload.add(new byte[Value.CHUNK_LENGTH]).join();
        }
    }

    private static void assertRejected(Upload upload) {
        Throwable error =
                assertThrows(CompletionException.class, () -> add(upload, 1)).getCause();
        assertEquals(Reason.QUOTA_EXCEEDED, ((ServiceException) error).reason());
    }

    private Upload upload(NamespacedKey key) {
        return service.upload(key, Consistency.QUORUM);
    }

    @Test
    void uploadChunksOverQuotaAreRejectedOnArrival() {
        try (Upload first = upload(KEY);
                Upload second = upload(OTHER)) {
            add(first, 4);
            assertRejected(first);
            add(second, 1); // none of it is on disk yet
            assertRejected(second);
        }
    }

    @Test
    void abandonedUploadReleasesItsQuota() {
        try (Upload broken = upload(KEY)) {
            add(broken, 4);
        }
        ServiceException error = null;
        do { // another thread deletes it
            try (Upload again = upload(KEY)) {
                add(again, 4);
                assertTrue(
                        again.commit(null, Value.NEVER, Condition.NONE).join().done());
                error = null;
            } catch (CompletionException e) {
                error = (ServiceException) e.getCause();
                assertEquals(Reason.QUOTA_EXCEEDED, error.reason());
            }
        } while (error != null);
    }

    @Test
    void replacingALargeValueDoesNotCountItTwiceTowardsTheQuota() {
        for (int i = 0; i < 20; i++) {
            try (Upload upload = upload(KEY)) {
                add(upload, 4);
                assertTrue(
                        upload.commit(null, Value.NEVER, Condition.NONE).join().done());
            }
        }
    }

    @Test
    void declaredUploadLengthIsCheckedAgainstTheQuotaUpFront() {
        long fits = 4L * Value.CHUNK_LENGTH;
        assertDoesNotThrow(() -> service.requireRoom(KEY, fits));
        ServiceException error = assertThrows(ServiceException.class, () -> service.requireRoom(KEY, fits + 1_000));
        assertEquals(Reason.QUOTA_EXCEEDED, error.reason());
        assertDoesNotThrow(() -> service.requireRoom(NamespacedKey.of(Namespace.DEFAULT, new byte[0]), 1L << 40));
    }
}
