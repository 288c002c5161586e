package io.stave.mutation;

import java.util.List;

/**
 * Plants each fault of {@code simulation.txt}, which the simulation of the store must find within five minutes on fresh
 * seeds: {@code mvn test -Dtest=StoreSimulationMutationCheck -Dstave.test.seconds=0}.
 */
class StoreSimulationMutationCheck extends MutationCheck {

    @Override
    List<Mutant> mutants() {
        return Mutants.simulation();
    }

    @Override
    List<String> properties() {
        return List.of("-Dstave.test.seconds=300", "-Dstave.simulation.shrink=false");
    }
}
