package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.StoredRecord;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.segments.Drops;
import java.time.Instant;

/**
 * Compares the keydir that recovery builds from hints with one rebuilt from all records. Makes two passes over the same
 * point-in-time view.
 */
final class KeydirCheck {

    private final boolean fromImage;
    private long keys;
    private long expected;
    private long wrong;

    private KeydirCheck(boolean fromImage) {
        this.fromImage = fromImage;
    }

    static VerifyResult.KeydirResult compare(StoreView view, ReadOnlyStave store) {
        KeydirCheck check = new KeydirCheck(store.recoveryReport().keydirRestored());
        Drops drops = ((ReadOnlyEngine) store).drops();
        try (NewestRecords newest = new NewestRecords(view.directory(), view.manifest())) {
            store.walk(ignoringDamage(record -> newest.offer(
                    record.key(),
                    record.version(),
                    record.fate() == StoredRecord.Fate.TOMBSTONE
                            || drops.hide(KeyBytes.of(record.key()), record.version()),
                    record.segmentId(),
                    record.offset(),
                    record.length())));
            store.walk(ignoringDamage(record -> check.count(record, newest)));
        }
        return new VerifyResult.KeydirResult(
                "hints",
                check.keys,
                check.expected,
                check.wrong,
                drops.isEmpty() ? null : drops.list().size());
    }

    private void count(StoredRecord record, NewestRecords newest) {
        Instant expiry = record.expiry();
        if (expiry != null && !expiry.isAfter(Instant.now())) {
            // A writer removes expired keys from the keydir lazily, so either state is valid.
            return;
        }
        boolean isNewest = newest.isNewest(record.key(), record.segmentId(), record.offset());
        boolean found = record.fate() == StoredRecord.Fate.LIVE || record.fate() == StoredRecord.Fate.EXPIRED;
        if (expiry != null && !found && fromImage) {
            return; // the writer, whose clock may be ahead, swept it before it saved the image
        }
        expected += isNewest ? 1 : 0;
        keys += found ? 1 : 0;
        wrong += isNewest == found ? 0 : 1;
    }

    /** Wraps a visitor to ignore damage, which segment verification has already reported. */
    static StoredRecord.Visitor ignoringDamage(StoredRecord.Visitor visitor) {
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
