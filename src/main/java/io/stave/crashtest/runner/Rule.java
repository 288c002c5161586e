package io.stave.crashtest.runner;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A Byteman rule, with the {@code # name: value} settings that tell the suite how to test it.
 *
 * @param script the file that defines the rule
 * @param header the lines before the condition: CLASS, METHOD, the location and any bindings
 */
public record Rule(Path script, String name, List<Setting> settings, String header, String condition, String action) {

    /** Prefix of the line that a rule prints when it first fires. The rule's name follows. */
    public static final String FIRED = "FIRED ";

    /** The system property that is true while a child's rules are armed. Rules on JDK classes can read it too. */
    public static final String ARMED = "stave.crash.armed";

    /** Prefix of the lines that {@link #textCounting} prints. The rule's name follows. */
    public static final String HIT = "HIT ";

    private static final Set<String> SETTINGS = Set.of("during", "hit", "every", "with", "expect", "fault", "where");
    private static final Pattern SETTING = Pattern.compile("#\\s*([a-z]+):\\s*(.*)");
    private static final Pattern BODY = Pattern.compile("(?msi)(.*?)^IF\\s(.*?)\\sDO\\s(.*)");
    private static final Pattern DELAY = Pattern.compile("\\bdelay\\((.*)\\)");
    private static final Pattern THROW = Pattern.compile("(?i)\\bTHROW\\s+(?:new\\s+)?(?:\\w+\\.)*(\\w+)");

    public record Setting(String name, String value) {}

    /** What a rule does. Anything but a kill or a delay counts as a failure. */
    public enum Kind {
        KILL,
        DELAY,
        FAILURE
    }

    /** The part of a store's life in which a rule is expected to fire. */
    public enum Phase {
        CREATE,
        RECOVERY,
        WORKLOAD,
        CLOSE
    }

    /** Parses a script. Rejects whatever would otherwise be ignored, such as a misspelled or misplaced setting. */
    public static List<Rule> parse(Path script, String text) {
        List<Rule> rules = new ArrayList<>();
        List<String> lines = new ArrayList<>();
        for (String line : text.lines().map(String::strip).toList()) {
            if (line.startsWith("RULE ")) {
                requireClosed(script, lines);
                lines.add(line);
            } else if (lines.isEmpty()) {
                Matcher setting = SETTING.matcher(line);
                boolean comment = line.startsWith("#") && !(setting.matches() && SETTINGS.contains(setting.group(1)));
                if (!line.isEmpty() && !comment) {
                    throw new IllegalArgumentException(script + ": '" + line + "' is outside RULE ... ENDRULE");
                }
            } else if (line.equals("ENDRULE")) {
                rules.add(of(script, lines));
                lines.clear();
            } else {
                lines.add(line);
            }
        }
        requireClosed(script, lines);
        return rules;
    }

    private static void requireClosed(Path script, List<String> lines) {
        if (!lines.isEmpty()) {
            throw new IllegalArgumentException(script + ": '" + lines.get(0) + "' has no ENDRULE");
        }
    }

    private static Rule of(Path script, List<String> lines) {
        String name = lines.get(0).substring("RULE ".length()).strip();
        List<Setting> settings = new ArrayList<>();
        StringBuilder code = new StringBuilder();
        for (String line : lines.subList(1, lines.size())) {
            Matcher setting = SETTING.matcher(line);
            if (setting.matches()) {
                settings.add(new Setting(setting.group(1), setting.group(2)));
            } else if (!line.startsWith("#")) {
                code.append(line).append('\n');
            }
        }
        Matcher body = BODY.matcher(code);
        if (!body.matches()) {
            throw new IllegalArgumentException(script + ": rule '" + name + "' needs an IF line and a DO clause");
        }
        Rule rule = new Rule(
                script,
                name,
                List.copyOf(settings),
                body.group(1),
                body.group(2).strip(),
                body.group(3).strip());
        rule.validate();
        return rule;
    }

    private void validate() {
        if (name.matches(".*[\"'\\\\].*")) {
            throw invalid("its name contains a quote or a backslash");
        }
        for (Setting setting : settings) {
            if (!SETTINGS.contains(setting.name())) {
                throw invalid("unknown setting '" + setting.name() + "'");
            }
            String allowed = switch (setting.name()) {
                case "during" -> "create|recovery|workload|close";
                case "hit", "every" -> "[1-9][0-9]{0,5}";
                default -> ".+";
            };
            if (!setting.value().matches(allowed)) {
                throw invalid("'" + setting.name() + ": " + setting.value() + "' does not match " + allowed);
            }
        }
    }

    public IllegalArgumentException invalid(String why) {
        return new IllegalArgumentException(script + ": rule '" + name + "': " + why);
    }

    /** The values of a setting that may be repeated. */
    public List<String> all(String setting) {
        return settings.stream()
                .filter(each -> each.name().equals(setting))
                .map(Setting::value)
                .toList();
    }

    public Optional<String> setting(String setting) {
        return all(setting).stream().findFirst();
    }

    public Kind kind() {
        if (action.contains("killJVM(")) {
            return Kind.KILL;
        }
        return DELAY.matcher(action).find() && !THROW.matcher(action).find() ? Kind.DELAY : Kind.FAILURE;
    }

    public Phase phase() {
        return Phase.valueOf(setting("during").orElse("workload").toUpperCase(Locale.ROOT));
    }

    /** The injection point, for example {@code MergeRounds.commit after merged}. */
    public String location() {
        String type = headerLine("(?:CLASS|INTERFACE) \\^?(?:\\w+\\.)*(\\S+)").orElse("?");
        String point = headerLine("((?:AT|AFTER) .*)")
                .orElse("AT ENTRY")
                .replaceFirst("^AT (CALL|INVOKE)", "before")
                .replaceFirst("^AFTER (CALL|INVOKE)", "after")
                .replace("AT ENTRY", "entry")
                .replace("AT EXIT", "exit");
        return setting("where").orElse(type + '.' + methodName() + ' ' + point);
    }

    /** The class or interface that the rule applies to, as it is written. */
    public String className() {
        return headerLine("(?:CLASS|INTERFACE)\\s+\\^?(\\S+)").orElse("?");
    }

    /** The method that the rule applies to, without its signature. */
    public String methodName() {
        return headerLine("METHOD (?:[^( ]+ )?([^( ]+).*").orElse("?");
    }

    /** Returns this rule with a further condition, which is evaluated first. */
    public Rule onlyIf(String guard) {
        return new Rule(script, name, settings, header, guard + " AND (" + condition + ")", action);
    }

    /** The name of the class or interface that the rule applies to, if it is given without a package. */
    Optional<String> unqualifiedClass() {
        return headerLine("(?:CLASS|INTERFACE)\\s+\\^?([^.\\s]+)");
    }

    /** Returns this rule for the class with the given name. */
    Rule forClass(String className) {
        String qualified = header.replaceFirst(
                "(?m)^((?:CLASS|INTERFACE)\\s+\\^?)\\S+", "$1" + Matcher.quoteReplacement(className));
        return new Rule(script, name, settings, qualified, condition, action);
    }

    private Optional<String> headerLine(String regex) {
        return header.lines()
                .map(Pattern.compile(regex)::matcher)
                .filter(Matcher::matches)
                .map(line -> line.group(1))
                .findFirst();
    }

    /** A label for the fault that the action injects. */
    public String fault() {
        Matcher delay = DELAY.matcher(action);
        Matcher thrown = THROW.matcher(action);
        return setting("fault").orElseGet(() -> switch (kind()) {
            case KILL -> "kill";
            case DELAY -> delay.find() ? "delay " + delay.group(1) + " ms" : "delay";
            case FAILURE -> thrown.find() ? thrown.group(1) : "custom";
        });
    }

    /** Script text for this rule, unchanged except that it reports when it first fires. */
    public String text() {
        return text(condition);
    }

    /** Script text for this rule, unchanged. */
    public String textUnreported() {
        return text(condition, action);
    }

    /** Script text that fires exactly once: on the given hit after the child has armed it. */
    public String textFiringOnce(int hit) {
        // Not ==: Byteman's counter may skip a value when two threads increment it at once.
        return text(armed() + " >= " + hit + " AND flag(\"once " + name + "\")");
    }

    /** Script text that fires on every {@code period}th hit after the child has armed it. */
    public String textFiringEvery(int period) {
        return text(armed() + " % " + period + " == 0");
    }

    /** Script text that injects nothing, and prints a line for each of the first {@code max} hits once armed. */
    public String textCounting(int max) {
        return text(armed() + " <= " + max, print(HIT));
    }

    private String armed() {
        return "Boolean.getBoolean(\"" + ARMED + "\") AND (" + condition + ") AND incrementCounter(\"hits " + name
                + "\")";
    }

    private String text(String when) {
        return text(when, "flag(\"fired " + name + "\") ? " + print(FIRED) + " : System.out; " + action);
    }

    private String text(String when, String actions) {
        return "RULE " + name + '\n' + header + "IF " + when + "\nDO " + actions + "\nENDRULE\n";
    }

    /** Bypasses {@code System.out}, which the workload may have replaced, and ends any unfinished line first. */
    private String print(String tag) {
        return "(new java.io.PrintStream(new java.io.FileOutputStream(java.io.FileDescriptor.out))).append(\"\\n" + tag
                + name + "\\n\")";
    }
}
