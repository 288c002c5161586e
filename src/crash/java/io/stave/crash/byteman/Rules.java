package io.stave.crash.byteman;

import io.stave.crashtest.runner.Byteman;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.RuleSet;
import java.io.IOException;
import java.net.URISyntaxException;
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

    private static final Path CLUSTER = SUITE.resolve("cluster");

    private Rules() {}

    /** The rules of every {@code .btm} file under {@code src}. */
    static List<Rule> all() throws IOException {
        List<Rule> rules = new ArrayList<>();
        try (Stream<Path> files = Files.walk(Path.of("src"))) {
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

    static List<Rule> cluster() throws IOException {
        return all().stream().filter(rule -> rule.script().startsWith(CLUSTER)).toList();
    }

    /** JVM options that load the cluster rules whose names start with {@code prefix}. */
    public static List<String> clusterOptions(String prefix, Path scratch) throws IOException, URISyntaxException {
        String script = cluster().stream()
                .filter(rule -> rule.name().startsWith(prefix))
                .map(Rule::text)
                .collect(Collectors.joining());
        if (script.isEmpty()) {
            throw new IllegalArgumentException("no cluster rule starts with '" + prefix + "'");
        }
        return Byteman.agentOptions(script, scratch);
    }

    static Map<Rule, String> typeErrors(List<Rule> rules) throws IOException, InterruptedException {
        return Byteman.typeErrors(rules, System.getProperty("java.class.path"));
    }
}
