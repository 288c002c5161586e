package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.support.QuietLog;
import io.stave.simulation.AllocationRun.Phase;
import io.stave.simulation.SimulatedHeap.Fault;
import io.stave.simulation.SimulatedHeap.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Fails the library's allocations one after the other, each in a new store (I22). */
@Tag("long")
@Tag("proof")
@ExtendWith(QuietLog.class)
class AllocationFailureTest {

    private static final int SEEDED_FAULTS = 30;
    private static final ClassLoader LOADER = new AllocationLoader();

    @Test
    void writeIsAtomicAndEndsWhereverAnErrorStrikes() throws Exception {
        sweep(
                Phase.WRITES,
                "WriteQueue|GroupQueue|GroupRecords\\.add|NoInline|Futures|PurgeQueue\\.passed|Claims\\.remove");
    }

    @Test
    void maintenanceResumesOrTheStoreStops() throws Exception {
        sweep(Phase.MAINTENANCE, "Scheduler|Worker|Checkpoints\\.start|Drops\\.bytes|InputDeleter");
    }

    @Test
    void closeThatFailsCanBeRepeated() throws Exception {
        sweep(Phase.CLOSE, "StoreCloser|Storage|Reclaimer");
    }

    /**
     * An ordinary run tries the sites whose names start with a match of {@code usualSites}, and some others that the
     * seed chooses.
     */
    @SuppressWarnings("unchecked")
    private static void sweep(Phase phase, String usualSites) throws Exception {
        String sites = System.getProperty("stave.test.sites", System.getProperty("proof") == null ? usualSites : "");
        Object sweep = LOADER.loadClass(Sweep.class.getName()).getConstructor().newInstance();
        ((BiConsumer<String, String>) sweep).accept(phase.name(), sites);
    }

    /** Runs in the instrumented copy of the project. */
    public static final class Sweep implements BiConsumer<String, String> {

        @Override
        public void accept(String phaseName, String sites) {
            Phase phase = Phase.valueOf(phaseName);
            Simulation.initializeSharedState();
            run(phase, Fault.NONE); // initializes classes and caches
            List<Fault> faults = new ArrayList<>();
            Map<String, Integer> counts = run(phase, Fault.NONE).counts;
            Dice dice = new Dice(StoreSimulationTest.FRESH_SEED);
            for (int i = 0; i < SEEDED_FAULTS; i++) {
                String site = dice.among(List.copyOf(counts.keySet()));
                faults.add(new Fault(site, dice.upTo(counts.get(site)), dice.of(Kind.values())));
            }
            counts.forEach((site, count) -> {
                if (site.matches("(" + sites + ").*")) {
                    IntStream.of(1, count).distinct().forEach(n -> faults.add(new Fault(site, n, Kind.FULL)));
                    faults.add(new Fault(site, Math.min(2, count), Kind.ONCE));
                    faults.add(new Fault(site, (count + 1) / 2, Kind.OTHER_ERROR));
                }
            });
            long injected = faults.stream()
                    .filter(fault -> run(phase, fault).injected != null)
                    .count();
            assertTrue(injected > faults.size() * 0.8, "only " + injected + " of " + faults.size() + " were reached");
        }

        private static SimulatedHeap run(Phase phase, Fault fault) {
            AllocationRun run = new AllocationRun(phase, fault);
            Throwable failure = run.run();
            if (failure != null) {
                AssertionError error = new AssertionError(fault + ": " + failure, failure);
                if (run.heap.injected != null) {
                    error.addSuppressed(run.heap.injected);
                }
                throw error;
            }
            return run.heap;
        }
    }
}
