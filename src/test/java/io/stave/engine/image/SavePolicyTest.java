package io.stave.engine.image;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.keydir.CompactKeydir;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class SavePolicyTest {

    private static final long KEYS = 100_000_000;
    private static final int TABLES = CompactKeydir.stripes();

    private final SavePolicy policy = new SavePolicy(1000);

    @Test
    void missingTablesAreDueAtOnce() {
        assertEquals(TABLES, policy.due(0, KEYS, false, TABLES).size());
    }

    @Test
    void smallLagIsSavedOnlyInSpareTimeAndTinyLagNever() {
        IntStream.range(0, TABLES).forEach(table -> policy.found(table, table == 7 ? KEYS / 50 : KEYS / 1000));
        assertEquals(List.of(), policy.due(0, KEYS, false, TABLES));
        assertEquals(List.of(7), policy.due(0, KEYS, true, TABLES));
    }

    @Test
    void sustainedWritesBoundTheLagAndTheNumberOfSaves() {
        IntStream.range(0, TABLES).forEach(table -> policy.found(table, 0));
        long[] savedAt = new long[TABLES];
        int saves = 0;
        for (long changes = 0; changes < KEYS; changes += 400_000) {
            List<Integer> due = policy.due(changes, KEYS, false, TABLES);
            assertEquals(0, due.size() % SavePolicy.BATCH);
            for (int table : due) {
                policy.saved(table, changes, KEYS);
                savedAt[table] = changes;
                saves++;
            }
            assertTrue(changes - Arrays.stream(savedAt).min().orElseThrow() < KEYS / 6);
        }
        assertTrue(saves <= 8 * TABLES, saves + " saves");
    }
}
