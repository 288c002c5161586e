package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Stats;
import io.stave.Stave;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StatsSumTest {

    @TempDir
    Path path;

    private Stats afterIncrements(int keys) {
        try (Stave store = Stave.open(path.resolve("store" + keys))) {
            for (int i = 0; i < keys; i++) {
                store.increment(new byte[] {(byte) i}, 1);
            }
            return store.stats();
        }
    }

    @Test
    void openStoresAddUp() {
        Stats two = afterIncrements(2);
        Stats sum = StatsSum.of(two, afterIncrements(3));

        assertEquals(5, sum.keys());
        assertEquals(5, sum.transactions().commits());
        assertEquals(2, sum.segments().size());
        assertEquals(two.rangeIndex().limit(), sum.rangeIndex().limit());
    }

    @Test
    void closedStoreAddsOnlyItsCounters() {
        Stats two = afterIncrements(2);
        Stats sum = StatsSum.withClosed(two, afterIncrements(3));

        assertEquals(5, sum.transactions().commits());
        assertEquals(5, sum.commits().groups());
        assertEquals(2, sum.keys());
        assertEquals(two.space(), sum.space());
        assertEquals(two.segments(), sum.segments());
    }
}
