package io.stave.backup.repository;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.backup.repository.BackupTarget.Item;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests which backups remain once all have passed their retention period. */
class RetentionTest {

    private final Map<String, Duration> listing = new HashMap<>();
    private final Retention retention = new Retention(listing, Map.of("sum", List.of(new Item("", 1, Duration.ZERO))));

    private static StoredFile checked(String store, long loss) {
        return unchecked(store).asChecked(loss);
    }

    private static StoredFile unchecked(String store) {
        return new StoredFile(store + "/MANIFEST", 1, "sum", "");
    }

    private String add(StoredFile... files) {
        Backup backup = new Backup(
                Instant.ofEpochSecond(listing.size()), "0123abcd", "a", "", 1, Duration.ofHours(1), List.of(files));
        String id = backup.id(backup.document());
        listing.put(id + Repository.DOCUMENT, Duration.ofDays(9));
        retention.add(id, Backup.read(backup.document()));
        return id;
    }

    private void assertRemaining(String... ids) {
        retention.expired().forEach(backup -> listing.remove(backup.id() + Repository.DOCUMENT));
        assertEquals(List.of(ids), Repository.live(listing).stream().sorted().toList());
    }

    @Test
    void backupWithAnUncheckedShardReplacesNone() {
        add(checked("store", 0));
        assertRemaining(add(checked("store", 0)), add(checked("shards/1", 0), unchecked("shards/2")));
    }

    @Test
    void newestGoodBackupBeforeEachLossyRepairRemains() {
        add(checked("store", 0));
        String first = add(checked("store", 0));
        add(checked("store", 1));
        String second = add(checked("store", 1));
        add(checked("store", 2));
        assertRemaining(first, second, add(checked("store", 2)));
    }

    @Test
    void uncheckedBackupsBeforeALossyRepairAllRemain() {
        assertRemaining(add(unchecked("store")), add(unchecked("store")), add(checked("store", 1)));
    }

    @Test
    void lossInOneShardCountsWhateverTheMarksOfTheRest() {
        assertRemaining(
                add(checked("shards/1", 5), checked("shards/2", 0)),
                add(checked("shards/1", 5), checked("shards/2", 5)));
    }

    @Test
    void markInheritedInASplitIsNoNewLoss() {
        add(checked("store", 5));
        assertRemaining(add(checked("shards/1", 5), checked("shards/2", 5)));
    }
}
