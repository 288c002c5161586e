package io.stave.mutation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that the lists of mutants match the source. {@link MutationCheck} runs them. */
class MutantsTest {

    List<Mutant> mutants() {
        return Stream.concat(Mutants.engine().stream(), Mutants.simulation().stream())
                .toList();
    }

    @Test
    void everyMutationMatchesExactlyOnePlaceInTheSource() throws IOException {
        List<String> wrong = new ArrayList<>();
        for (Mutant mutant : mutants()) {
            for (Mutant.Edit edit : mutant.edits()) {
                assertNotEquals(edit.original(), edit.replacement(), mutant::name);
                if (edit.occurrences() != 1) {
                    wrong.add(mutant + ": " + edit.occurrences() + " times in " + edit.source());
                }
            }
        }
        assertEquals(List.of(), wrong);
    }

    @Test
    void mutationMatchingIgnoresLayoutAndCommentsButNotLiterals() {
        Mutant.Edit edit = new Mutant.Edit("A.java", "sync(file, \"a b\");\n", "skip();");
        assertEquals("{ skip(); }", edit.applyTo("{ sync( // why\n file, /* what */ \"a b\"); }"));
        assertThrows(IllegalStateException.class, () -> edit.applyTo("{ sync(file, \"ab\"); }"));
    }

    @Test
    void noMutantIsListedTwice() {
        Set<String> names = new HashSet<>();
        mutants().forEach(mutant -> assertTrue(names.add(mutant.name() + mutant.tests()), mutant::name));
    }
}
