package io.stave.engine.query.rangeindex;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class FillPacerTest {

    @Test
    void pauseDuringAFillDelaysTheNextByAboutAHundredScans() {
        FillPacer pacer = new FillPacer(() -> 0, 1024);
        pacer.filled(-TimeUnit.SECONDS.toNanos(1), false, false);
        int scans = 0;
        for (; !pacer.mayFill(); scans++) {
            pacer.missed(-TimeUnit.MICROSECONDS.toNanos(15));
        }
        assertTrue(50 < scans && scans < 200, scans + " scans");
    }

    @Test
    void indexThatHasShrunkIsFilledInBulkOnlyAfterTwiceTheMisses() {
        FillPacer pacer = new FillPacer(() -> 0, 2);
        pacer.missed(0);
        assertFalse(pacer.allowsBulk(0));
        pacer.missed(0);
        assertTrue(pacer.allowsBulk(1000));

        pacer.missed(0);
        assertFalse(pacer.allowsBulk(500));
        pacer.missed(0);
        assertTrue(pacer.allowsBulk(500));
    }
}
