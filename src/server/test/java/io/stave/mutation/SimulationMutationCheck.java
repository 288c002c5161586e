package io.stave.mutation;

import java.util.List;
import java.util.stream.Stream;

/**
 * Runs mutation testing of the cluster simulations on demand: {@code mvn -f src test -Donly=server
 * -Dtest=SimulationMutationCheck}. The simulations must detect each mutant in {@code simulated.txt} and each seeded bug
 * that names them, without a dedicated scenario.
 */
class SimulationMutationCheck extends ServerMutationCheck {

    @Override
    List<Mutant> mutants() {
        return Stream.concat(
                        ServerMutants.simulated().stream(),
                        ServerMutants.seeded().stream()
                                .filter(bug -> !bug.tests().isEmpty()))
                .toList();
    }
}
