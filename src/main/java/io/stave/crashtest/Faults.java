package io.stave.crashtest;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.crashtest.runner.Byteman;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.RuleSet;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The rules of a crash test.
 *
 * @param tracing the rules that every child runs under
 * @param builtIn the kills and I/O failures of Stave's own suite
 * @param custom the application's rules
 */
record Faults(List<Rule> tracing, List<Rule> builtIn, List<Rule> custom) {

    /** Matches the name of a kill after a write, and captures the write's number. */
    static final Pattern AFTER_WRITE = Pattern.compile("after write ([1-9]\\d{0,8})");

    static final int MAX_WRITE_KILLS = 16;

    private static final Pattern SOURCE_LINE = Pattern.compile("\\((.*)\\)");

    static Faults load(List<Path> scripts, String classPath) throws IOException, InterruptedException {
        List<Rule> custom = new ArrayList<>();
        for (Path script : scripts) {
            custom.addAll(Rule.parse(script, Files.readString(script)));
        }
        if (!custom.isEmpty()) {
            Byteman.typeErrors(custom, classPath).forEach((rule, error) -> {
                throw rule.invalid(error);
            });
        }
        return new Faults(
                resources("trace.btm"), resources("/io/stave/crash/kill.btm", "/io/stave/crash/fail.btm"), custom);
    }

    private static List<Rule> resources(String... names) throws IOException {
        List<Rule> rules = new ArrayList<>();
        for (String name : names) {
            try (InputStream in = Objects.requireNonNull(Faults.class.getResourceAsStream(name), name)) {
                rules.addAll(Rule.parse(Path.of(name), new String(in.readAllBytes(), UTF_8)));
            }
        }
        return rules;
    }

    /** Puts the built-in kills last, since an application cannot react to them, and varies their order by seed. */
    List<Rule> byPriority(List<Rule> rules, long seed) {
        List<Rule> kills = new ArrayList<>(rules);
        kills.removeIf(rule -> rule.kind() != Rule.Kind.KILL || !builtIn.contains(rule));
        Collections.shuffle(kills, new Random(seed));
        return Stream.concat(rules.stream().filter(rule -> !kills.contains(rule)), kills.stream())
                .toList();
    }

    /** All faults, those that are easiest to diagnose first. */
    RuleSet with(List<Rule> writeKills) {
        return new RuleSet(
                Stream.of(writeKills, custom, builtIn).flatMap(List::stream).toList());
    }

    /**
     * Returns a kill after each write, or after a sample that covers as many call sites as it can.
     *
     * @param callSites the call site of each write, in order
     * @param selector may name further writes
     */
    static List<Rule> writeKills(List<String> callSites, String selector, long seed) {
        List<Integer> shuffled = new ArrayList<>(
                IntStream.rangeClosed(1, callSites.size()).boxed().toList());
        Collections.shuffle(shuffled, new Random(seed));
        Map<String, Integer> onePerSite = new LinkedHashMap<>();
        shuffled.forEach(write -> onePerSite.putIfAbsent(callSites.get(write - 1), write));
        Stream<Integer> sample = Stream.concat(onePerSite.values().stream(), shuffled.stream())
                .distinct()
                .limit(MAX_WRITE_KILLS);
        Stream<Integer> named = AFTER_WRITE
                .matcher(selector)
                .results()
                .map(name -> Integer.valueOf(name.group(1)))
                .filter(write -> write <= callSites.size());
        return Stream.concat(sample, named)
                .distinct()
                .sorted()
                .map(write -> killAfter(write, callSites.get(write - 1)))
                .toList();
    }

    /** The rule syncs first, because an asynchronous write may still be queued. */
    private static Rule killAfter(int write, String callSite) {
        Matcher line = SOURCE_LINE.matcher(callSite);
        return new Rule(
                Path.of("writes"),
                "after write " + write,
                List.of(new Rule.Setting("where", line.find() ? line.group(1) : "?")),
                "CLASS " + WriteTracer.class.getName() + "\nMETHOD afterWrite\n",
                "$1 == " + write,
                "$0.store.sync(); killJVM()");
    }
}
