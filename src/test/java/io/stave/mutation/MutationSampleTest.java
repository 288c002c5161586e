package io.stave.mutation;

/** Tries a few mutants whose tests are quick. Runs with {@code -Dlong}. */
class MutationSampleTest extends MutationCheck {

    @Override
    long patienceSeconds() {
        return 60;
    }

    @Override
    boolean chooses(Mutant mutant) {
        return mutant.often();
    }
}
