package io.stave.crash.byteman;

import io.stave.crash.support.Jvm;
import io.stave.crash.support.Scratch;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jboss.byteman.agent.Main;
import org.jboss.byteman.check.TestScript;

/**
 * Finds Byteman rules, type-checks them and loads them into child JVMs. Scripts are read from the source tree, so a new
 * one needs no registration and a deleted one does not linger in {@code target}.
 */
public final class Rules {

    /** Scripts in this directory are for the cluster tests. All others belong to the library's suite. */
    private static final Path CLUSTER = Path.of("src/crash/resources/io/stave/crash/cluster");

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
        Set<String> names = new HashSet<>();
        for (Rule rule : rules) {
            if (!names.add(rule.name())) {
                throw rule.invalid("another rule has the same name");
            }
        }
        return rules;
    }

    static List<Rule> library() throws IOException {
        return all().stream().filter(rule -> !rule.script().startsWith(CLUSTER)).toList();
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
        return List.of(agentOption(script, scratch));
    }

    /** Writes a script to {@code scratch} and returns the JVM option that loads it. */
    static String agentOption(String script, Path scratch) throws IOException, URISyntaxException {
        Path file = Files.writeString(scratch.resolve("rules.btm"), script);
        Path agent = Path.of(
                Main.class.getProtectionDomain().getCodeSource().getLocation().toURI());
        // Rules on JDK classes need Byteman on the boot class path.
        return "-javaagent:" + agent + "=script:" + file + ",boot:" + agent;
    }

    /**
     * Returns Byteman's diagnostics for each rule that does not compile or matches no code. The agent would skip such a
     * rule silently.
     */
    static Map<Rule, String> typeErrors(List<Rule> rules) throws IOException, InterruptedException {
        Map<Rule, String> errors = new LinkedHashMap<>();
        Scratch scratch = Scratch.create("rules");
        try {
            typeCheck(rules, scratch.resolve("rules.btm"), errors);
        } finally {
            scratch.delete();
        }
        return errors;
    }

    /** Bisects, because one syntax error can hide the results for a whole script. */
    private static void typeCheck(List<Rule> rules, Path file, Map<Rule, String> errors)
            throws IOException, InterruptedException {
        Files.writeString(file, rules.stream().map(Rule::text).collect(Collectors.joining()));
        try (Jvm checker = Jvm.start(TestScript.class, List.of(), List.of(file.toString()))) {
            checker.join();
            String checked = String.join("\n", checker.lines("Type checked"));
            if (checker.printed("TestScript: no errors")
                    && rules.stream().allMatch(rule -> checked.contains('"' + rule.name() + '"'))) {
                return;
            }
            if (rules.size() == 1) {
                errors.put(rules.get(0), "the rule does not compile or matches no code:\n" + checker.output());
                return;
            }
        }
        typeCheck(rules.subList(0, rules.size() / 2), file, errors);
        typeCheck(rules.subList(rules.size() / 2, rules.size()), file, errors);
    }
}
