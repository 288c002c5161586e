package io.stave.engine.log;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.hint.HintSorter;
import io.stave.engine.support.Background;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class HintBudgetTest {

    private static final int KEY_LENGTH = 1000;

    private final HintBudget budget = new HintBudget();

    /** Appends single records until the budget is exhausted, and returns their number. */
    private int fillSegment() {
        int records = 0;
        for (; budget.admits(1, KEY_LENGTH); records++) {
            budget.appended(1, KEY_LENGTH, 2 * KEY_LENGTH);
        }
        return records;
    }

    @Test
    void segmentRollsWhenItsHintEntriesFillTheSortBuffer() {
        int records = fillSegment();
        assertEquals(HintSorter.MAX_RUN / (KEY_LENGTH + HintSorter.PER_ENTRY), records);
        assertTrue(budget.segmentLength() < 2L * KEY_LENGTH * records);
        assertTrue(budget.segmentLength() > (long) KEY_LENGTH * records);
        budget.rolled(new CompletableFuture<>());
        assertEquals(records, fillSegment());
    }

    @Test
    void emptySegmentAcceptsAWriteGroupOfAnySize() {
        assertTrue(budget.admits(1, 2L * HintSorter.MAX_RUN));
    }

    @Test
    void writerStallsWhileThreeFullSegmentsAreUnsealed() throws Exception {
        CompletableFuture<Boolean> oldest = new CompletableFuture<>();
        for (int segment = 0; segment < 3; segment++) {
            budget.awaitSealer();
            fillSegment();
            budget.rolled(segment == 0 ? oldest : new CompletableFuture<>());
        }
        Background<Boolean> writer = Background.start(budget::awaitSealer).awaitWaiting();
        assertFalse(writer.done());
        oldest.complete(true);
        assertTrue(writer.join());
    }
}
