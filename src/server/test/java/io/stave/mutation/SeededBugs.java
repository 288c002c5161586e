package io.stave.mutation;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;

/**
 * The cluster bugs listed in {@code seeded.txt}, which the full cluster tests must find. Each breaks a guarantee under
 * some fault or load, but does not affect an undisturbed cluster.
 */
public final class SeededBugs {

    private SeededBugs() {}

    /** {@return the names of all seeded bugs} */
    public static List<String> names() {
        return ServerMutants.seeded().stream().map(Mutant::name).toList();
    }

    /** {@return the names of the bugs that only tests with real nodes can detect} */
    public static List<String> missedBySimulations() {
        return ServerMutants.seeded().stream()
                .filter(bug -> bug.tests().isEmpty())
                .map(Mutant::name)
                .toList();
    }

    /**
     * Compiles the classes with a seeded bug against this process's classes.
     *
     * @param into the output directory, to be put first on each node's class path
     * @throws IllegalArgumentException if there is no such bug
     */
    public static void compile(String name, Path into) {
        Mutant bug = ServerMutants.seeded().stream()
                .filter(one -> one.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("unknown bug '" + name + "'"));
        try {
            Mutation.compile(bug, into);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
