package io.stave.mutation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * The lists of mutants and of seeded bugs fit the code, in every build. Whether mutants are convicted,
 * {@link MutationCheck} finds out.
 */
class MutantsTest {

    private static final List<Mutant> MUTANTS = Stream.of(Mutants.all(), Mutants.seeded(), Mutants.simulated())
            .flatMap(List::stream)
            .toList();

    @Test
    void everyMutantChangesOnePlaceInTheCode() throws IOException {
        List<String> wrong = new ArrayList<>();
        for (Mutant mutant : MUTANTS) {
            assertNotEquals(mutant.original(), mutant.replacement(), mutant::name);
            if (mutant.occurrences() != 1) {
                wrong.add(mutant + ": " + mutant.occurrences() + " times in " + mutant.source());
            }
        }
        assertEquals(List.of(), wrong);
    }

    @Test
    void noMutantIsListedTwice() {
        Set<String> names = new HashSet<>();
        MUTANTS.forEach(mutant -> assertTrue(names.add(mutant.name()), mutant::name));
    }
}
