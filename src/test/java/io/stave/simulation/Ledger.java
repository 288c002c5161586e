package io.stave.simulation;

import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Counts what has become of each {@link Check}. It is <i>made</i> if its assertion has run, <i>skipped</i> if the
 * expected result is unknown, and <i>excused</i> if it would have failed, but an injected fault explains that.
 */
final class Ledger {

    /** Fewer say little about the share. */
    static final int MIN_MADE = 10;

    private static final class Tally {
        long made;

        // By reason, and by fault.
        final Map<String, Long> skipped = new TreeMap<>();
        final Map<String, Long> excused = new TreeMap<>();

        long occasions() {
            return made + sum(skipped) + sum(excused);
        }
    }

    private final Map<Check, Tally> tallies = new EnumMap<>(Check.class);

    Ledger() {
        Stream.of(Check.values()).forEach(check -> tallies.put(check, new Tally()));
    }

    void make(Check check, Runnable assertion) {
        try {
            assertion.run();
        } catch (Check.Violation e) {
            throw e;
        } catch (AssertionError e) {
            throw new Check.Violation(check, e);
        }
        tallies.get(check).made++;
    }

    /** Makes the check, unless there is a reason to skip it. */
    void makeUnless(@Nullable String reason, Check check, Runnable assertion) {
        if (reason == null) {
            make(check, assertion);
        } else {
            skip(check, reason);
        }
    }

    void skip(Check check, String reason) {
        tallies.get(check).skipped.merge(reason, 1L, Long::sum);
    }

    /** Records that a check has failed. That ends the run unless a fault explains it. */
    void failed(Check check, @Nullable String fault, String what, @Nullable Throwable cause) {
        if (fault == null) {
            throw new Check.Violation(check, new AssertionError(what, cause));
        }
        tallies.get(check).excused.merge(fault, 1L, Long::sum);
    }

    void add(Ledger other) {
        other.tallies.forEach((check, added) -> {
            Tally tally = tallies.get(check);
            tally.made += added.made;
            added.skipped.forEach((reason, count) -> tally.skipped.merge(reason, count, Long::sum));
            added.excused.forEach((fault, count) -> tally.excused.merge(fault, count, Long::sum));
        });
    }

    /** The checks that were made too rarely, in number or as a share of their occasions. */
    List<Check> rare() {
        return Stream.of(Check.values())
                .filter(check -> {
                    Tally tally = tallies.get(check);
                    return tally.made < MIN_MADE || 100 * tally.made < check.minPercent * tally.occasions();
                })
                .toList();
    }

    private static long sum(Map<String, Long> counts) {
        return counts.values().stream().mapToLong(Long::longValue).sum();
    }

    @Override
    public String toString() {
        StringBuilder table =
                new StringBuilder(String.format("%-19s %9s %8s %8s%n", "CHECK", "MADE", "SKIPPED", "EXCUSED"));
        tallies.forEach((check, tally) -> table.append(String.format(
                "%-19s %9d %8d %8d  %s%n",
                check,
                tally.made,
                sum(tally.skipped),
                sum(tally.excused),
                Stream.concat(tally.skipped.entrySet().stream(), tally.excused.entrySet().stream())
                        .map(why -> why.getKey() + " " + why.getValue())
                        .collect(Collectors.joining(", ")))));
        return table.toString();
    }
}
