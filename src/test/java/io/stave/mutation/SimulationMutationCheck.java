package io.stave.mutation;

import java.util.List;
import java.util.stream.Stream;

/**
 * Likewise a command: {@code mvn test -Dtest=SimulationMutationCheck}. The simulations of a cluster have to notice each
 * changed line of {@code simulated.txt}, and the seeded bugs that name them, without a scenario for any.
 */
class SimulationMutationCheck extends MutationCheck {

    @Override
    List<Mutant> mutants() {
        return Stream.concat(
                        Mutants.simulated().stream(),
                        Mutants.seeded().stream().filter(bug -> !bug.tests().isEmpty()))
                .toList();
    }
}
