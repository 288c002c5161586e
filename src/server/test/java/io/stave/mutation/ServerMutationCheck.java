package io.stave.mutation;

import java.nio.file.Path;
import java.util.List;

/** Runs mutation testing of the server on demand: {@code mvn -f src test -Donly=server -Dtest=ServerMutationCheck}. */
class ServerMutationCheck extends MutationCheck {

    @Override
    Path testSources() {
        return Path.of("src", "server", "test", "java");
    }

    @Override
    List<Mutant> mutants() {
        return ServerMutants.all();
    }
}
