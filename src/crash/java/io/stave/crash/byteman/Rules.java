package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crashtest.runner.Byteman;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.RuleSet;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds Byteman rules, type-checks them and loads them into child JVMs. Scripts are read from the source tree, so a new
 * one needs no registration and a deleted one does not linger in {@code target}.
 */
public final class Rules {

    /** The scripts directly in this directory make up the library's suite. */
    private static final Path SUITE = Path.of("src/crash/resources/io/stave/crash");

    private Rules() {}

    /** The rules of the suite, the planted bugs and the crash test kit. */
    static List<Rule> all() throws IOException {
        List<Rule> rules = new ArrayList<>(under(Path.of("src/crash")));
        rules.addAll(under(Path.of("src/main")));
        return new RuleSet(rules).all();
    }

    /** The rules of every {@code .btm} file under a directory. */
    public static List<Rule> under(Path directory) throws IOException {
        List<Rule> rules = new ArrayList<>();
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path script : files.filter(file -> file.toString().endsWith(".btm"))
                    .sorted()
                    .toList()) {
                rules.addAll(Rule.parse(script, Files.readString(script)));
            }
        }
        return new RuleSet(rules).all();
    }

    static List<Rule> library() throws IOException {
        return all().stream()
                .filter(rule -> SUITE.equals(rule.script().getParent()))
                .toList();
    }

    static Map<Rule, String> typeErrors(List<Rule> rules) throws IOException, InterruptedException {
        return Byteman.typeErrors(rules, System.getProperty("java.class.path"));
    }

    /** Fails unless every rule compiles and matches code. */
    public static void assertWellTyped(List<Rule> rules) throws IOException, InterruptedException {
        String errors = typeErrors(rules).entrySet().stream()
                .map(error -> "Rule '" + error.getKey().name() + "': " + error.getValue())
                .collect(Collectors.joining("\n"));
        assertTrue(errors.isEmpty(), errors);
    }
}
