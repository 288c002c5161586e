package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.StoredRecord;
import java.time.Instant;

/**
 * Compares the keydir that an open makes, from the file KEYDIR or from hints, with one that is made of all records: two
 * walks over one moment.
 */
final class KeydirCheck {

    private long keys;
    private long expected;
    private long wrong;

    private KeydirCheck() {}

    static Verification.Keydir compare(StoreView view, ReadOnlyStave store) {
        KeydirCheck check = new KeydirCheck();
        try (NewestRecords newest = new NewestRecords(view.directory(), view.manifest())) {
            store.walk(sound(record -> newest.offer(
                    record.key(),
                    record.version(),
                    record.fate() == StoredRecord.Fate.TOMBSTONE,
                    record.segmentId(),
                    record.offset(),
                    record.length())));
            store.walk(sound(record -> check.count(record, newest)));
        }
        return new Verification.Keydir("hints", check.keys, check.expected, check.wrong);
    }

    private void count(StoredRecord record, NewestRecords newest) {
        Instant expiry = record.expiry();
        if (expiry != null && !expiry.isAfter(Instant.now())) {
            // A writer takes what has expired out of the keydir when it comes by.
            return;
        }
        boolean isNewest = newest.isNewest(record.key(), record.segmentId(), record.offset());
        boolean found = record.fate() == StoredRecord.Fate.LIVE || record.fate() == StoredRecord.Fate.EXPIRED;
        expected += isNewest ? 1 : 0;
        keys += found ? 1 : 0;
        wrong += isNewest == found ? 0 : 1;
    }

    /** Damage was found already, where segments were verified. */
    static StoredRecord.Visitor sound(StoredRecord.Visitor visitor) {
        return new StoredRecord.Visitor() {
            @Override
            public void record(StoredRecord record) {
                visitor.record(record);
            }

            @Override
            public void damaged(CorruptionException damage, long bytesLeftOut) {}
        };
    }
}
