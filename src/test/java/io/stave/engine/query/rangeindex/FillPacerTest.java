package io.stave.engine.query.rangeindex;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class FillPacerTest {

    @Test
    void pauseDuringAFillDelaysTheNextByAboutAHundredScans() {
        FillPacer pacer = new FillPacer(() -> 0);
        pacer.filled(-TimeUnit.SECONDS.toNanos(1), false);
        int scans = 0;
        for (; !pacer.mayFill(); scans++) {
            pacer.missed(-TimeUnit.MICROSECONDS.toNanos(15));
        }
        assertTrue(50 < scans && scans < 200, scans + " scans");
    }
}
