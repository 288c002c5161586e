package io.stave.mutation;

import java.util.List;
import java.util.stream.Stream;

/** Checks that the server's mutants and seeded bugs match the source. */
class ServerMutantsTest extends MutantsTest {

    @Override
    List<Mutant> mutants() {
        return Stream.of(ServerMutants.all(), ServerMutants.seeded(), ServerMutants.simulated())
                .flatMap(List::stream)
                .toList();
    }
}
