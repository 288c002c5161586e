package io.stave.backup.repository;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.backup.repository.BackupTarget.Item;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a repository's file verification and garbage collection. */
class RepositoryTest {

    private static final byte[] CONTENT = "one".getBytes(StandardCharsets.US_ASCII);
    private static final String SUM = Checksums.of(CONTENT);

    @TempDir
    private Path directory;

    private Repository repository;

    @BeforeEach
    void store() {
        repository = Repository.open(directory, true);
        repository.store(SUM, "run", CONTENT);
    }

    @AfterEach
    void close() {
        repository.close();
    }

    private Path file() {
        return directory.resolve("files/" + SUM + "-run");
    }

    private void collectGarbageADayLater() throws IOException {
        Files.setLastModifiedTime(file(), FileTime.from(Instant.now().minus(Duration.ofHours(25))));
        repository.collectGarbage();
    }

    private boolean isIntact() {
        Item file = repository.files().get(SUM).get(0);
        return repository.read(List.of(file), "1.seg", Checksums::of);
    }

    @Test
    void verificationDetectsAModifiedBackupFile() throws IOException {
        assertTrue(isIntact());
        Files.writeString(file(), "eno");
        assertFalse(isIntact());
    }

    /** A file left by a crash may have any content. It is deleted a day later. */
    @Test
    void temporaryFilesAreNotListedAsBackupFiles() throws IOException {
        Files.move(file(), directory.resolve("files/" + SUM + "-run-1.tmp"));
        assertEquals(Map.of(), repository.files());
    }

    @Test
    void unreferencedBackupFilesAreGarbageCollectedAfterADay() throws IOException {
        repository.collectGarbage();
        assertTrue(Files.exists(file()), "a running backup may need the file");
        StoredFile needed = new StoredFile("store/1.seg", CONTENT.length, SUM, "");
        String id = repository.add(new Backup(Instant.now(), "0123abcd", "a", "", 1, Duration.ZERO, List.of(needed)));
        collectGarbageADayLater();
        assertEquals(Set.of(SUM), repository.files().keySet());
        Files.delete(directory.resolve("backups/" + id + ".json"));
        collectGarbageADayLater();
        assertFalse(Files.exists(file()));
    }
}
