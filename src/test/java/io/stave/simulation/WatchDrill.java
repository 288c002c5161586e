package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.BlobReader;
import io.stave.Range;
import io.stave.Stave;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** The cursors of a transaction see all pending writes, and conflict only with later writes to what they have read. */
final class WatchDrill {

    private static final int RANGES = 8;

    /** Each range has the first two of these keys. */
    private static final int STRIDE = 3;

    private static final int KEYS = RANGES * STRIDE + 1;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Stave store;

    private WatchDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        side.options = side.options.segmentLength(1 << 20);
        this.store = side.open();
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            WatchDrill drill = new WatchDrill(run, dice, side);
            side.putAll(10);
            run.ledger.make(Check.CONFLICT, run.inTurn(dice, drill::scanBetweenWrites, drill::writeNearRanges));
            side.check();
        }
    }

    /** Each new cursor sees the writes before it, while the oldest of them are being published. */
    private void scanBetweenWrites() {
        side.slowDownFsyncs(Duration.ofMillis(100));
        BitSet present = new BitSet();
        present.set(0, KEYS);
        List<CompletableFuture<?>> pending = new ArrayList<>();
        List<List<Integer>> expected = new ArrayList<>();
        List<List<Integer>> found = new ArrayList<>();
        store.runInTransaction(transaction -> {
            // Only the first attempt scans. A function that throws after a conflict would just run again.
            while (found.size() < 60) {
                Simulation.join(run.scheduler.start(() -> {
                    IntStream.range(0, dice.below(4)).forEach(i -> pending.add(toggle(present)));
                    run.scheduler.sleep(Duration.ofMillis(dice.below(50)).toNanos());
                }));
                int end = dice.of(KEYS, 1 + dice.below(KEYS));
                Range range = side.keys.between(0, end).of(transaction);
                boolean descending = dice.oneIn(2);
                List<Integer> keys = new ArrayList<>();
                (descending ? range.descending() : range).keys().forEach(key -> keys.add(side.keys.indexOf(key)));
                if (descending) {
                    Collections.reverse(keys);
                }
                found.add(keys);
                expected.add(present.get(0, end).stream().boxed().toList());
            }
        });
        pending.forEach(Simulation::join);
        IntStream.range(0, found.size()).forEach(i -> assertEquals(expected.get(i), found.get(i), "scan " + i));
    }

    /** Deletes one of a few keys if it is present, and otherwise puts it. */
    private CompletableFuture<?> toggle(BitSet present) {
        int key = 2 * dice.below(KEYS / 2);
        present.flip(key);
        byte[] bytes = side.keys.key(key);
        byte[] value = side.value(10);
        boolean puts = present.get(key);
        return (puts ? store.putAsync(bytes, value, SYNC) : store.deleteAsync(bytes, SYNC))
                .thenAccept(version -> side.wrote(key, puts ? version : 0, value));
    }

    /** A drop or a batch conflicts with any of many ranges, unless it only touches their bounds. */
    private void writeNearRanges() {
        for (int range = 0; range < RANGES; range++) {
            int first = range * STRIDE;
            assertEquals(1, attemptsAround(() -> side.drop(first + 2, first + STRIDE)), "a drop between ranges");
            assertEquals(2, attemptsAround(() -> side.drop(first + 1, first + 2)), "a drop in a range");
            assertEquals(2, attemptsAround(() -> side.apply(List.of(first), Map.of())), "a delete in a range");
        }
        writeAtSharedBound();
        store.runInTransaction(transaction -> {
            try (BlobReader reader = transaction.openReader(side.keys.key(KEYS - 1))) {
                assertEquals(side.versions[KEYS - 1], reader.version());
            }
        });
    }

    /** The key at which many ranges end is the first of another. */
    private void writeAtSharedBound() {
        AtomicInteger attempts = new AtomicInteger();
        store.runInTransaction(transaction -> {
            for (int first = 0; first < KEYS; first++) {
                var unused = side.keys
                        .between(first, Math.max(first + 1, KEYS - 1))
                        .of(transaction)
                        .count();
            }
            if (attempts.incrementAndGet() == 1) {
                Simulation.join(run.scheduler.start(() -> side.put(KEYS - 1, 10)));
            }
            transaction.put(new byte[1], new byte[1]);
        });
        assertEquals(2, attempts.get());
    }

    /** Returns the attempts of a transaction that reads all ranges, after which another thread writes. */
    private int attemptsAround(Runnable write) {
        AtomicInteger attempts = new AtomicInteger();
        store.runInTransaction(transaction -> {
            long count = IntStream.range(0, RANGES)
                    .mapToLong(range -> side.keys
                            .between(range * STRIDE, range * STRIDE + 2)
                            .of(transaction)
                            .count())
                    .sum();
            if (attempts.incrementAndGet() == 1) {
                Simulation.join(run.scheduler.start(write));
            }
            transaction.put(new byte[1], new byte[(int) count]);
        });
        return attempts.get();
    }
}
