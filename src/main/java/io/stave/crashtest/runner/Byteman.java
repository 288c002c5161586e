package io.stave.crashtest.runner;

import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Type-checks rules and loads them into child JVMs. Byteman is found on the class path, and runs only in children. */
public final class Byteman {

    private static final String SCRIPT = "rules.btm";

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
        Files.writeString(scratch.resolve(SCRIPT), script);
        Path agent = jar();
        // Rules on JDK classes need Byteman on the boot class path. The script is found there too, because the
        // agent's arguments cannot hold a path with a comma.
        return List.of(
                "-Xbootclasspath/a:" + agent + File.pathSeparator + scratch,
                "-javaagent:" + agent + "=resourcescript:" + SCRIPT);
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
            typeCheck(rules, scratch.resolve(SCRIPT), classPath, errors);
        } finally {
            scratch.delete();
        }
        return errors;
    }

    /** Bisects, because one syntax error can hide the results for a whole script. */
    private static void typeCheck(List<Rule> rules, Path file, String classPath, Map<Rule, String> errors)
            throws IOException, InterruptedException {
        Files.writeString(file, rules.stream().map(Rule::text).collect(Collectors.joining()));
        try (Jvm checker = Jvm.start(
                List.of(), classPath, "org.jboss.byteman.check.TestScript", List.of(), List.of(file.toString()))) {
            checker.join();
            String checked = String.join("\n", checker.lines("Type checked"));
            if (checker.printed("TestScript: no errors")
                    && rules.stream().allMatch(rule -> checked.contains('"' + rule.name() + '"'))) {
                return;
            }
            if (rules.size() == 1) {
                // Positions in the generated script would mislead.
                String position = "( loaded from| file)? " + Pattern.quote(file.toString()) + "( line \\d+)?( :)?";
                errors.put(
                        rules.get(0),
                        "the rule does not compile or matches no code:\n"
                                + checker.output().replaceAll(position, ""));
                return;
            }
        }
        typeCheck(rules.subList(0, rules.size() / 2), file, classPath, errors);
        typeCheck(rules.subList(rules.size() / 2, rules.size()), file, classPath, errors);
    }
}
