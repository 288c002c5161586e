/**
 * Mutation testing: changes the lines that enforce invariants, one at a time, and expects a test to fail.
 *
 * <p>{@code Mutants} parses the lists, {@code Mutation} compiles one mutant, {@code MutantTestRunner} runs the tests
 * against it in a child process, and {@code MutationCheck} is the entry point. {@code MutantsTest} checks that the
 * lists match the source. The server's build extends these classes with its own lists.
 */
@NullMarked
package io.stave.mutation;

import org.jspecify.annotations.NullMarked;
