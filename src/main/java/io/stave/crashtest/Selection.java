package io.stave.crashtest;

import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.RuleSet;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The crash states and the rules that a run is to try.
 *
 * @param isExplicit whether the user has made the selection, which then runs completely
 * @param states the names of crash states, where {@link Replay#NAME} stands for all
 * @param rules a selector for a {@link RuleSet}, or null for no rules
 */
record Selection(
        boolean isExplicit, List<String> states, @Nullable String rules) {

    private static final Pattern STATES = Pattern.compile(Replay.NAME + "( (after write|power cut at done) \\d+)?");

    /**
     * Parses the argument of {@link CrashTest#only}, which is null by default.
     *
     * @param replay whether the replay runs without being named
     */
    static Selection of(@Nullable String selector, boolean replay) {
        if (selector == null || RuleSet.selectsAll(selector)) {
            return new Selection(selector != null, replay ? List.of(Replay.NAME) : List.of(), "");
        }
        List<String> names =
                Arrays.stream(selector.split(",")).map(String::strip).toList();
        List<String> states = names.stream().filter(STATES.asMatchPredicate()).toList();
        if (states.isEmpty()) {
            return new Selection(true, states, selector); // unchanged, because a rule's name may contain a comma
        }
        List<String> rules =
                names.stream().filter(name -> !states.contains(name)).toList();
        return new Selection(true, states, rules.isEmpty() ? null : String.join(",", rules));
    }

    boolean replays() {
        return !states.isEmpty();
    }

    boolean replaysAll() {
        return states.contains(Replay.NAME);
    }

    boolean selectsAllRules() {
        return RuleSet.selectsAll(rules);
    }

    List<Rule> select(RuleSet all) {
        return rules == null ? List.of() : all.select(rules);
    }

    /**
     * Returns the selected states.
     *
     * @throws IllegalArgumentException if a name matches none
     */
    List<CrashState> select(List<CrashState> all) {
        for (String name : states) {
            if (!name.equals(Replay.NAME)
                    && all.stream().noneMatch(state -> state.name().equals(name))) {
                throw new IllegalArgumentException(
                        "this run has no crash state '" + name + "'; '" + Replay.NAME + "' selects all " + all.size());
            }
        }
        return replaysAll()
                ? all
                : all.stream().filter(state -> states.contains(state.name())).toList();
    }
}
