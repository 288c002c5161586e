package io.stave.mutation;

import java.util.List;
import java.util.stream.Stream;

/** The server's lists of mutants, in the format of {@link Mutants}. */
final class ServerMutants {

    private ServerMutants() {}

    static List<Mutant> all() {
        return Stream.of("service", "cluster", "server", "backup")
                .flatMap(list -> Mutants.read(list + ".txt").stream())
                .toList();
    }

    /** The bugs for full cluster tests; see {@link SeededBugs}. */
    static List<Mutant> seeded() {
        return Mutants.read("seeded.txt");
    }

    /** Mutants that the cluster simulations must detect; see {@link SimulationMutationCheck}. */
    static List<Mutant> simulated() {
        return Mutants.read("simulated.txt");
    }
}
