package io.stave.engine;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.TimedStress;
import io.stave.engine.support.Background;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jetbrains.lincheck.datastructures.StressOptions;

/** Runs Lincheck's stress mode on a store that is merged continuously. */
final class StressWithMerges {

    private StressWithMerges() {}

    /** Checks the results against a model, and that merges had work to do. */
    static void check(Supplier<Stave> store, Class<?> model, Class<?> test) throws Exception {
        AtomicBoolean stop = new AtomicBoolean();
        Background<Integer> merger = Background.run(() -> {
            int merged = 0;
            while (!stop.get()) {
                merged += store.get().merge().inputs().size();
            }
            return merged;
        });
        try {
            TimedStress.check(
                    new StressOptions()
                            .threads(3)
                            .actorsPerThread(3)
                            .actorsBefore(1)
                            .actorsAfter(1)
                            .iterations(3)
                            .sequentialSpecification(model),
                    150,
                    test);
        } finally {
            stop.set(true);
        }
        assertTrue(merger.join() > 0, "nothing was merged");
    }
}
