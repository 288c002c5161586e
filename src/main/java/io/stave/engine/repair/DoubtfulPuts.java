package io.stave.engine.repair;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Collects puts that matter only if they are the newest of their key: those that are lost, or may have been deleted.
 */
final class DoubtfulPuts {

    private final Map<ByteBuffer, KeyRecord> byKey = new LinkedHashMap<>();

    void add(String file, RecordCursor record) {
        add(new KeyRecord(file, record.offset(), record.sequence(), record.key()));
    }

    void add(KeyRecord put) {
        byKey.merge(ByteBuffer.wrap(put.key()), put, (a, b) -> a.version() > b.version() ? a : b);
    }

    /** Returns those that no record or drop supersedes once the plan has been executed. */
    List<KeyRecord> newest(StoreDirectory directory, RepairPlan plan) throws IOException {
        if (!byKey.isEmpty()) {
            plan.walk(directory, file -> record -> supersede(record.key(), record.sequence()));
            plan.lostRecords().forEach(lost -> supersede(lost.key(), lost.version()));
            byKey.values().removeIf(put -> plan.drops().hide(KeyBytes.of(put.key()), put.version()));
        }
        return List.copyOf(byKey.values());
    }

    private void supersede(byte[] key, long sequence) {
        byKey.computeIfPresent(ByteBuffer.wrap(key), (same, put) -> sequence > put.version() ? null : put);
    }
}
