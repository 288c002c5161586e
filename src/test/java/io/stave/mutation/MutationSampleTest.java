package io.stave.mutation;

/** Runs a sample of mutants whose tests are quick. Enabled by {@code -Dlong}. */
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
