package io.stave.mutation;

import org.junit.jupiter.api.Tag;

/** Runs a sample of the server's mutants whose tests are quick. */
@Tag("long")
class ServerMutationSampleTest extends ServerMutationCheck {

    @Override
    long timeoutSeconds() {
        return 60;
    }

    @Override
    boolean chooses(Mutant mutant) {
        return mutant.often();
    }
}
