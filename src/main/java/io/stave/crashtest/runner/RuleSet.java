package io.stave.crashtest.runner;

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Rules with unique names, and the selection among them that {@code -Dbyteman} makes. */
public record RuleSet(List<Rule> all) {

    public RuleSet {
        all = List.copyOf(all);
        Set<String> names = new HashSet<>();
        for (Rule rule : all) {
            if (!names.add(rule.name())) {
                throw rule.invalid("another rule has the same name");
            }
        }
    }

    /** The rules that are tested in their own right, rather than loaded with another. */
    public List<Rule> targets() {
        return all.stream().filter(rule -> !isCompanion(rule)).toList();
    }

    public Fault fault(Rule target) {
        return new Fault(target.name(), List.of(target), companions(target));
    }

    private boolean isCompanion(Rule rule) {
        return all.stream().anyMatch(other -> other.all("with").contains(rule.name()));
    }

    /** The targets that match a comma-separated list of names, name fragments and scripts. */
    public List<Rule> select(String names) {
        List<Rule> targets = targets();
        if (selectsAll(names)) {
            return targets;
        }
        List<Rule> named = (all.stream().anyMatch(rule -> rule.name().equals(names))
                        ? Stream.of(names)
                        : Arrays.stream(names.split(",")))
                .flatMap(name -> matching(name.strip()).stream())
                .toList();
        return targets.stream()
                .filter(rule ->
                        named.contains(rule) || companions(rule).stream().anyMatch(named::contains))
                .toList();
    }

    /**
     * The rule with exactly this name if there is one, otherwise all whose name contains it or whose script it names.
     */
    private List<Rule> matching(String name) {
        List<Rule> exact = all.stream().filter(rule -> rule.name().equals(name)).toList();
        List<Rule> found = !exact.isEmpty()
                ? exact
                : all.stream()
                        .filter(rule -> rule.name().toLowerCase(Locale.ROOT).contains(name.toLowerCase(Locale.ROOT))
                                || String.valueOf(rule.script().getFileName()).equals(name))
                        .toList();
        if (found.isEmpty()) {
            throw new IllegalArgumentException("No Byteman rule matches '" + name + "'. The rules are:\n  "
                    + String.join("\n  ", all.stream().map(Rule::name).toList()));
        }
        return found;
    }

    public static boolean selectsAll(@Nullable String selector) {
        // Maven passes a bare -Dbyteman as "true", the java launcher as "".
        return selector != null && (selector.isEmpty() || selector.equals("true"));
    }

    public List<Rule> companions(Rule rule) {
        return rule.all("with").stream()
                .map(name -> all.stream()
                        .filter(other -> other.name().equals(name))
                        .findFirst()
                        .orElseThrow(() -> rule.invalid("'with' names the unknown rule '" + name + "'")))
                .toList();
    }
}
