package io.stave.engine.drop;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.CrashState;
import io.stave.engine.model.SimulatedProcess;
import java.util.List;
import java.util.function.IntUnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A batch may have far more drops than the limit. They take linear work, and the next drop does not wait for them. */
class ManyDropsTest extends DropStores {

    private static final int DROPS = 2500;
    private static final Options LARGE = OPTIONS.segmentLength(1 << 20).durability(Durability.OS);

    /** The bounds of the drop with an index. Together, the drops cover all keys. */
    enum Shape {
        DISJOINT(i -> i, i -> i + 1),
        GROWING(i -> 0, i -> i + 1),
        SHRINKING(i -> 0, i -> DROPS - i),
        SLIDING_DOWN(i -> DROPS - 1 - i, i -> DROPS + 500 - i);

        final IntUnaryOperator from;
        final IntUnaryOperator to;

        Shape(IntUnaryOperator from, IntUnaryOperator to) {
            this.from = from;
            this.to = to;
        }
    }

    private Stave openLarge() {
        return Engine.open(new SimulatedProcess(disk), LARGE, INLINE);
    }

    private static void drop(Stave store, Shape shape) {
        Batch batch = new Batch();
        for (int i = 0; i < DROPS; i++) {
            batch.dropRange(key("a", shape.from.applyAsInt(i)), key("a", shape.to.applyAsInt(i)));
        }
        store.apply(batch);
    }

    /** A pass reads a bounded number of keys, and each change of the number of drops copies all of them. */
    @ParameterizedTest
    @EnumSource(Shape.class)
    void workIsLinearAlsoAfterAReopen(Shape shape) {
        try (Stave store = openLarge()) {
            fill(store, "a", DROPS, 1);
            drop(store, shape);
        }
        try (Stave store = openLarge()) {
            long before = store.stats().lastVersion();
            long passes = 0;
            long copied = 0;
            for (long left = DROPS; StoreInternals.purge(store); passes++) {
                long now = store.stats().unfinishedDrops();
                copied += now == left ? 0 : now;
                left = now;
            }

            assertEquals(0, store.stats().unfinishedDrops());
            assertTrue(passes <= DROPS / 150 && copied <= 3 * DROPS, passes + " passes copied " + copied + " drops");
            assertEquals(2 * DROPS, store.stats().lastVersion() - before, "one tombstone and one end for each");
            store.sync();
            try (Stave recovered = open(disk.afterCrash(CrashState.syncedOnly()), LARGE)) {
                assertEquals(List.of(), keys(recovered));
            }
        }
    }

    @Test
    void nextDropsDoNotWaitForTheBatchButStayBounded() {
        try (Stave store = openLarge()) {
            drop(store, Shape.DISJOINT);
            store.dropPrefix(bytes("b"));
            assertEquals(DROPS + 1, store.stats().unfinishedDrops());

            for (int batch = 0; batch < 4; batch++) {
                drop(store, Shape.DISJOINT);
                assertTrue(store.stats().unfinishedDrops() < 2 * DROPS + DropLimit.MAX_COUNT);
            }
        }
    }

    @Test
    void dropsThatAnOpenFindsDoNotHoldUpTheNextOne() {
        try (Stave store = openLarge()) {
            drop(store, Shape.DISJOINT);
        }
        try (Stave store = openLarge()) {
            store.dropPrefix(bytes("b"));

            assertEquals(DROPS + 1, store.stats().unfinishedDrops());
        }
    }
}
