package io.stave.crashtest;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.crashtest.runner.Byteman;
import io.stave.crashtest.runner.Fault;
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
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The rules of a crash test, and the trials that they yield for a workload.
 *
 * @param tracing the rules that follow the workload
 * @param recording the rules of the {@link Recorder}
 * @param templates the rules of the faults that are aimed at call sites
 * @param builtIn the kills and I/O failures of Stave's own suite
 * @param custom the application's rules
 */
record Faults(
        List<Rule> tracing,
        List<Rule> recording,
        Map<SiteFault, Rule> templates,
        List<Rule> builtIn,
        List<Rule> custom) {

    /** The application cannot react to a kill, so all kills inside the store are one kind of fault. */
    private static final String KILL_INSIDE_STORE = "kill inside the store";

    private static final int MAX_COUNTED_HITS = 1000;

    /**
     * What the workload does without faults.
     *
     * @param calls the site of each write, each checkpoint and each call of {@code done}, each kind in order
     * @param hits how often it reaches each of the {@linkplain #counted counted} rules
     */
    record Baseline(List<CallSite> calls, Map<Rule, Integer> hits) {

        boolean mayReach(Rule rule) {
            return hits.getOrDefault(rule, 1) > 0;
        }
    }

    static Faults load(List<Path> scripts, String classPath, boolean powerCuts)
            throws IOException, InterruptedException {
        List<Rule> custom = new ArrayList<>();
        for (Path script : scripts) {
            custom.addAll(Rule.parse(script, Files.readString(script)));
        }
        if (!custom.isEmpty()) {
            Byteman.typeErrors(custom, classPath).forEach((rule, error) -> {
                throw rule.invalid(error);
            });
        }
        RuleSet sites = new RuleSet(resources("sites.btm"));
        Map<SiteFault, Rule> templates = new LinkedHashMap<>();
        for (SiteFault fault : SiteFault.values()) {
            if (powerCuts || fault != SiteFault.POWER_CUT) {
                templates.put(fault, sites.select(fault.template).get(0));
            }
        }
        List<Rule> builtIn = resources("/io/stave/crash/kill.btm", "/io/stave/crash/fail.btm");
        return new Faults(resources("trace.btm"), resources("record.btm"), templates, builtIn, custom);
    }

    private static List<Rule> resources(String... names) throws IOException {
        List<Rule> rules = new ArrayList<>();
        for (String name : names) {
            try (InputStream in = Objects.requireNonNull(Faults.class.getResourceAsStream(name), name)) {
                Rule.parse(Path.of(name), new String(in.readAllBytes(), UTF_8))
                        .forEach(rule -> rules.add(StoreScope.restrict(rule)));
            }
        }
        return rules;
    }

    boolean cutsPower() {
        return templates.containsKey(SiteFault.POWER_CUT);
    }

    /** The rules whose hits the baseline counts, so that no JVM is started for one that cannot fire. */
    List<Rule> counted() {
        return new RuleSet(builtIn)
                .targets().stream()
                        .filter(rule -> rule.phase() == Rule.Phase.WORKLOAD)
                        .toList();
    }

    /** The script that a trial needs in addition to its fault. Each rule adds to the child's startup time. */
    String instrumentation(Trial trial) {
        Stream<String> tracers = tracing.stream()
                .filter(rule -> !rule.name().startsWith("trace failure:")
                        || trial.fault().is(Rule.Kind.FAILURE))
                .filter(rule -> !rule.name().startsWith("trace fsync:") || trial.cutsPower())
                .map(Rule::textUnreported);
        Stream<String> recorders =
                trial.killAt() == null ? Stream.of() : recording.stream().map(Rule::textUnreported);
        Stream<String> counters =
                trial.isBaseline() ? counted().stream().map(rule -> rule.textCounting(MAX_COUNTED_HITS)) : Stream.of();
        return Stream.of(tracers, recorders, counters).flatMap(rules -> rules).collect(Collectors.joining());
    }

    /**
     * Returns all trials, those that are easiest to diagnose first.
     *
     * @param selector may name further calls to aim at
     * @param replayed whether all crash states are replayed, so that real kills need to try each call site only once
     */
    List<Trial> trials(Baseline baseline, String selector, boolean replayed, long seed) {
        List<Trial> trials = new ArrayList<>();
        templates.forEach((fault, template) -> {
            List<CallSite> calls = baseline.calls().stream()
                    .filter(site -> site.call() == fault.call)
                    .toList();
            int size = replayed && fault.isReplayed() ? 0 : fault.sample;
            sample(fault, calls, size, selector, seed)
                    .forEach(number -> trials.add(aimed(fault, template, calls, number)));
        });
        RuleSet rules =
                new RuleSet(Stream.concat(custom.stream(), builtIn.stream()).toList());
        List<Trial> kills = new ArrayList<>();
        for (Rule rule : rules.targets()) {
            // Avoids the last hits, whose number depends on the timing of background threads.
            int hits = baseline.hits().getOrDefault(rule, 0);
            int hit = hits == 0 ? 0 : 1 + new Random(seed ^ rule.name().hashCode()).nextInt(Math.max(1, hits * 3 / 4));
            if (rule.kind() == Rule.Kind.KILL && builtIn.contains(rule)) {
                kills.add(new Trial(rules.fault(rule), KILL_INSIDE_STORE, null, hit));
            } else {
                trials.add(new Trial(rules.fault(rule), rule.name(), null, hit));
            }
        }
        Collections.shuffle(kills, new Random(seed));
        trials.addAll(kills);
        return trials;
    }

    /** The rules of the trials and their companions: those aimed at call sites, then the scripts' in their order. */
    RuleSet rules(List<Trial> trials) {
        Stream<Rule> aimed =
                trials.stream().filter(trial -> trial.site() != null).map(Trial::target);
        return new RuleSet(Stream.of(aimed, custom.stream(), builtIn.stream())
                .flatMap(rules -> rules)
                .toList());
    }

    /** Returns the numbers of the calls to aim at: one from each site, more up to the sample size, and those named. */
    private static List<Integer> sample(SiteFault fault, List<CallSite> calls, int size, String selector, long seed) {
        List<Integer> shuffled =
                new ArrayList<>(IntStream.rangeClosed(1, calls.size()).boxed().toList());
        Collections.shuffle(shuffled, new Random(seed));
        Map<CallSite, Integer> onePerSite = new LinkedHashMap<>();
        shuffled.forEach(number -> onePerSite.putIfAbsent(calls.get(number - 1), number));
        Stream<Integer> sample = Stream.concat(onePerSite.values().stream(), shuffled.stream())
                .distinct()
                .limit(Math.max(size, onePerSite.size()));
        Stream<Integer> named = fault.names()
                .matcher(selector)
                .results()
                .map(name -> Integer.valueOf(name.group(1)))
                .filter(number -> number <= calls.size());
        return Stream.concat(sample, named).distinct().sorted().toList();
    }

    private static Trial aimed(SiteFault fault, Rule template, List<CallSite> calls, int number) {
        CallSite site = calls.get(number - 1);
        List<Rule.Setting> settings = new ArrayList<>(template.settings());
        settings.add(new Rule.Setting("where", site.line()));
        Rule rule = new Rule(
                Path.of("writes"),
                fault.faultName(number),
                settings,
                template.header(),
                template.condition(),
                template.action());
        return new Trial(
                new Fault(rule.name(), List.of(rule), List.of()),
                fault.template + site.frames(),
                site,
                Collections.frequency(calls.subList(0, number), site));
    }
}
