package io.stave.crash.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.commands.ClusterCommand;
import java.util.Arrays;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import picocli.CommandLine.Command;

/** Ensures that every command that changes a cluster has an interruption test. */
class ProcedureTest {

    /** Two of these are read-only, regions have their own scenario, and the tour only calls other commands. */
    private static final Set<String> OTHERS = Set.of("status", "handoffs", "primary", "tour");

    @Test
    void everyMutatingClusterCommandHasAnInterruptionTest() {
        Set<String> expected = new TreeSet<>();
        for (Class<?> command :
                ClusterCommand.class.getAnnotation(Command.class).subcommands()) {
            expected.add(command.getAnnotation(Command.class).name());
        }
        Set<String> known = new TreeSet<>(OTHERS);
        Arrays.stream(Procedure.values()).forEach(procedure -> known.addAll(procedure.commands));
        known.remove("restore"); // belongs to stave backup
        assertEquals(expected, known);
    }
}
