package io.stave.engine.segments;

import io.stave.TimedStress;
import java.util.concurrent.atomic.AtomicReference;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.StressOptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Checks that no interleaving of readers, a retiring thread and a reclaiming thread frees a resource that a reader
 * holds.
 */
@Tag("proof")
@Tag("long")
public class ReaderEpochLincheckTest {

    private static final class Resource {
        volatile boolean freed;
    }

    private final ReaderEpoch epoch = new ReaderEpoch();
    private final AtomicReference<Resource> current = new AtomicReference<>(new Resource());

    /** Returns whether the resource is still unfreed at the end of the read. */
    @Operation
    public boolean read() {
        int slot = epoch.enter();
        try {
            return !current.get().freed;
        } finally {
            epoch.exit(slot);
        }
    }

    @Operation
    public void replace() {
        Resource before = current.getAndSet(new Resource());
        epoch.retire(() -> before.freed = true);
    }

    @Operation
    public void reclaim() {
        epoch.reclaim();
    }

    /** The sequential specification. */
    public static class Model {
        public boolean read() {
            return true;
        }

        public void replace() {
            // No observable effect.
        }

        public void reclaim() {
            // No observable effect.
        }
    }

    @Test
    void noUseAfterFreeInAnyInterleaving() {
        new ModelCheckingOptions()
                .threads(3)
                .actorsPerThread(2)
                .actorsBefore(1)
                .actorsAfter(0)
                .iterations(5)
                .invocationsPerIteration(150)
                .sequentialSpecification(Model.class)
                .check(ReaderEpochLincheckTest.class);
    }

    /** The model checker assumes sequential consistency, which real processors do not provide. */
    @Test
    void noUseAfterFreeUnderStress() {
        TimedStress.check(
                new StressOptions().threads(3).actorsPerThread(5).iterations(4).sequentialSpecification(Model.class),
                300,
                ReaderEpochLincheckTest.class);
    }
}
