package io.stave.mutation;

import org.junit.jupiter.api.Tag;

/** Runs a sample of mutants whose tests are quick. */
@Tag("long")
class MutationSampleTest extends MutationCheck {

    @Override
    long timeoutSeconds() {
        return 60;
    }

    @Override
    boolean chooses(Mutant mutant) {
        return mutant.often();
    }
}
