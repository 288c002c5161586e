package io.stave.mutation;

import java.util.List;

/**
 * Plants each fault of {@code simulation.txt}, which the simulation of the store must find within 15 minutes on fresh
 * seeds: {@code mvn test -Dtest=StoreSimulationMutationCheck -Dstave.test.seconds=0}. Most take less than two, but the
 * time varies widely with the seeds.
 */
class StoreSimulationMutationCheck extends MutationCheck {

    private static final int SECONDS = 900;

    @Override
    long timeoutSeconds() {
        return 2 * SECONDS;
    }

    @Override
    List<Mutant> mutants() {
        return Mutants.simulation();
    }

    @Override
    List<String> properties() {
        return List.of("-Dstave.test.seconds=" + SECONDS, "-Dstave.simulation.shrink=false");
    }
}
