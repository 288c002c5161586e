package io.stave.crashtest.runner;

import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Type-checks rules and loads them into child JVMs. Byteman is found on the class path, and runs only in children. */
public final class Byteman {

    private static final String SCRIPT = "rules.btm";
    private static final String MISMATCH = "the rule does not compile or matches no code:";

    /** Matches a rule that applies to subtypes. */
    private static final Pattern INHERITED = Pattern.compile("(?m)^\\s*(INTERFACE|CLASS\\s*\\^)");

    private Byteman() {}

    /** Returns the jar or directory that a class was loaded from. */
    public static Path location(Class<?> type) {
        try {
            return Path.of(
                    type.getProtectionDomain().getCodeSource().getLocation().toURI());
        } catch (URISyntaxException e) {
            throw new IllegalStateException("cannot locate " + type, e);
        }
    }

    /** Returns Byteman's jar, or throws an exception that names the missing dependency. */
    public static Path jar() {
        try {
            return location(Class.forName("org.jboss.byteman.agent.Main"));
        } catch (ClassNotFoundException e) {
            throw new IllegalStateException(
                    "crash tests need the test dependency org.jboss.byteman:byteman, version 4.0.26 or later", e);
        }
    }

    /** Writes a script to {@code scratch} and returns the JVM options that load it. */
    public static List<String> agentOptions(String script, Path scratch) throws IOException {
        String file = Files.writeString(scratch.resolve(SCRIPT), script).toString();
        Path agent = jar();
        // Rules on JDK classes need Byteman on the boot class path. The agent's arguments cannot hold a path with a
        // comma, so such a script is found there too, at the price of class data sharing.
        List<String> options = new ArrayList<>(
                file.contains(",")
                        ? List.of(
                                "-Xbootclasspath/a:" + agent + File.pathSeparator + scratch,
                                "-javaagent:" + agent + "=resourcescript:" + SCRIPT)
                        : List.of("-Xbootclasspath/a:" + agent, "-javaagent:" + agent + "=script:" + file));
        if (!INHERITED.matcher(script).find()) {
            // Otherwise the agent reads and parses the superclasses of every class that is loaded.
            options.add("-Dorg.jboss.byteman.skip.override.rules");
        }
        return options;
    }

    /**
     * Returns Byteman's diagnostics for each rule that does not compile or matches no code. The agent would skip such a
     * rule silently.
     */
    public static Map<Rule, String> typeErrors(List<Rule> rules, String classPath)
            throws IOException, InterruptedException {
        Map<Rule, String> errors = new LinkedHashMap<>();
        Scratch scratch = Scratch.create("rules");
        try {
            Map<Boolean, List<Rule>> qualified = rules.stream()
                    .collect(Collectors.partitioningBy(
                            rule -> rule.unqualifiedClass().isEmpty()));
            typeCheck(qualified.getOrDefault(true, List.of()), scratch, classPath, errors);
            for (Rule rule : qualified.getOrDefault(false, List.of())) {
                typeCheckInAnyPackage(rule, scratch, classPath).ifPresent(error -> errors.put(rule, error));
            }
        } finally {
            scratch.delete();
        }
        return errors;
    }

    /** The agent applies such a rule to each class of that name, but the checker needs to be told the package. */
    private static Optional<String> typeCheckInAnyPackage(Rule rule, Scratch scratch, String classPath)
            throws IOException, InterruptedException {
        String name = rule.unqualifiedClass().orElseThrow();
        Map<Rule, String> errors = new LinkedHashMap<>();
        for (String className : ClassNames.find(name, classPath)) {
            Rule candidate = rule.forClass(className);
            typeCheck(List.of(candidate), scratch, classPath, errors);
            if (!errors.containsKey(candidate)) {
                return Optional.empty();
            }
        }
        return Optional.of(errors.values().stream().findFirst().orElse(MISMATCH + " no class is named " + name));
    }

    /** Bisects, because one syntax error can hide the results for a whole script. */
    private static void typeCheck(List<Rule> rules, Scratch scratch, String classPath, Map<Rule, String> errors)
            throws IOException, InterruptedException {
        if (rules.isEmpty()) {
            return;
        }
        Path file = scratch.resolve(SCRIPT);
        Files.writeString(file, rules.stream().map(Rule::text).collect(Collectors.joining()));
        try (Jvm checker = Jvm.start(
                scratch.path(), classPath, "org.jboss.byteman.check.TestScript", List.of(), List.of(file.toString()))) {
            checker.join();
            String checked = String.join("\n", checker.lines("Type checked"));
            if (checker.printed("TestScript: no errors")
                    && rules.stream().allMatch(rule -> checked.contains('"' + rule.name() + '"'))) {
                return;
            }
            if (rules.size() == 1) {
                // Positions in the generated script would mislead.
                String position = "( loaded from| file)? " + Pattern.quote(file.toString()) + "( line \\d+)?( :)?";
                errors.put(rules.get(0), MISMATCH + '\n' + checker.output().replaceAll(position, ""));
                return;
            }
        }
        typeCheck(rules.subList(0, rules.size() / 2), scratch, classPath, errors);
        typeCheck(rules.subList(rules.size() / 2, rules.size()), scratch, classPath, errors);
    }
}
