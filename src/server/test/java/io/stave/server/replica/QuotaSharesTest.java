package io.stave.server.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.service.Namespace;
import io.stave.server.service.Slots;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class QuotaSharesTest {

    private static final long QUOTA = 8_000;

    private final QuotaShares shares = new QuotaShares(Map.of(Namespace.DEFAULT, QUOTA));

    private static Slots eighths(int from, int to) {
        return new Slots(from * Slots.COUNT / 8, to * Slots.COUNT / 8);
    }

    private void report(Slots slots, long bytes) {
        shares.report(new QuotaShares.Report(slots, Map.of(Namespace.DEFAULT, bytes)));
    }

    private long limit(Slots slots) {
        return shares.limit(Namespace.DEFAULT, slots);
    }

    @Test
    void evenSplitLeavesSharesProportionalWhileShardsAreCounted() {
        report(Slots.ALL, 7_200);
        for (int i = 0; i < 8; i++) {
            report(eighths(i, i + 1), 900);
            report(Slots.ALL, 7_200); // from a replica that has not applied the split
            IntStream.range(0, 8).forEach(shard -> assertEquals(1_000, limit(eighths(shard, shard + 1))));
        }
    }

    @Test
    void excessIsDeductedBeforeItsShardHasReported() {
        report(Slots.ALL, 7_000);
        report(eighths(4, 8), 0);
        report(eighths(4, 6), 0);
        report(eighths(6, 8), 0);
        assertEquals(500, limit(eighths(6, 8)));
        shares.setComplete(false);
        assertEquals(2_000, limit(eighths(6, 8)));
    }

    @Test
    void shardsCanFillTheQuotaButNotExceedIt() {
        Random random = new Random(1);
        for (int round = 0; round < 200; round++) {
            long[] used = new long[8];
            long left = QUOTA;
            for (int i = 0; i < used.length; i++) {
                used[i] = random.nextInt(3) == 0 ? random.nextLong(left + 1) : 0;
                left -= used[i];
                report(eighths(i, i + 1), used[i]);
            }
            long total = IntStream.range(0, 8)
                    .mapToLong(i -> Math.max(used[i], limit(eighths(i, i + 1))))
                    .sum();
            assertTrue(total <= QUOTA && total > QUOTA - used.length, "round " + round + ": " + total);
        }
    }
}
